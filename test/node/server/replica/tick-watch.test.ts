import { describe, expect, it } from 'vitest';
import { TickWatch } from '../../../../node/server/replica/ticks.ts';

const TICK_MS = 10;

/** An election timeout of ten ticks. A lease is at most eight ticks old. */
function setUp() {
  const watch = new TickWatch({ tickMs: TICK_MS, electionTicks: 10 });
  let now = 0;
  return {
    ticks(count: number, everyMs: number): void {
      for (let i = 0; i < count; i += 1) watch.ticked((now += everyMs));
    },
    hasLostTime: (laterMs: number): boolean => watch.hasLostTime(now + laterMs),
  };
}

describe('TickWatch', () => {
  it('reports no delay while ticks are on time', () => {
    const { ticks, hasLostTime } = setUp();
    ticks(50, TICK_MS);
    expect(hasLostTime(TICK_MS)).toBe(false);
  });

  it('reports a stall once, before the next tick', () => {
    const { ticks, hasLostTime } = setUp();
    ticks(50, TICK_MS);
    expect(hasLostTime(3 * TICK_MS)).toBe(true);
    expect(hasLostTime(3 * TICK_MS)).toBe(false);
    ticks(1, TICK_MS);
    expect(hasLostTime(3 * TICK_MS)).toBe(false);
  });

  it('adds up the delays of ticks that are each slightly late', () => {
    const { ticks, hasLostTime } = setUp();
    ticks(20, 1.3 * TICK_MS);
    expect(hasLostTime(0)).toBe(true);
  });
});
