import { sleep } from './sleep.ts';

export interface RetryOptions {
  /**
   * How long to wait after a failure, or null to give up. `backoffMs` computes growing delays.
   * @param retries how many retries came before: 0 after the first failure
   */
  readonly delayMs: (error: unknown, retries: number) => number | null;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Repeats a step until it succeeds. The step must be safe to repeat.
 * @throws the last error of the step if `delayMs` gives up; the reason of the signal if it aborts during a delay
 */
export async function retry<Result>(step: () => Promise<Result>, { delayMs, signal }: RetryOptions): Promise<Result> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await step();
    } catch (error) {
      const ms = delayMs(error, retries);
      if (ms === null) throw error;
      await sleep(ms, { signal });
    }
  }
}

/** A try that hangs counts as at most this part of the time: the next one may reach another member. */
const TRY_PART = 1 / 8;

/**
 * Limits for how long a step is repeated, from its first failure on.
 * @returns a function to call after each failure, which is false once the time is over
 */
export function patience(ms: number, clock: () => number): () => boolean {
  let leftMs = ms;
  let failedAt = Infinity;
  return () => {
    leftMs -= Math.min(Math.max(0, clock() - failedAt), ms * TRY_PART);
    failedAt = clock();
    return leftMs > 0;
  };
}
