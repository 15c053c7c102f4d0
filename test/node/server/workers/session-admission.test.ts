import { describe, expect, it } from 'vitest';
import { NotAdmitted, SessionAdmission } from '../../../../node/server/workers/session-admission.ts';
import type { NodeId } from '../../../../src/base/ids.ts';

function setUp() {
  const clock = { now: 0 };
  const admission = new SessionAdmission(() => clock.now);
  /** Returns when to try again; null if it was admitted. */
  const connect = (worker: string): number | null => {
    try {
      admission.admit(worker as NodeId);
      return null;
    } catch (error) {
      if (error instanceof NotAdmitted) return clock.now + error.retryAfterMs;
      throw error;
    }
  };
  return { clock, connect };
}

describe('the admission of sessions', () => {
  it('admits 100 of 1,000 workers at once, and the others within five seconds if they follow the hint', () => {
    const { clock, connect } = setUp();
    const waiting = Array.from({ length: 1000 }, (_, n) => ({ id: `w-${n}`, at: 0 as number | null }));
    const admitted: number[] = [];
    for (; clock.now <= 5_000; clock.now += 100) {
      for (const worker of waiting) if (worker.at !== null && worker.at <= clock.now) worker.at = connect(worker.id);
      admitted.push(waiting.filter(({ at }) => at === null).length);
    }
    expect(admitted[0]).toBe(100);
    expect(admitted[10]).toBe(300);
    expect(admitted.at(-1)).toBe(1000);
  });

  it('does not let one worker use up the admissions of the others', () => {
    const { connect } = setUp();
    expect(Array.from({ length: 500 }, () => connect('w-1')).filter((at) => at === null)).toHaveLength(10);
    expect(connect('w-2')).toBeNull();
  });
});
