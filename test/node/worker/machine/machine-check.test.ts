import { pino } from 'pino';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { assignmentsOf } from '../../../../node/server/replica-control.ts';
import { MachineCheck } from '../../../../node/worker/machine/machine-check.ts';
import type { Assignment, RunnerEvent } from '../../../../node/runner/protocol/ports.ts';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import { ending, I1, jobId, R1, register, TestReplica } from '../../../src/builders.ts';

const UNABLE = ending({ outcome: 'lost', exitCode: null, reason: 'no space', causedBy: 'machine' });
const LONG_MS = 10 * 60_000;

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

function setUp() {
  const replica = TestReplica.founded();
  replica.system(register(R1, I1));
  const asked: Assignment[] = [];
  const resumed: string[] = [];
  const disk = { works: true };
  const check = new MachineCheck(
    {
      assignments: assignmentsOf({ state: replica.state, barrier: async () => undefined }, R1),
      supervisor: { start: (assignment) => void asked.push(assignment), forget: () => undefined },
      logger: pino({ level: 'silent' }),
    },
    {
      enclosure: { isolation: 'sandbox' },
      canStore: async () => disk.works,
      incarnation: () => I1,
      succeeded: (incarnation) => void resumed.push(incarnation),
    },
  );
  onTestFinished(() => check.stop());
  const setPaused = (paused: boolean): void => {
    const { paused: _, ...record } = replica.state.runners.get(R1) ?? expect.fail('no runner');
    replica.state.runners.set(R1, paused ? { ...record, paused: { since: 0, reason: 'no space' } } : record);
    check.review();
  };
  return { check, asked, resumed, disk, setPaused };
}

function endOf({ job, attempt }: Pick<Assignment, 'job' | 'attempt'>, end: AttemptEnd): RunnerEvent {
  return { kind: 'ended', job, attempt, startedAt: null, endedAt: 1, end, incarnation: I1 };
}

describe('the check of a machine that could not start a job', () => {
  it('has the isolation of most jobs there', async () => {
    const { asked, setPaused } = setUp();
    setPaused(true);
    await vi.advanceTimersByTimeAsync(LONG_MS);
    expect(asked[0]).toMatchObject({ isolation: 'sandbox' });
  });

  it('starts programs until one runs, at growing intervals, and then ends the pause', async () => {
    const { check, asked, resumed, setPaused } = setUp();
    vi.advanceTimersByTime(LONG_MS);
    expect(asked).toEqual([]);
    setPaused(true);
    await vi.advanceTimersByTimeAsync(LONG_MS);
    // With pauses of a second there would be 600.
    expect(asked.length).toBeGreaterThan(9);
    expect(asked.length).toBeLessThan(30);
    const [first, second] = asked as [Assignment, Assignment];
    expect(first.job).not.toBe(second.job);
    expect(check.handles(endOf(first, UNABLE))).toBe(true);
    expect(resumed).toEqual([]);
    expect(check.handles(endOf(second, ending()))).toBe(true);
    expect(resumed).toEqual([I1]);
    setPaused(false);
    const { length } = asked;
    await vi.advanceTimersByTimeAsync(LONG_MS);
    expect(asked).toHaveLength(length);
  });

  it('starts none while files cannot be stored', async () => {
    const { asked, disk, setPaused } = setUp();
    disk.works = false;
    setPaused(true);
    await vi.advanceTimersByTimeAsync(LONG_MS);
    expect(asked).toEqual([]);
    disk.works = true;
    await vi.advanceTimersByTimeAsync(LONG_MS);
    expect(asked).not.toEqual([]);
  });

  it('ignores the events of jobs', () => {
    const { check, resumed } = setUp();
    expect(check.handles(endOf({ job: jobId(1), attempt: 1 }, ending()))).toBe(false);
    expect(resumed).toEqual([]);
  });
});
