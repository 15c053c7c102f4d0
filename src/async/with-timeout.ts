import { withResolvers } from './with-resolvers.ts';

/** The result of `withTimeout` if the time has run out. */
export const TIMED_OUT: unique symbol = Symbol('timed out');

/**
 * Waits for a promise for at most this time. The work behind the promise is not cancelled, and a later rejection is
 * ignored.
 * @param signal makes the call return `TIMED_OUT` as soon as it aborts
 * @throws what the promise rejects with in time
 */
export async function withTimeout<Value>(
  promise: Promise<Value>,
  ms: number,
  signal?: AbortSignal,
): Promise<Value | typeof TIMED_OUT> {
  const timeout = withResolvers<typeof TIMED_OUT>();
  const expire = (): void => timeout.resolve(TIMED_OUT);
  const timer = setTimeout(expire, ms);
  if (signal?.aborted === true) expire();
  signal?.addEventListener('abort', expire);
  try {
    return await Promise.race([promise, timeout.promise]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', expire);
  }
}
