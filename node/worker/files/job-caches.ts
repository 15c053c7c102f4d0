import type { Stats } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import type { Logger } from 'pino';
import { errorMessage, Rejection } from '../../../src/base/errors.ts';
import type { ContentName } from '../../../src/content/content-name.ts';
import { isInsideCache, type JobCache, outerCachesFirst } from '../../../src/jobs/caches.ts';
import { expectInside } from '../../../src/jobs/files.ts';
import { isolationOf } from '../../../src/jobs/isolation.ts';
import type { CacheFolders } from './caches/cache-folders.ts';
import { moveInto, vacate } from './caches/cache-place.ts';
import type { CacheOutcome, CachePolicy, CachePolicyDependencies, KeepFolder } from './caches/cache-policy.ts';
import { ExactCaches } from './caches/exact-caches.ts';
import { ResidentCaches } from './caches/resident-caches.ts';
import {
  type CacheOfJob,
  StoredCaches,
  type StoredCachesDependencies,
  type StoredCachesOptions,
} from './caches/stored-caches.ts';
import { TransferLog } from './transfer-log.ts';

export interface JobCachesDependencies extends StoredCachesDependencies, Pick<CachePolicyDependencies, 'removeFolder'> {
  readonly folders: Pick<CacheFolders, 'take' | 'keep' | 'trim'>;
  readonly logger: Logger;
}

export interface JobCachesOptions extends StoredCachesOptions {
  /** Whether this machine runs plain processes as the user of `--job-user`, and not as the user of this process. */
  readonly hasPlainUser: boolean;
}

type JobWithCaches = CacheOfJob['job'];

/**
 * The caches of the jobs of this machine. The cluster stores each as a tree, and the machine renames its folder from
 * one job to the next. A failure of a cache never fails a job, which then runs without the cache.
 */
export class JobCaches {
  readonly #dependencies: JobCachesDependencies;
  readonly #options: JobCachesOptions;
  readonly #exact: ExactCaches;
  readonly #resident: ResidentCaches;

  constructor(dependencies: JobCachesDependencies, options: JobCachesOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    const shared = { ...dependencies, stored: new StoredCaches(dependencies, options) };
    this.#exact = new ExactCaches(shared);
    this.#resident = new ResidentCaches(shared);
  }

  /**
   * Adds the caches of a job to its work folder, which nobody else changes meanwhile. The folder of a cache that does
   * not exist is not created, so that the job can see that.
   * @returns the caches that were added
   */
  async restore(
    job: JobWithCaches,
    work: string,
    signal: AbortSignal,
    log = new TransferLog(),
  ): Promise<readonly JobCache[]> {
    const added: JobCache[] = [];
    for (const cache of outerCachesFirst(job.spec.caches ?? [])) {
      if (cache.mode === 'write') continue;
      try {
        const found = await this.#restore({ job, cache, work }, added, signal);
        if (found === null) log.cacheResult(cache, 'miss');
        else log.cacheRestored(cache, found);
      } catch (err) {
        if (signal.aborted) break;
        log.cacheResult(cache, `not restored: ${errorMessage(err)}`);
        const about = { err, job: job.id, cache: cache.key };
        this.#dependencies.logger.warn(about, 'a job starts without a cache, which could not be restored');
      }
    }
    return added;
  }

  /**
   * Stores the caches that the spec selects for this outcome, and takes the folders that can serve later jobs.
   * @returns a warning for the user, or null
   */
  async store(
    job: JobWithCaches,
    work: string,
    outcome: CacheOutcome,
    log = new TransferLog(),
  ): Promise<string | null> {
    const { logger } = this.#dependencies;
    if (job.spec.caches === undefined) return null;
    // The marker file exists only if the caches of this attempt are already stored, in which case nothing is left to
    // do.
    const earlierWarning = await readFile(storedMarkOf(work), 'utf8').catch(() => null);
    if (earlierWarning !== null) return earlierWarning || null;

    const isPrivate = (folder: Stats): boolean => this.#isPrivate(job, folder);
    const problems: string[] = [];
    const keeps: KeepFolder[] = [];
    for (const cache of residentCachesLast(job.spec.caches)) {
      try {
        expectInside(cache.path);
        const isToStore = isStoredAfter(outcome, cache);
        const onStored = (bytes: number): void => log.cacheStored(cache, bytes);
        const keep = await this.#policyOf(cache).store({ job, cache, work, outcome, isToStore, isPrivate, onStored });
        if (keep !== null) keeps.push(keep);
        if (cache.mode !== 'read' && !log.has(cache)) log.cacheResult(cache, whyNotStored(outcome, cache));
      } catch (err) {
        // The reason of the attempt has the error. It may name files, and these lines are not masked.
        log.cacheResult(cache, 'could not be stored');
        logger.warn({ err, job: job.id, cache: cache.key }, 'a cache of a job could not be stored');
        problems.push(`the cache ${cache.key} was not stored: ${errorMessage(err)}`);
      }
    }
    const warning = problems.join('; ');
    if (keeps.length > 0) await this.#keepFolders(job, work, keeps, warning);
    return warning || null;
  }

  async #keepFolders(job: JobWithCaches, work: string, keeps: readonly KeepFolder[], warning: string): Promise<void> {
    const { folders, logger } = this.#dependencies;
    const report = (err: unknown): void => logger.info({ err, job: job.id }, 'a cache does not stay on this machine');
    try {
      await writeFile(storedMarkOf(work), warning, { flag: 'wx' });
    } catch (err) {
      return report(err);
    }
    for (const keep of keeps) await keep().catch(report);
    // Jobs can add folders much faster than the periodic trimming removes them, so trimming starts now.
    void folders.trim(Date.now());
  }

  /**
   * Adds one cache to the work folder, and returns the stored cache that it came from, or null if there is none.
   * @param added the caches that the work folder has so far, to which this one is added
   */
  async #restore(used: CacheOfJob, added: JobCache[], signal: AbortSignal): Promise<ContentName | null> {
    const { names, removeFolder } = this.#dependencies;
    const { job, cache, work } = used;
    expectInside(cache.path);
    if (cache.mode === 'resident') await this.#resident.untilReturned(used);
    const found = await names.find(job.plan.project, { name: cache.key, fallbacks: cache.fallback ?? [] });
    if (found === null || signal.aborted) return null;
    if (found.content !== 'tree') throw new Rejection('invalidTree', `${found.name} is not a folder`);
    const staging = `${work}.cache`;
    try {
      await this.#policyOf(cache).restore(used, found, staging, signal);
      // An outer cache has a copy of this folder, which may be from another key.
      if (added.some((outer) => isInsideCache(cache, outer))) await vacate(used, removeFolder);
      await moveInto(used, staging);
      added.push(cache);
    } finally {
      await removeFolder(staging);
    }
    names.recordUse(found);
    return found;
  }

  #policyOf({ mode }: JobCache): CachePolicy {
    return mode === 'resident' ? this.#resident : this.#exact;
  }

  /**
   * Whether the processes of `--job-user` cannot reach a folder. They could otherwise hold it open, and replace its
   * contents by symlinks while root works there. They can reach the folders of every process of that user. A sandbox
   * never contains a process of that user, but an image can start one.
   */
  #isPrivate({ spec }: JobWithCaches, { uid }: Stats): boolean {
    const isolation = isolationOf(spec) ?? 'process';
    if (!this.#options.hasPlainUser || isolation === 'sandbox') return true;
    return isolation === 'process' && uid === process.getuid?.();
  }
}

/**
 * Returns the path of the file that marks the caches of an attempt as stored, and holds the warning. A node that
 * restarts before the end of the attempt is committed would otherwise store them again, after their folders have been
 * moved away.
 */
function storedMarkOf(work: string): string {
  return `${work}.stored`;
}

/** A resident cache leaves the work folder as soon as it is stored, with the caches inside it. */
function residentCachesLast(caches: readonly JobCache[]): readonly JobCache[] {
  return caches.toSorted((one, other) => Number(one.mode === 'resident') - Number(other.mode === 'resident'));
}

/**
 * Whether a cache is stored after this outcome. An attempt that was stopped from outside, or has lost a process, does
 * not count as finished, because it may have left its caches half written.
 */
function isStoredAfter(outcome: CacheOutcome, { mode, on = 'succeeded' }: JobCache): boolean {
  if (mode === 'read') return false;
  return on === 'finished' ? outcome === 'succeeded' || outcome === 'failed' : outcome === on;
}

function whyNotStored(outcome: CacheOutcome, cache: JobCache): string {
  if (!isStoredAfter(outcome, cache)) return `not stored after the outcome "${outcome}"`;
  return cache.mode === 'resident' ? 'not stored this time' : 'unchanged';
}
