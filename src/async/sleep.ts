export interface SleepOptions {
  readonly signal?: AbortSignal | undefined;
  /** If false, the timer does not keep a Node process running. */
  readonly ref?: boolean;
}

/**
 * Waits for this time.
 * @throws the reason of the signal, as soon as it aborts
 */
export async function sleep(ms: number, options: SleepOptions = {}): Promise<void> {
  await sleepOrAbort(ms, options);
  options.signal?.throwIfAborted();
}

/** Waits for this time, or until the signal aborts. It never throws. */
export function sleepOrAbort(ms: number, { signal, ref = true }: SleepOptions): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const wake = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    // In a browser the timer is a number, which has no `unref` and keeps nothing running.
    if (!ref) (timer as unknown as { unref?(): void }).unref?.();
    signal?.addEventListener('abort', wake);
  });
}
