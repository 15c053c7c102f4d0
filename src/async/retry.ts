import { sleep } from './sleep.ts';

export interface RetryOptions {
  /**
   * Returns how long to wait after a failure, or null to give up. `backoffMs` computes growing delays.
   * @param retries the number of earlier retries, which is 0 after the first failure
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

/**
 * The largest fraction of the time budget of `retryBudget` that one try uses up. A try that hangs must not exhaust the
 * budget, because the next try may reach another member.
 */
const TRY_PART = 1 / 8;

/**
 * Creates a time budget for the retries of a step, counted from its first failure. Each try is charged at most
 * `TRY_PART` of the budget, so slow tries can take longer than `ms` in total.
 * @returns a function to call after each failure, which returns false once the time is over
 */
export function retryBudget(ms: number, clock: () => number): () => boolean {
  let leftMs = ms;
  let failedAt = Infinity;
  return () => {
    leftMs -= Math.min(Math.max(0, clock() - failedAt), ms * TRY_PART);
    failedAt = clock();
    return leftMs > 0;
  };
}
