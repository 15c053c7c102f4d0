import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { LivePipelineOutput } from '../../../../layers/gitlab/cli/live-output.ts';
import { ProgramOutput } from '../../../../node/cli/terminal/program-output.ts';
import type { PipelineState } from '../../../../layers/gitlab/pipelines/run/pipeline-state.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';

function stateWith(...names: readonly string[]): PipelineState {
  const jobs = names.map((id) => ({
    path: [id],
    status: 'canceled',
    child: null,
    view: { id, state: 'cancelled', spec: {}, attempts: [] },
  }));
  return { jobs } as unknown as PipelineState;
}

it('lets one job at a time wait for a slow reader', async () => {
  const stream = new PassThrough({ highWaterMark: 1 });
  using output = new LivePipelineOutput({} as QuorateClient, new ProgramOutput(stream), {
    logs: 'all',
    before: stateWith(),
  });
  output.show(stateWith('a', 'b', 'c'));
  await setImmediate();
  expect(stream.listenerCount('drain')).toBe(1);
  const [written] = await Promise.all([text(stream), output.flush().then(() => stream.end())]);
  expect(written).toBe('a | canceled\nb | canceled\nc | canceled\n');
});

it('shows what the machine says about a job that succeeded', async () => {
  const stream = new PassThrough();
  using output = new LivePipelineOutput({} as QuorateClient, new ProgramOutput(stream), {
    logs: 'all',
    before: stateWith(),
  });
  const view = { id: 'a', state: 'succeeded', reason: 'a note', spec: {}, attempts: [] };
  output.show({ jobs: [{ path: ['a'], status: 'success', child: null, view }] } as unknown as PipelineState);
  const [written] = await Promise.all([text(stream), output.flush().then(() => stream.end())]);
  expect(written).toBe('a | success: a note\n');
});
