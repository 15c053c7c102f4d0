/** The clocks, timers and random numbers of a replica. The simulator provides its own. */
export interface Runtime {
  /** Returns the milliseconds of a monotonic clock. Only differences are meaningful. */
  now(): number;
  /**
   * Returns the milliseconds since the epoch, which the leader writes to the log. This clock may jump in either
   * direction.
   */
  date(): number;
  /** Returns a uniform random number in [0, 1). */
  random(): number;
  /** Calls `action` once, after at least `ms`. */
  after(ms: number, action: () => void): Timer;
  /** Calls `action` repeatedly, at intervals of at least `ms`. */
  every(ms: number, action: () => void): Timer;
  /** Calls `action` once all events that have arrived so far are handled, like Node's `setImmediate`. */
  soon(action: () => void): void;
}

export interface Timer {
  stop(): void;
}

/** The system's clocks, and Node's timers and random numbers. */
export const SYSTEM_RUNTIME: Runtime = {
  now: () => performance.now(),
  date: () => Date.now(),
  random: () => Math.random(),
  after(ms, action) {
    const timeout = setTimeout(action, ms);
    return { stop: () => clearTimeout(timeout) };
  },
  every(ms, action) {
    const interval = setInterval(action, ms);
    return { stop: () => clearInterval(interval) };
  },
  soon(action) {
    setImmediate(action);
  },
};
