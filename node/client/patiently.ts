import { setTimeout as sleep } from 'node:timers/promises';
import { ApiError, OutcomeUnknownError, UnreachableError } from '../../src/client/http/client-error.ts';

/** Longer than an election, and than the repair of the blobs of a lost node. */
const PATIENCE_MS = 5 * 60_000;
const PAUSE_MS = 500;

/** Repeats a step of a long command while the cluster is unreachable or busy. The step must be safe to repeat. */
export async function patiently<Result>(step: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
  let giveUpAt: number | undefined;
  for (;;) {
    try {
      return await step();
    } catch (error) {
      giveUpAt ??= performance.now() + PATIENCE_MS;
      if (!isTemporary(error) || performance.now() > giveUpAt) throw error;
      await sleep(PAUSE_MS, undefined, { signal });
    }
  }
}

export function isTemporary(error: unknown): boolean {
  if (error instanceof ApiError) return error.retryable;
  return error instanceof UnreachableError || error instanceof OutcomeUnknownError;
}
