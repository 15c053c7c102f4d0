import { expect, it, onTestFinished, vi } from 'vitest';
import { awaitEvent } from '../../../../layers/gitlab/cli/await-event.ts';
import type { Problem } from '../../../../src/api/views/views.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';

it.each([
  ['received', 'received'],
  ['preparing', 'started'],
])('an event that is %s for longer than the limit is returned as %s', async (first, last) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let state = first;
  const waiting = awaitEvent(
    { call: async () => ({ state }) } as never,
    { id: 'e', state } as never,
    new AbortController().signal,
  );
  await vi.advanceTimersByTimeAsync(LIMITS.repositoryRunWaitMs + 1000);
  state = 'started';
  await vi.advanceTimersByTimeAsync(1000);
  expect(await waiting).toEqual({ state: last });
});

it.each(['received', 'preparing'])('an interrupt cancels a run that is %s', async (first) => {
  let state = first;
  const call = async (route: string) => {
    if (route.endsWith('/cancel')) state = 'ignored';
    return { state, job: null, pipeline: null };
  };
  await expect(awaitEvent({ call } as never, { id: 'e', state } as never, AbortSignal.abort('stop'))).rejects.toBe(
    'stop',
  );
});

it('an interrupt cancels the pipeline that a job has started just before its end', async () => {
  const cancelled: string[] = [];
  const client = {
    async call(route: string) {
      if (route.endsWith('/cancel')) throw new ApiError({ code: 'wrongState', detail: 'started' } as Problem, '');
      return { state: 'started', job: 'j', pipeline: 'p' };
    },
    pipelines: { cancel: async (id: string) => cancelled.push(id) },
  };
  const preparing = { id: 'e', state: 'preparing', job: 'j' };
  await expect(awaitEvent(client as never, preparing as never, AbortSignal.abort('stop'))).rejects.toBe('stop');
  expect(cancelled).toEqual(['p']);
});
