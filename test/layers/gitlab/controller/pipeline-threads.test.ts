import { describe, expect, it, onTestFinished } from 'vitest';
import { PipelineThreads } from '../../../../layers/gitlab/controller/pipeline-threads.ts';
import type { NodeCalls, ThreadCalls } from '../../../../layers/gitlab/controller/thread/calls.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const NEVER = new AbortController().signal;

function setUp(options: { readonly stallMs?: number; readonly idleMs?: number } = {}) {
  const onWaiting = new Map<number, () => void>();
  const node = { activity: async (task: number) => onWaiting.get(task)?.() } as Partial<NodeCalls> as NodeCalls;
  const entry = new URL('./misbehaving-thread.ts', import.meta.url);
  const threads = new PipelineThreads(
    { node: () => node, logger: { warn() {} } },
    { entry, url: '', memoryBytes: 64 * 1024 * 1024, stallMs: 60_000, idleMs: 60_000, ...options },
  );
  onTestFinished(() => threads.stop());
  const drive = (pipeline: string) => {
    const activity = { isWaiting: false, onWaiting() {} };
    const runs: { calls: ThreadCalls; number: number }[] = [];
    const run = (calls: ThreadCalls, signal: AbortSignal) => {
      const number = onWaiting.size;
      runs.push({ calls, number });
      onWaiting.set(number, () => {
        activity.isWaiting = true;
        activity.onWaiting();
      });
      return calls.drive({ pipeline, token: '' }, { number, job: null, index: 0, level: 4 }, signal);
    };
    const ended = threads.run({ pipeline, activity, run }, NEVER);
    const waits = (count: number) =>
      waitUntil('it to wait', () => (runs.length === count && activity.isWaiting) || null);
    const finish = () =>
      runs
        .at(-1)!
        .calls.changed(runs.at(-1)!.number, null, 0)
        .then(() => ended);
    return { ended, runs, waits, finish };
  };
  return { drive };
}

describe('the threads of pipelines', () => {
  it.for([
    ['crash', /crashed: .*JSON/],
    ['grow', /pipelineMemoryBytes/],
  ] as const)('blame a pipeline that does this, and continue the others: %s', async ([pipeline, reason]) => {
    const { drive } = setUp();
    const innocent = drive('wait');
    await innocent.waits(1);
    await expect(drive(pipeline).ended).rejects.toThrow(reason);
    await innocent.waits(2);
    // A known culprit does not get into the shared thread again.
    await expect(drive(pipeline).ended).rejects.toThrow(reason);
    expect(innocent.runs).toHaveLength(2);
    expect(await innocent.finish()).toMatchObject({ status: 'success' });
  });

  it('find out which of the pipelines at work has stalled the thread', async () => {
    const { drive } = setUp({ stallMs: 1000 });
    const culprit = drive('stall');
    const innocent = drive('wait');
    await expect(culprit.ended).rejects.toThrow(/pipelineStallMs/);
    await innocent.waits(3);
    expect(await innocent.finish()).toMatchObject({ status: 'success' });
  });

  it('end when they are idle', async () => {
    const { drive } = setUp({ idleMs: 0 });
    const first = drive('wait');
    await first.waits(1);
    await first.finish();
    await new Promise((resolve) => setTimeout(resolve, 1));
    const { calls } = first.runs[0]!;
    await expect(calls.listJobs({ pipeline: '', token: '' }, { limit: 1 })).rejects.toThrow('was idle');
  });
});
