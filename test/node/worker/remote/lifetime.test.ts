import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Lifetime, type LifetimeLimits } from '../../../../node/worker/remote/lifetime.ts';
import { Fault } from '../../../../src/base/errors.ts';

const DAY_MS = 86_400_000;

function bed(limits: Partial<LifetimeLimits>, jobs = 0) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const state = { jobs, isDraining: false, isReachable: true, isStopped: false, count: () => state.jobs };
  const takeNoMoreJobs = async () => {
    if (!state.isReachable) throw new Fault('noLeader', 'no leader');
    state.isStopped = true;
  };
  const lifetime = new Lifetime(
    { assignments: state, reports: { takeNoMoreJobs }, logger: pino({ level: 'silent' }) },
    { remainingMs: Infinity, maxAgeMs: Infinity, idleExitMs: Infinity, ...limits },
  );
  let end: string | null = null;
  void lifetime.ended.then((reason) => (end = reason));
  const after = async (ms: number, change: Partial<typeof state> = {}) => {
    Object.assign(state, change);
    lifetime.review();
    await vi.advanceTimersByTimeAsync(ms);
    return end;
  };
  return { state, after };
}

describe('the lifetime of a worker', () => {
  it('ends at a distant deadline, although it has jobs', async () => {
    const { after } = bed({ remainingMs: 30 * DAY_MS }, 1);
    expect(await after(30 * DAY_MS - 1)).toBeNull();
    expect(await after(1)).toBe('deadline');
  });

  it('counts the idle time from the end of the last job', async () => {
    const { after } = bed({ idleExitMs: 1000 });
    expect(await after(900)).toBeNull();
    expect(await after(5000, { jobs: 1 })).toBeNull();
    expect(await after(999, { jobs: 0 })).toBeNull();
    expect(await after(1)).toBe('idle');
  });

  it('finishes a job that was assigned before the cluster knew of the stop', async () => {
    const { after } = bed({ idleExitMs: 1000 });
    expect(await after(2000, { isReachable: false })).toBeNull();
    expect(await after(10_000, { isReachable: true, jobs: 1 })).toBeNull();
    expect(await after(0, { jobs: 0 })).toBe('idle');
  });

  it('takes no jobs at its maximum age, and ends after the last one', async () => {
    const { state, after } = bed({ maxAgeMs: 1000 }, 1);
    expect(await after(1000)).toBeNull();
    expect(state.isStopped).toBe(true);
    expect(await after(0, { jobs: 0 })).toBe('maxAge');
  });

  it('ends when it is drained and has no jobs', async () => {
    const { after } = bed({}, 1);
    expect(await after(DAY_MS, { isDraining: true })).toBeNull();
    expect(await after(0, { jobs: 0 })).toBe('drained');
  });
});
