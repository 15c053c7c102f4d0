import { describe, expect, it } from 'vitest';
import { TickClock } from '../../../../node/server/replica/ticks.ts';

const TICK_MS = 10;

/** A clock whose time and timer the test controls. `quiet`: for how many ticks nothing is due. */
function setUp(quiet: number) {
  const state = { now: 0, quiet, ticks: [] as number[], late: [] as number[] };
  let timer: { at: number; action: () => void } | null = null;
  let timers = 0;
  const queued: (() => void)[] = [];
  const clock = new TickClock(
    {
      now: () => state.now,
      after(ms, action) {
        const own = { at: state.now + ms, action };
        timer = own;
        timers += 1;
        return { stop: () => (timer = timer === own ? null : timer) };
      },
      soon: (action) => queued.push(action),
    },
    { tickMs: TICK_MS, maxTicks: 30 },
    {
      quietTicks: () => state.quiet,
      ticked: (at) => state.ticks.push(at),
      woke: (_now, lateMs) => state.late.push(lateMs),
    },
  );
  clock.start();
  return {
    clock,
    state,
    timers: () => timers,
    /** Time passes. The timer goes off if it is due, but what follows from that waits for `turn`. */
    pass(ms: number): void {
      state.now += ms;
      if (timer === null || timer.at > state.now) return;
      const { action } = timer;
      timer = null;
      action();
    },
    turn(): void {
      for (const action of queued.splice(0)) action();
    },
  };
}

describe('TickClock', () => {
  it('counts all ticks with one timer when nothing is due before', () => {
    const { state, pass, turn, timers } = setUp(4);
    pass(49);
    turn();
    expect(state.ticks).toEqual([]);
    pass(1);
    turn();
    expect(state.ticks).toEqual([10, 20, 30, 40, 50]);
    expect(timers()).toBe(2);
  });

  it('counts the ticks that have passed before something else happens', () => {
    const { clock, state, pass } = setUp(4);
    pass(25);
    clock.catchUp();
    clock.catchUp();
    expect(state.ticks).toEqual([10, 20]);
  });

  it('sets the timer again when something is due earlier', () => {
    const { clock, state, pass, turn } = setUp(20);
    pass(25);
    state.quiet = 0;
    clock.catchUp();
    clock.review();
    pass(5);
    turn();
    expect(state.ticks).toEqual([10, 20, 30]);
  });

  it('postpones the timer when nothing is due for much longer', () => {
    const { clock, state, pass, turn } = setUp(9);
    pass(60);
    clock.catchUp();
    clock.review();
    pass(99);
    turn();
    expect(state.late).toEqual([]);
    pass(1);
    turn();
    expect(state.late).toHaveLength(1);
  });

  it('reports a stall even if a message is handled before the timer', () => {
    const { clock, state, pass, turn } = setUp(9);
    state.now = 500;
    clock.catchUp();
    clock.review();
    pass(0);
    turn();
    expect(state.late).toEqual([410]);
  });

  it('waits with the tick at which something is due until what arrived during a stall is handled', () => {
    const { clock, state, pass, turn } = setUp(2);
    pass(500);
    clock.catchUp();
    expect(state.ticks).toEqual([10, 20]);
    turn();
    expect(state.ticks).toEqual([10, 20, 500]);
    expect(state.late).toEqual([480]);
  });

  it('stops', () => {
    const { clock, state, pass, turn } = setUp(0);
    pass(10);
    clock.stop();
    turn();
    clock.catchUp();
    pass(100);
    expect(state.ticks).toEqual([]);
  });
});
