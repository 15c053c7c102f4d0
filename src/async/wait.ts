/**
 * A condition variable: wakes all callers that wait for a change of some state. A notification is not remembered, so
 * check the state before waiting. If that check is asynchronous, call `next` before it and await the promise after it.
 */
export class ConditionVariable {
  // The client uses this class on Node 20, which has no `Promise.withResolvers`.
  #next: Promise<void> | null = null;
  #resolve = (): void => {};

  /** Resolves at the next notification. */
  next(): Promise<void> {
    this.#next ??= new Promise((resolve) => (this.#resolve = resolve));
    return this.#next;
  }

  notify(): void {
    if (this.#next !== null) this.#resolve();
    this.#next = null;
  }
}

/**
 * Waits for a promise until the signal aborts. The work behind the promise is not cancelled, and a later rejection is
 * ignored.
 * @throws what the promise rejects with, or the reason of the signal
 */
export async function abortable<Value>(promise: Promise<Value>, signal: AbortSignal): Promise<Value> {
  const aborted = Promise.withResolvers<never>();
  const abort = (): void => aborted.reject(signal.reason);
  if (signal.aborted) abort();
  signal.addEventListener('abort', abort);
  try {
    return await Promise.race([aborted.promise, promise]);
  } finally {
    signal.removeEventListener('abort', abort);
  }
}
