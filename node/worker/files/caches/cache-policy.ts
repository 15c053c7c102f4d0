import type { Stats } from 'node:fs';
import type { ContentName } from '../../../../src/content/content-name.ts';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import type { CacheFolders, CacheIdentity } from './cache-folders.ts';
import type { CacheOfJob, StoredCaches } from './stored-caches.ts';

/** How an attempt has ended. With `outOfMemory`, one of its processes was killed, whatever the exit code was. */
export type CacheOutcome = AttemptEnd['outcome'] | 'outOfMemory';

export interface CachePolicyDependencies {
  readonly stored: StoredCaches;
  readonly folders: Pick<CacheFolders, 'take' | 'keep'>;
  /** Also removes folders that are read-only or belong to a user of an image. */
  readonly removeFolder: (path: string) => Promise<void>;
}

/** A cache of a job whose attempt has ended. */
export interface EndedCache extends CacheOfJob {
  /** The attempt's outcome. After `lost`, its processes may still run, or the machine may have lost what they wrote. */
  readonly outcome: CacheOutcome;
  /** Whether the spec asks to store the cache after this outcome. */
  readonly isToStore: boolean;
  /** Whether only processes with at least the rights of this one can reach the given folder of the job. */
  readonly isPrivate: (folder: Stats) => boolean;
}

/**
 * Moves the folder of a cache from its job to the machine.
 * @throws Fault; Rejection; a system error
 */
export type KeepFolder = () => Promise<void>;

/** Decides which folders of caches a machine passes from job to job, and when they are stored. */
export interface CachePolicy {
  /**
   * Makes the folder that a job gets.
   * @param staging an unused path, from which the caller moves the folder into the work folder
   */
  restore(used: CacheOfJob, found: ContentName, staging: string, signal: AbortSignal): Promise<void>;
  /**
   * Stores a cache if that is due.
   * @returns the step that keeps the folder, which must wait until all caches of the job are stored, because one may
   * contain another
   */
  store(ended: EndedCache): Promise<KeepFolder | null>;
}

export function cacheIdentityOf({ job, cache }: CacheOfJob, { project, name, changedAt }: ContentName): CacheIdentity {
  return { project, name, changedAt, spec: job.spec, cache };
}
