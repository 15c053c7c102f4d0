// A disk's index and the bucket's catalog store a `Keeping` in two fields (docs/internals/formats.md#blobs-on-disk).
// `lastUse` is the later of the last use and the end of the retention, so that one order serves for both. The account
// is one of these:
//
//     PROJECT      an output
//     *            a log of an unknown project
//     */PROJECT    a log
//     ~PROJECT     a part of the build cache
import { NO_PROJECT } from '../../../src/base/shares.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { BlobKind } from '../../../src/space/kinds.ts';
import type { Keeping } from '../../../src/space/verdict.ts';

export interface StoredKeeping {
  readonly lastUse: number;
  /** Null or absent if it is unknown. */
  readonly account?: string | null;
}

const LOGS = `${NO_PROJECT}/`;
const BUILD_CACHE = '~';

/** Separates the stored fields of a blob. All decisions are made on the result. */
export function keepingOf({ lastUse, account = null }: StoredKeeping, now: Timestamp): Keeping {
  const keepUntil = lastUse > now ? lastUse : null;
  const unknown = { project: NO_PROJECT, kind: keepUntil === null ? 'buildCache' : 'outputs' } as const;
  const { project, kind } = account === null ? unknown : readAccount(account);
  return { project, kind, lastUse: Math.min(lastUse, now), keepUntil };
}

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
