import type { EventLoop, Owner } from './event-loop.ts';

/** A timer is the owner of its event, so that the loop skips the event once the timer is cleared. */
class VirtualTimer implements Owner {
  life: Owner['life'] = 'up';

  defer(): void {}

  unref(): this {
    return this;
  }
}

/** Runs the timers of the whole process in virtual time, so nothing else may run in the process meanwhile. */
export function useVirtualTimers(loop: EventLoop): Disposable {
  const real = { setTimeout, clearTimeout };
  Object.assign(globalThis, {
    setTimeout(action: () => void, ms: number): VirtualTimer {
      const timer = new VirtualTimer();
      loop.in(Math.max(ms, 1), timer, action, 'timer');
      return timer;
    },
    clearTimeout(timer: unknown): void {
      if (timer instanceof VirtualTimer) timer.life = 'dead';
    },
  });
  return { [Symbol.dispose]: () => void Object.assign(globalThis, real) };
}

/** The same for its clocks. @param start the date at which the loop began */
export function useVirtualClocks(loop: EventLoop, start: number): Disposable {
  const real = { date: Date.now, performance: performance.now.bind(performance) };
  Date.now = () => start + Math.floor(loop.now);
  performance.now = () => loop.now;
  return {
    [Symbol.dispose]() {
      Date.now = real.date;
      performance.now = real.performance;
    },
  };
}
