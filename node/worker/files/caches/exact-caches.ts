import { chmodSync, type Stats } from 'node:fs';
import { lstat, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { LRUCache } from 'lru-cache';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { ContentName } from '../../../../src/content/content-name.ts';
import { UserOutputs } from '../../trees/outputs/user-outputs.ts';
import { clockAt, showsAllChanges, untilNextTick } from '../../../platform/fs/change-times.ts';
import { dateAsCached } from '../../trees/inputs/file-kinds.ts';
import { cacheFolderOf, hasOutputs, statFolder } from './cache-place.ts';
import {
  type CachePolicy,
  type CachePolicyDependencies,
  type EndedCache,
  cacheIdentityOf,
  type KeepFolder,
} from './cache-policy.ts';
import { findTouched, fingerprintOf, type CacheListing, listFolder } from './folder-listing.ts';
import {
  applyAttributeList,
  copyHardLinks,
  dateLinks,
  FOLDER_MODE,
  isHardLinked,
  ownAttributes,
  RESTORED_TIME,
  setAttributes,
  treeAttributes,
  type WantedAttributes,
} from './set-attributes.ts';
import type { CacheOfJob } from './stored-caches.ts';

/** A folder that has the contents of a stored cache. */
interface Copy {
  readonly of: ContentName;
  readonly listing: CacheListing;
}

const BLOCK_BYTES = 512;

/**
 * The policy for caches that are not resident, where a job gets exactly what is stored. A folder stays on the machine
 * only while it equals the stored tree: the job has not changed it, or its changes were stored. Restoring and storing
 * the cache then costs two listings of its folder, instead of writing and hashing every file.
 */
export class ExactCaches implements CachePolicy {
  readonly #dependencies: CachePolicyDependencies;
  /**
   * The cache contents that running jobs were given, by `lentKey`. A job's folder without an entry counts as changed.
   */
  readonly #lent = new LRUCache<string, Copy>({
    maxSize: LIMITS.treeEntries,
    sizeCalculation: ({ listing }) => Math.max(1, listing.size),
  });

  constructor(dependencies: CachePolicyDependencies) {
    this.#dependencies = dependencies;
  }

  async restore(used: CacheOfJob, found: ContentName, staging: string, signal: AbortSignal): Promise<void> {
    const entries = (await this.#reuseKept(used, found, staging)) ?? (await this.#fetch(used, found, staging, signal));
    // With `keepTimes`, links get the present time, or a job that prunes its cache by age would delete them.
    const listing = await dateLinks(staging, entries, used.cache.keepTimes === true ? new Date() : RESTORED_TIME);
    chmodSync(staging, FOLDER_MODE);
    dateAsCached(staging);
    if (showsAllChanges(staging)) await untilNextTick(clockAt(staging));
    this.#lent.set(lentKey(used), { of: found, listing });
  }

  async store(ended: EndedCache): Promise<KeepFolder | null> {
    const { stored } = this.#dependencies;
    const lent = this.#lent.get(lentKey(ended));
    this.#lent.delete(lentKey(ended));
    if (ended.outcome === 'lost' || (lent === undefined && !ended.isToStore)) return null;
    const { listing, mayStay } = await inspect(ended);
    if (listing !== null && lent !== undefined && mayStay && (await this.#isUnchanged(ended, lent, listing))) {
      const name = ended.isToStore ? await stored.renew(ended, lent.of.digest) : lent.of;
      // An unchanged cache can differ only in the times of its folders, so only those times are restored.
      const asLent: WantedAttributes = (stats, path) =>
        stats.isDirectory() ? ownAttributes(lent.listing.get(path) ?? stats) : undefined;
      if (name !== null) return () => this.#keep(ended, { of: name, listing }, asLent);
    }
    if (!ended.isToStore) return null;
    const digest = await stored.store(ended, ended.cache.keepTimes === true ? listing : null);
    return listing !== null && mayStay ? () => this.#keepStored(ended, digest, listing) : null;
  }

  /**
   * Moves a kept folder of the cache to `folder`, and returns its listing, or null if the machine has no intact one.
   */
  async #reuseKept(used: CacheOfJob, found: ContentName, folder: string): Promise<CacheListing | null> {
    const fingerprint = await this.#dependencies.folders.take(cacheIdentityOf(used, found), folder);
    if (fingerprint === null) return null;
    // A plain process may have left a daemon that still writes to the folder, so the fingerprint is checked.
    const listing = await listFolder(folder).catch(() => null);
    if (listing !== null && fingerprintOf(listing, found.digest) === fingerprint) return listing;
    await this.#dependencies.removeFolder(folder);
    return null;
  }

  async #fetch({ cache }: CacheOfJob, found: ContentName, folder: string, signal: AbortSignal): Promise<CacheListing> {
    await this.#dependencies.stored.fetch(found, folder, signal);
    const listing = await listFolder(folder);
    return cache.keepTimes === true ? await applyAttributeList(folder, listing) : listing;
  }

  async #isUnchanged(used: CacheOfJob, lent: Copy, listing: CacheListing): Promise<boolean> {
    const touched = findTouched(lent.listing, listing);
    if (touched === null) return false;
    const folder = cacheFolderOf(used);
    const doubtful = showsAllChanges(folder)
      ? touched
      : [...listing.keys()].filter((path) => !listing.get(path)?.isDirectory());
    // A folder that cannot be compared counts as changed.
    return await this.#dependencies.stored.hasSameContents(lent.of.digest, folder, doubtful).catch(() => false);
  }

  /**
   * Keeps a folder that was just stored, if it still equals the stored tree.
   * @param earlier the listing from before the folder was stored
   */
  async #keepStored(used: CacheOfJob, digest: string, earlier: CacheListing): Promise<void> {
    const { stored } = this.#dependencies;
    const folder = cacheFolderOf(used);
    const current = await stored.current(used);
    if (current?.digest !== digest) return;
    const listing = await listFolder(folder);
    // Storing changes only the ctime of large files, by hard-linking them to their blobs. Any other change means that
    // the folder differs from the stored tree.
    const touched = findTouched(earlier, listing);
    if (touched === null || !touched.every((path) => (listing.get(path)?.nlink ?? 0) > 1)) return;
    // Storing also turns absolute links into the work folder into relative ones, so these are compared too.
    if (!(await stored.hasSameContents(digest, folder, await findAbsoluteLinks(folder, listing)))) return;
    await this.#keep(used, { of: current, listing }, used.cache.keepTimes === true ? ownAttributes : treeAttributes);
  }

  async #keep(used: CacheOfJob, copy: Copy, wanted: WantedAttributes): Promise<void> {
    // A folder with outputs stays in place, because a node that restarts before the attempt's end is committed collects
    // the outputs again.
    if (await hasOutputs(used)) return;
    const folder = cacheFolderOf(used);
    const listing = await setAttributes(folder, await copyHardLinks(folder, copy.listing), wanted);
    const contents = {
      bytes: copy.of.bytes,
      diskBytes: listing.values().reduce((sum, { blocks }) => sum + blocks * BLOCK_BYTES, 0),
      fingerprint: fingerprintOf(listing, copy.of.digest),
    };
    chmodSync(folder, FOLDER_MODE);
    await this.#dependencies.folders.keep(cacheIdentityOf(used, copy.of), contents, folder);
  }
}

function lentKey({ job, cache }: CacheOfJob): string {
  return `${job.id} ${cache.path}`;
}

/** Lists the folder that a job has left. The listing is null if it is not needed, or if it cannot be made. */
async function inspect(
  ended: EndedCache,
): Promise<{ readonly listing: CacheListing | null; readonly mayStay: boolean }> {
  const { work, cache, isPrivate, isToStore } = ended;
  const top = await statFolder(ended);
  if (top === null) return { listing: null, mayStay: false };
  const owner = await lstat(work);
  // Without root, this process cannot move or change the files of an image's other users.
  const isMovable = isPrivate(owner) && isPrivate(top) && [0, top.uid].includes(process.getuid?.() ?? 0);
  if (!isMovable && !(isToStore && cache.keepTimes === true)) return { listing: null, mayStay: false };
  const guard = isPrivate(owner) ? undefined : new UserOutputs({ work, outputs: null });
  // A folder that cannot be listed does not stay, but can still be stored without its times.
  const listing = await listFolder(cacheFolderOf(ended), guard).catch(() => null);
  return { listing, mayStay: listing !== null && isMovable && isWorthKeeping(listing, owner) };
}

/**
 * Whether a folder is within the limits, and has only owners that a fresh copy could have.
 * @param owner the status of the work folder, which belongs to the user of the job
 */
function isWorthKeeping(listing: CacheListing, owner: Stats): boolean {
  const users = [owner.uid, process.getuid?.()];
  const groups = [owner.gid, process.getgid?.()];
  let bytes = 0;
  let links = 0;
  for (const stats of listing.values()) {
    // No copy of the stored cache would have another owner.
    if (!users.includes(stats.uid) || !groups.includes(stats.gid)) return false;
    if (isHardLinked(stats)) links += 1;
    bytes += stats.size;
  }
  return bytes <= LIMITS.residentCacheBytes && links <= LIMITS.cacheHardLinks;
}

async function findAbsoluteLinks(folder: string, listing: CacheListing): Promise<readonly string[]> {
  const paths: string[] = [];
  for (const [path, stats] of listing)
    if (stats.isSymbolicLink() && (await readlink(join(folder, path))).startsWith('/')) paths.push(path);
  return paths;
}
