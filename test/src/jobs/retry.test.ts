import { describe, expect, it } from 'vitest';
import type { EndedAttempt } from '../../../src/jobs/job.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import { allowsAnotherAttempt, retryDelayMs, countRunnersLost, type RetryRules } from '../../../src/jobs/retry.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { ending, I1, jobId, R1, START } from '../builders.ts';

const retryOf = (retry: JobSpec['retry']) => planOf({ command: ['x'], retry }).retry;

function past(...outcomes: readonly (EndedAttempt['outcome'] | number)[]): EndedAttempt[] {
  return outcomes.map((result, i) => ({
    ...ending({ exitCode: typeof result === 'number' ? result : null }),
    outcome: typeof result === 'number' ? 'failed' : result,
    state: 'ended',
    attempt: i + 1,
    runner: R1,
    incarnation: I1,
    assignedAt: START,
    startedAt: START,
    endedAt: START,
  }));
}

describe('a retry', () => {
  it('is allowed after up to max failed or timed-out attempts, not counting lost ones', () => {
    const retry = retryOf({ max: 2 });
    expect(allowsAnotherAttempt(retry, past(1))).toBe(true);
    expect(allowsAnotherAttempt(retry, past('timedOut', 'lost', 1))).toBe(true);
    expect(allowsAnotherAttempt(retry, past(1, 'timedOut', 1))).toBe(false);
  });

  it('is allowed after up to lostMax lost attempts, not counting failed ones', () => {
    const retry = retryOf({ max: 9, lostMax: 1 });
    expect(allowsAnotherAttempt(retry, past(1, 1, 'lost'))).toBe(true);
    expect(allowsAnotherAttempt(retry, past('lost', 1, 'lost'))).toBe(false);
  });

  it('is allowed only after the outcomes and exit codes in the spec', () => {
    expect(allowsAnotherAttempt(retryOf({ max: 1, on: ['timedOut'] }), past(1))).toBe(false);
    expect(allowsAnotherAttempt(retryOf({ max: 1, on: ['timedOut'] }), past('timedOut'))).toBe(true);
    const coded = retryOf({ max: 1, exitCodes: [75] });
    expect(allowsAnotherAttempt(coded, past(75))).toBe(true);
    expect(allowsAnotherAttempt(coded, past(1))).toBe(false);
    expect(allowsAnotherAttempt(coded, past('failed'))).toBe(false);
    expect(allowsAnotherAttempt(coded, past('timedOut'))).toBe(true);
  });

  it('is allowed after a signal by the exit code that shells give it, from level 2 on', () => {
    const killed = past('failed').map((attempt) => ({ ...attempt, signal: 'SIGKILL' }));
    expect(allowsAnotherAttempt(retryOf({ max: 1, exitCodes: [137] }), killed)).toBe(true);
    expect(allowsAnotherAttempt(retryOf({ max: 1, exitCodes: [143] }), killed)).toBe(false);
    expect(allowsAnotherAttempt(retryOf({ max: 1, exitCodes: [137] }), killed, 'level1')).toBe(false);
  });

  it('is never allowed after a success, a cancellation, or no attempt', () => {
    for (const attempts of [past('succeeded'), past('cancelled'), []]) {
      expect(allowsAnotherAttempt(retryOf({ max: 9 }), attempts)).toBe(false);
    }
    expect(allowsAnotherAttempt(retryOf('never'), past('lost'))).toBe(false);
    expect(allowsAnotherAttempt(retryOf(undefined), past(1))).toBe(false);
  });

  it('waits longer after each failure, up to a limit', () => {
    const retry = retryOf({ max: 9, backoff: { initial: '1s', factor: 3, max: '5s' } });
    const wholes = [
      { attempts: past(1), whole: 1000 },
      { attempts: past(1, 'lost', 1), whole: 3000 },
      { attempts: past(1, 1, 1), whole: 5000 },
    ];
    for (const { attempts, whole } of wholes) {
      for (let n = 0; n < 100; n += 1) {
        expect(retryDelayMs(retry, attempts, jobId(n))).toBeGreaterThanOrEqual(whole / 2);
        expect(retryDelayMs(retry, attempts, jobId(n))).toBeLessThanOrEqual(whole);
      }
    }
    const steep = retryOf({ max: 100, backoff: { factor: 100 } });
    expect(retryDelayMs(steep, past(...Array.from({ length: 100 }, () => 1)), jobId(1))).toBeLessThanOrEqual(60_000);
  });

  it('follows a lost attempt at once, and further ones after growing pauses unless they were lost with their runner', () => {
    const pause = (times: number, more: Partial<EndedAttempt> = {}, rules: RetryRules = 'current') => {
      const lost = past(1, ...Array.from({ length: times }, () => 'lost' as const));
      return retryDelayMs(
        retryOf(undefined),
        lost.map((attempt) => ({ ...attempt, ...more })),
        jobId(1),
        rules,
      );
    };
    expect(pause(1)).toBe(0);
    for (const [times, whole] of [
      [2, 5_000],
      [3, 10_000],
      [20, 300_000],
    ] as const) {
      expect(pause(times)).toBeGreaterThanOrEqual(whole / 2);
      expect(pause(times)).toBeLessThanOrEqual(whole);
      expect(pause(times, { lostWith: 'runner' })).toBe(0);
      expect(pause(times, {}, 'level1')).toBe(0);
    }
  });

  it('spreads out jobs that failed together, differently at each attempt', () => {
    const retry = retryOf({ max: 9, backoff: { initial: '16s', factor: 1, max: '16s' } });
    const seconds = (attempts: EndedAttempt[]) =>
      Array.from({ length: 800 }, (_, n) => Math.floor(retryDelayMs(retry, attempts, jobId(n)) / 1000));
    for (const attempts of [past(1), past(1, 1)]) {
      const counts = Map.groupBy(seconds(attempts), (second) => second);
      for (let second = 8; second < 16; second += 1) {
        expect(counts.get(second)?.length ?? 0).toBeGreaterThan(50);
        expect(counts.get(second)?.length ?? 0).toBeLessThan(150);
      }
    }
    const same = seconds(past(1)).filter((second, n) => second === seconds(past(1, 1))[n]);
    expect(same.length).toBeLessThan(200);
  });
});

describe('countRunnersLost', () => {
  it('counts runners that did not return, and no attempts that were lost without their runner', () => {
    const lostWith = (...outcomes: readonly (EndedAttempt['outcome'] | number)[]) =>
      past(...outcomes).map((attempt) =>
        attempt.outcome === 'lost' ? { ...attempt, lostWith: 'runner' as const } : attempt,
      );
    expect(countRunnersLost(lostWith('lost', 1, 'lost'), () => false)).toBe(2);
    expect(countRunnersLost(lostWith('lost', 1, 'lost'), ({ attempt }) => attempt === 1)).toBe(1);
    expect(countRunnersLost(past('lost', 'lost'), () => false)).toBe(0);
  });
});
