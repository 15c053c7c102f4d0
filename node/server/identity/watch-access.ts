import { isDenial } from '../../../src/access/audit/entry.ts';
import { Fault, type Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';

/** Whether the token of a request was refused, or its node has lost the quorum and would not learn of a revocation. */
export function endsAccess(error: unknown): error is Rejection | Fault {
  return isDenial(error) || (error instanceof Fault && error.code === 'noLeader');
}

/**
 * Checks an open request periodically, and calls `onEnded` once when an error says that its access has ended.
 * @param check rejects as the authentication of a new request would
 * @returns a function to call when the request has ended
 */
export function watchAccess(check: () => Promise<unknown>, onEnded: (reason: Rejection | Fault) => void): () => void {
  let isOpen = true;
  const stop = (): void => {
    isOpen = false;
    clearInterval(timer);
  };
  const failed = (error: unknown): void => {
    if (!isOpen || !endsAccess(error)) return;
    stop();
    onEnded(error);
  };
  const timer = setInterval(() => void check().catch(failed), LIMITS.tokenCheckMs);
  return stop;
}
