import type { CaseResult } from '../../../../../src/testing/test.ts';
import { isFailed } from './plugin-events.ts';

/** The message of a failed case in a command that has passed nevertheless. */
export const IGNORED_FAILURE = 'it failed, but the command ignores that';

export function skipIfFailed(one: CaseResult): CaseResult {
  return isFailed(one) ? { ...one, status: 'skipped', message: IGNORED_FAILURE } : one;
}
