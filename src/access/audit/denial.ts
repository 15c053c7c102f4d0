import { Rejection, type RejectionCode } from '../../base/errors.ts';

/** The codes for a caller that lacks permission. They are answered with 401 or 403. */
const DENIALS: readonly RejectionCode[] = [
  'unauthenticated',
  'identityRefused',
  'tokenExpired',
  'forbidden',
  'joinRefused',
  'tokenUsedUp',
];

/** Whether a request failed for lack of permission. Other failures change nothing and are not in the audit log. */
export function isDenial(error: unknown): error is Rejection {
  return error instanceof Rejection && DENIALS.includes(error.code);
}
