import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  type EndCause,
  type JobProcessLimits,
  type ProcessResult,
  startProcess,
  STOPPED_RUNNER,
} from '../../../node/runner/attempts/job-process.ts';
import type { LaunchListener, LaunchRequest, ProcessExit } from '../../../node/runner/launch/launcher.ts';
import { hadTermHandler } from '../../../node/runner/launch/exit-delay.ts';
import { readProcessStat } from '../../../node/runner/processes/process-identity.ts';
import { connectNode, tempDataDir } from './support.ts';

const TERMINATED = { exitCode: null, signal: 'SIGTERM' };

function startFake(some: Partial<JobProcessLimits>) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const listeners: LaunchListener[] = [];
  const results: ProcessResult[] = [];
  const dependencies = {
    launcher: { launch: (_: LaunchRequest, listener: LaunchListener) => listeners.push(listener) },
    output: { drain: () => 'closed' },
    processes: { start: (launch: () => number) => launch(), signal() {}, hasSurvivors: () => false },
    onExit() {},
  } as unknown as Parameters<typeof startProcess>[0];
  const limits = { timeoutMs: null, graceMs: 5_000, openOutputMs: 5_000, ...some };
  const job = startProcess(dependencies, {} as LaunchRequest, limits, (result) => results.push(result));
  const exit = (how: Omit<ProcessExit, 'usage'>) => listeners[0]?.exited({ ...how, usage: null });
  function cause(): EndCause | null | undefined {
    vi.advanceTimersByTime(1_000);
    expect(results).toHaveLength(1);
    return results[0]?.kind === 'exited' ? results[0].cause : undefined;
  }
  return { job, exit, cause };
}

/** The cause of a job whose process exits shortly before the runner ends it. */
function causeAfter(
  how: Omit<ProcessExit, 'usage'>,
  late: EndCause | null,
  { ranMs = 0, lateMs = 50, ...limits }: Partial<JobProcessLimits> & { ranMs?: number; lateMs?: number } = {},
): EndCause | null | undefined {
  const { job, exit, cause } = startFake({ isOverloaded: () => false, ...limits });
  vi.advanceTimersByTime(ranMs);
  exit(how);
  if (lateMs > 0) vi.advanceTimersByTime(lateMs);
  if (late !== null) job.end(late, 5_000);
  return cause();
}

it('counts an exit before the timeout as in time', () => {
  const { exit, cause } = startFake({ timeoutMs: 100 });
  vi.advanceTimersByTime(99);
  exit({ exitCode: 0, signal: null });
  expect(cause()).toBeNull();
});

it('counts a later exit as timed out, whatever its code', () => {
  const { exit, cause } = startFake({ timeoutMs: 100 });
  vi.advanceTimersByTime(101);
  exit({ exitCode: 0, signal: null });
  expect(cause()).toMatchObject({ outcome: 'timedOut' });
});

it('counts a later exit as timed out also if a stalled runner sees it before its timer', () => {
  const { exit, cause } = startFake({ timeoutMs: 100 });
  const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 101);
  exit({ exitCode: 0, signal: null });
  now.mockRestore();
  expect(cause()).toMatchObject({ outcome: 'timedOut' });
});

it.each([TERMINATED, { exitCode: 143, signal: null }])(
  'does not blame a job that ends with %j just before the runner gets TERM too',
  (exit) => expect(causeAfter(exit, STOPPED_RUNNER)).toBe(STOPPED_RUNNER),
);

it('keeps every other end of a job as its own', () => {
  expect(causeAfter(TERMINATED, null)).toBeNull();
  expect(causeAfter(TERMINATED, { outcome: 'cancelled', reason: null })).toBeNull();
  expect(causeAfter({ exitCode: 1, signal: null }, STOPPED_RUNNER)).toBeNull();
});

it.each([
  { ranMs: 1, lateMs: 0, freeMs: 2 },
  { ranMs: 1, lateMs: 0, freeMs: 2, isOverloaded: () => true },
  { ranMs: 1_000, lateMs: 19, freeMs: 25 },
  { ranMs: 100, lateMs: 99, freeMs: 105, isOverloaded: () => true },
  { ranMs: 3_600_000, lateMs: 299, freeMs: 305, isOverloaded: () => true },
  { ranMs: 1, lateMs: 299, freeMs: 305, signalOrder: 'jobsFirst' as const },
])('does not trust the exit of a job of $ranMs ms if the runner gets TERM $lateMs ms later', ({ freeMs, ...some }) => {
  for (const exit of [0, 1].map((exitCode) => ({ exitCode, signal: null }))) {
    expect(causeAfter(exit, STOPPED_RUNNER, some)).toBe(STOPPED_RUNNER);
    expect(causeAfter(exit, STOPPED_RUNNER, { ...some, lateMs: freeMs })).toBeNull();
  }
});

it('waits for a stalled sender of TERM after a short job that has a handler', () => {
  const exit = { exitCode: 0, signal: null, handlesTerm: true } as const;
  expect(causeAfter(exit, STOPPED_RUNNER, { ranMs: 5, lateMs: 299, isOverloaded: () => true })).toBe(STOPPED_RUNNER);
  expect(causeAfter(exit, STOPPED_RUNNER, { ranMs: 5, lateMs: 5 })).toBeNull();
});

it('reads the load only a few times while it delays an exit', () => {
  const isOverloaded = vi.fn<() => boolean>(() => true);
  causeAfter({ exitCode: 0, signal: null, handlesTerm: true }, null, { ranMs: 5, lateMs: 300, isOverloaded });
  expect(isOverloaded).toHaveBeenCalledTimes(13);
});

it.each([
  ['trap : TERM', true],
  ['trap : INT', false],
])('finds out whether a process that has exited had a handler for TERM: %s', async (script, expected) => {
  const child = spawn('sh', ['-c', script], { stdio: 'ignore' });
  const pid = child.pid ?? 0;
  // The event loop would reap it.
  while ((readProcessStat(pid)?.state ?? 'Z') !== 'Z');
  expect(hadTermHandler(pid, 10)).toBe(expected);
  await once(child, 'exit');
});

it('delays the success of a job in an allocation of Slurm', async () => {
  vi.stubEnv('SLURM_JOB_ID', '12');
  onTestFinished(() => void vi.unstubAllEnvs());
  const node = await connectNode(tempDataDir());
  const { end, startedAt, endedAt } = await node.run({ command: ['true'] });
  expect(end.outcome).toBe('succeeded');
  expect(endedAt - (startedAt ?? endedAt)).toBeGreaterThan(250);
});
