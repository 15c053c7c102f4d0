// The index records with each blob the account that it is charged to (docs/internals/formats.md#blobs-on-disk):
//
//     PROJECT      an output, kept until its last use
//     *            the same for a log of an unknown project
//     */PROJECT    the same for a log
//     ~PROJECT     a part of the build cache
import { NO_PROJECT } from '../../../src/base/shares.ts';
import type { BlobKind } from '../../../src/space/kinds.ts';

const LOGS = `${NO_PROJECT}/`;
const BUILD_CACHE = '~';

/**
 * Returns the account that a put names as its project if the blob is a log, the events of a build or the plan of a
 * pipeline.
 */
export function logsAccount(project: string | undefined): string {
  return project === undefined ? NO_PROJECT : LOGS + project;
}

/** Returns the account of a blob that has no retention, or that is used after its retention has ended. */
export function buildCacheAccount(account: string): string {
  return BUILD_CACHE + readAccount(account).project;
}

export function readAccount(account: string): { readonly project: string; readonly kind: BlobKind } {
  if (account.startsWith(BUILD_CACHE)) return { project: account.slice(BUILD_CACHE.length), kind: 'buildCache' };
  if (account.startsWith(LOGS)) return { project: account.slice(LOGS.length), kind: 'logs' };
  return { project: account, kind: account === NO_PROJECT ? 'logs' : 'outputs' };
}
