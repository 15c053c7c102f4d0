import { LRUCache } from 'lru-cache';
import { KeyedLock } from '../../../../src/async/keyed-lock.ts';
import { withTimeout } from '../../../../src/async/with-timeout.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { ContentName } from '../../../../src/content/content-name.ts';
import { isInsideCache } from '../../../../src/jobs/caches.ts';
import { diskUsage } from '../../../platform/fs/disk-room.ts';
import { type CachePolicy, type CachePolicyDependencies, type EndedCache, cacheIdentityOf } from './cache-policy.ts';
import { cacheFolderOf, hasOutputs, statFolder } from './cache-place.ts';
import { listFolder } from './folder-listing.ts';
import { copyHardLinks } from './set-attributes.ts';
import type { CacheOfJob } from './stored-caches.ts';

/** A resident cache is stored again when it has grown by this factor, which keeps the amortised cost low. */
const STORED_GROWTH = 1.25;
/** How long a job waits for a resident cache that an earlier job is storing. */
const RETURN_WAIT_MS = 30_000;
/** The time limit for measuring a folder, which only one with millions of files reaches. */
const MEASURE_MS = 30_000;

/** Caches whose folder stays on the machine with all that its jobs have changed, and is stored only now and then. */
export class ResidentCaches implements CachePolicy {
  readonly #dependencies: CachePolicyDependencies;
  /** Serialises the storing and keeping of one cache, so that jobs that end together do not all store it. */
  readonly #returning = new KeyedLock<CacheOfJob>(({ job, cache }) => `${job.plan.project} ${cache.key}`);
  /** The digests from which running jobs got their caches, by `originKey`. */
  readonly #origins = new LRUCache<string, string>({ max: LIMITS.machineCaches });

  constructor(dependencies: CachePolicyDependencies) {
    this.#dependencies = dependencies;
  }

  /** Waits until ended jobs have finished storing and keeping this cache, for at most `RETURN_WAIT_MS`. */
  async untilReturned(used: CacheOfJob): Promise<void> {
    await withTimeout(
      this.#returning.run(used, async () => undefined),
      RETURN_WAIT_MS,
    );
  }

  async restore(used: CacheOfJob, found: ContentName, staging: string, signal: AbortSignal): Promise<void> {
    const { stored, folders } = this.#dependencies;
    const hasOwnKey = found.name === used.cache.key;
    const isHere = hasOwnKey && (await folders.take(cacheIdentityOf(used, found), staging)) !== null;
    if (!isHere) await stored.fetch(found, staging, signal);
    if (hasOwnKey) this.#origins.set(originKey(used), found.digest);
  }

  async store(ended: EndedCache): Promise<null> {
    await this.#returning.run(ended, () => this.#storeAndKeep(ended));
    return null;
  }

  async #storeAndKeep(ended: EndedCache): Promise<void> {
    const { stored, folders } = this.#dependencies;
    const folder = cacheFolderOf(ended);
    const origin = this.#origins.get(originKey(ended));
    this.#origins.delete(originKey(ended));
    const stats = await statFolder(ended);
    if (stats === null || ended.outcome === 'lost' || ended.outcome === 'outOfMemory') return;
    let mayStay = ended.isPrivate(stats);
    // A folder that cannot be measured may not stay, because it would escape the limits of the machine.
    const bytes = await diskUsage(folder, performance.now() + MEASURE_MS, 'fileSizes', () => (mayStay = false));
    if (bytes === 0) return;
    if (bytes > LIMITS.residentCacheBytes)
      throw new Rejection('tooLarge', `it has more than ${LIMITS.residentCacheBytes} bytes (residentCacheBytes)`);
    let current = await stored.current(ended);
    const isOvertaken = current?.digest !== origin;
    // The stored cache was removed or replaced while the job ran, perhaps because it is damaged, so this folder is
    // dropped.
    if (origin !== undefined && isOvertaken) return;
    // Another job has stored a much larger cache meanwhile, which serves the next job better than this folder.
    if (current !== null && isOvertaken && bytes * STORED_GROWTH < current.bytes && !stored.isSuspect(current)) return;
    const isToStore = ended.isToStore && this.#isWorthStoring(bytes, current);
    try {
      if (!isToStore) return;
      await stored.store(ended, null);
      current = await stored.current(ended);
    } finally {
      // Outputs and caches in the folder were linked to their blobs too.
      const hasCaches = ended.job.spec.caches?.some((inner) => isInsideCache(inner, ended.cache)) === true;
      // If outputs cannot be listed, some may have been linked.
      const mayHaveLinks = isToStore || hasCaches || (await hasOutputs(ended).catch(() => true));
      if (mayHaveLinks && mayStay) mayStay = await detachFromBlobs(folder);
      if (current !== null && mayStay) await folders.keep(cacheIdentityOf(ended, current), { bytes }, folder);
    }
  }

  #isWorthStoring(bytes: number, current: ContentName | null): boolean {
    if (current === null || this.#dependencies.stored.isSuspect(current)) return true;
    // A folder above half of the limit is not stored: one that outgrows the limit is reset to the stored cache, which
    // must leave room to grow.
    if (bytes > LIMITS.residentCacheBytes / 2) return false;
    return bytes > current.bytes * STORED_GROWTH || Date.now() - current.changedAt > LIMITS.residentCacheTtlMs;
  }
}

function originKey({ job, cache }: CacheOfJob): string {
  return `${job.id} ${cache.key}`;
}

/**
 * Replaces hard links by copies. Storing links large files to their blobs, which the next job could then damage.
 * @returns false if that failed, so that links may remain
 */
async function detachFromBlobs(folder: string): Promise<boolean> {
  try {
    await copyHardLinks(folder, await listFolder(folder));
    return true;
  } catch {
    // The cause does not matter, because the caller gives up the folder in any case.
    return false;
  }
}
