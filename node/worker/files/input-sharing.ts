import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { InputSharing } from '../../blobs/api/job-trees.ts';
import { findJobAccount } from '../../runner/isolation/users/job-account.ts';

/**
 * Input files belong to the user of the node and are read-only, which that user and the root of a container can change.
 * Plain processes share them nevertheless, because nothing else separates them either.
 * @param jobUser the user as which jobs run; null for that of this process, or `nobody` for a sandbox of root
 */
export function inputSharingOf(isolation: Isolation, jobUser: string | null): InputSharing {
  if (isolation === 'process') return 'shared';
  return isolation === 'sandbox' && process.getuid?.() === 0 && !isRoot(jobUser) ? 'shared' : 'own';
}

function isRoot(user: string | null): boolean {
  try {
    return user !== null && findJobAccount(user).uid === 0;
  } catch {
    // The runner process refuses the job with the reason.
    return true;
  }
}
