export interface Repeating {
  stop(): void;
  /** Lets the process exit although the timer is running. */
  unref(): Repeating;
}

/**
 * Calls `action` whenever the monotonic clock reaches a multiple of `ms` that is at least half a period after the
 * previous call or the start. Timers with related periods then share one wake-up. This matters because waking up costs
 * an idle process more than the actions do.
 */
export function every(ms: number, action: () => void): Repeating {
  let timer: NodeJS.Timeout | null = null;
  const wait = (): void => {
    const keepsProcess = timer?.hasRef() ?? true;
    timer = setTimeout(fire, alignedDelayMs(ms));
    if (!keepsProcess) timer.unref();
  };
  const fire = (): void => {
    wait();
    action();
  };
  wait();
  const repeating: Repeating = {
    stop: () => clearTimeout(timer ?? undefined),
    unref() {
      timer?.unref();
      return repeating;
    },
  };
  return repeating;
}

/** Returns the time until `every` would call its action, for a timer that is set again after its work. */
export function alignedDelayMs(ms: number): number {
  const now = performance.now();
  return Math.ceil(Math.ceil(now / ms + 0.5) * ms - now);
}
