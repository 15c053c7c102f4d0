import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { MachineObstacle } from '../../../../node/worker/machine/isolation-here.ts';
import { announceReadiness } from '../../../../node/worker/remote/announce-readiness.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

function setUp(namedIsolations: readonly Isolation[], obstacle: MachineObstacle | null) {
  const host = { pid: 7, obstacle, isProbing: true, whyMissing: (): string | null => null };
  const ready = vi.fn(async () => {});
  const warn = vi.fn();
  const ending = new AbortController();
  const done = announceReadiness({ host, logger: { warn }, ready, signal: ending.signal }, { namedIsolations });
  return { host, ready, warn, ending, done };
}

it.each([
  [null, [[7]]],
  [{ kind: 'missing', reason: 'install bubblewrap' }, []],
] as const)('announces a worker only if the trial of its isolation finds no obstacle: %j', async (obstacle, calls) => {
  const { host, ready, ending, done } = setUp(['sandbox'], { kind: 'probing', reason: 'checking' });
  await vi.advanceTimersByTimeAsync(1_000);
  expect(ready).not.toHaveBeenCalled();
  host.obstacle = obstacle;
  await vi.advanceTimersByTimeAsync(1_000);
  ending.abort();
  await done;
  expect(ready.mock.calls).toEqual(calls);
});

it.each([
  [[], 'install bubblewrap', [{ reason: 'install bubblewrap' }]],
  [[], null, []],
  [['process'], 'install bubblewrap', []],
] as const)('with --isolation %j and the problem %j with sandboxes, warns of %j', async (named, reason, warnings) => {
  const { host, ready, warn, done } = setUp(named, null);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(ready).toHaveBeenCalledOnce();
  Object.assign(host, { isProbing: false, whyMissing: () => reason });
  await vi.advanceTimersByTimeAsync(1_000);
  await done;
  expect(warn.mock.calls.map(([fields]: unknown[]) => fields)).toEqual(warnings);
});
