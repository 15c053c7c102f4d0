import { expect, it, onTestFinished, vi } from 'vitest';
import { awaitEvent } from '../../../../layers/gitlab/cli/await-event.ts';
import { LIMITS } from '../../../../src/base/limits.ts';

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
