import { isDenial } from '../../../src/access/audit/denial.ts';
import type { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';

/**
 * Checks the token of an open request again and again, and calls `onDenied` once when it is refused. A fault, such as a
 * missing leader, says nothing about the token, so the request continues.
 * @param check rejects as the authentication of a new request would
 * @returns a function to call when the request has ended
 */
export function watchAccess(check: () => Promise<unknown>, onDenied: (denial: Rejection) => void): () => void {
  let isOpen = true;
  const stop = (): void => {
    isOpen = false;
    clearInterval(timer);
  };
  const failed = (error: unknown): void => {
    if (!isOpen || !isDenial(error)) return;
    stop();
    onDenied(error);
  };
  const timer = setInterval(() => void check().catch(failed), LIMITS.tokenCheckMs);
  return stop;
}
