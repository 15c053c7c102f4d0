import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseDuration } from '../../../../src/base/units.ts';
import { type BlobName, formatName, isEmptyBlob, parseName } from '../../../../src/content/cas/digest.ts';
import type { Directory } from '../../../../src/content/cas/directory.ts';
import { TreeFolders } from '../../../../src/content/cas/tree.ts';
import { CACHE_TTL, type ContentName } from '../../../../src/content/content-name.ts';
import { type JobCache, namesOfPath, UNNAMED_CACHE_KEPT_MS } from '../../../../src/jobs/caches.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import type { BlobStore, JobTreeStore } from '../../../blobs/index.ts';
import { describeAt, readDirectory, type ScannedEntry, treeOf } from '../../../blobs/trees/index.ts';
import type { CacheNames } from '../../control/control.ts';
import { ENTRIES_PER_TURN, type CacheListing } from './folder-listing.ts';
import { writeAttributeList } from './set-attributes.ts';

export interface StoredCachesDependencies {
  readonly trees: Pick<JobTreeStore, 'materialise' | 'keep'>;
  readonly blobs: Pick<BlobStore, 'open'>;
  readonly names: CacheNames;
}

export interface StoredCachesOptions {
  /** What kind of machine this is. A worker may read only those caches that its jobs restore. */
  readonly role: 'member' | 'worker';
}

/** One cache of one job. */
export interface CacheOfJob {
  readonly job: Pick<Job, 'id' | 'spec' | 'plan'>;
  readonly cache: JobCache;
  /** The work folder of the job. */
  readonly work: string;
  /** Called with the size of the cache once it is stored. */
  readonly onStored?: (bytes: number) => void;
}

const HOUR_MS = 60 * 60_000;
/**
 * How often a machine sends all files of a cache. A job that does not fetch a cache cannot notice that the cluster has
 * lost some of its blobs. In between, only new files are sent, which saves three quarters of the cost of storing
 * `node_modules` again.
 */
const COMPLETE_STORE_EVERY_MS = {
  /** No job that stores this cache ever fetches it. */
  writeOnly: HOUR_MS,
  /** Jobs fetch this cache, except on a machine that has its folder. */
  readAndWritten: 24 * HOUR_MS,
};

/** The caches as the cluster stores them: trees with a name. */
export class StoredCaches {
  readonly #dependencies: StoredCachesDependencies;
  readonly #options: StoredCachesOptions;
  readonly #startedAt = Date.now();
  /** When this machine has last sent all files of a cache, by `completeKey`. */
  readonly #completeAt = new LRUCache<string, number>({ max: LIMITS.machineCaches });
  /** The digests of caches that could not be fetched, and so may lack blobs. */
  readonly #suspect = new Set<string>();

  constructor(dependencies: StoredCachesDependencies, options: StoredCachesOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /** Returns the stored cache that the key currently names, ignoring fallback keys. */
  current({ job, cache }: CacheOfJob): Promise<ContentName | null> {
    return this.#dependencies.names.find(job.plan.project, { name: cache.key, fallbacks: [] });
  }

  /** Whether this machine has failed to fetch the cache, which may therefore lack blobs. */
  isSuspect({ digest }: ContentName): boolean {
    return this.#suspect.has(digest);
  }

  /**
   * Copies a cache to a new folder.
   * @throws as `JobTreeStore.materialise`
   */
  async fetch({ digest }: ContentName, folder: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#dependencies.trees.materialise([{ root: parseName(digest), at: '' }], folder, signal, 'cache');
      this.#suspect.delete(digest);
    } catch (error) {
      if (!signal.aborted) this.#suspect.add(digest);
      throw error;
    }
  }

  /** Delays the expiry of the cache if it is already stored with this digest. Returns null if it must be stored. */
  async renew(used: CacheOfJob, digest: string): Promise<ContentName | null> {
    return this.#isCompleteStoreDue(used) ? null : await this.#renewName(used, digest);
  }

  /**
   * Stores the folder of a job under the key of the cache.
   * @param attributes the entries whose modes and times are stored too
   * @returns the digest of its tree
   * @throws Rejection `notFound` if it has no files; as `JobTreeStore.keep`
   */
  async store(used: CacheOfJob, attributes: CacheListing | null): Promise<string> {
    const { job, cache } = used;
    const before = await this.current(used);
    const isWhole = before !== null && !this.isSuspect(before) && !this.#isCompleteStoreDue(used);
    const { root, bytes } = await this.#putTree(used, attributes, isWhole ? parseName(before.digest) : null);
    const digest = formatName(root);
    const named = { project: job.plan.project, name: cache.key, digest, bytes, ttlMs: ttlMsOf(cache) };
    const isNamed = cache.mode !== 'resident' && (await this.#renewName(used, digest)) !== null;
    if (!isNamed) await this.#dependencies.names.set(named, job.id);
    if (before !== null && !isWhole) this.#suspect.delete(before.digest);
    if (!isWhole) this.#completeAt.set(completeKey(used), Date.now());
    used.onStored?.(bytes);
    return digest;
  }

  /**
   * Whether these files and links of a folder are the same as in a stored tree.
   * @throws Fault; Rejection
   */
  async hasSameContents(digest: string, folder: string, paths: readonly string[]): Promise<boolean> {
    if (paths.length === 0) return true;
    const root = parseName(digest);
    const folders = this.#openFolders();
    const { entries } = await treeOf(describeAll(folder, paths), { digestFunction: root.function });
    const byParent = Map.groupBy(entries, ({ path }) => path.slice(0, path.lastIndexOf('/') + 1));
    for (const [prefix, siblings] of byParent) {
      const parent = await folders.find(root, namesOfPath(prefix));
      if (parent === null) return false;
      const { hashes, targets } = contentsOf(await folders.get(parent));
      for (const entry of siblings) {
        const name = entry.path.slice(prefix.length);
        if (entry.kind === 'file' && hashes.get(name) === entry.digest.hash) continue;
        if (entry.kind !== 'symlink' || targets.get(name) !== entry.target) return false;
      }
    }
    return true;
  }

  #isCompleteStoreDue(used: CacheOfJob): boolean {
    const { mode } = used.cache;
    const completeAt = this.#completeAt.get(completeKey(used));
    if (mode === 'resident') return false;
    if (mode !== 'write') return Date.now() - (completeAt ?? this.#startedAt) >= COMPLETE_STORE_EVERY_MS.readAndWritten;
    if (this.#options.role === 'worker' || completeAt === undefined) return true;
    return Date.now() - completeAt >= COMPLETE_STORE_EVERY_MS.writeOnly;
  }

  /** Records a use of the cache if its key already names this digest, and returns null otherwise. */
  async #renewName(used: CacheOfJob, digest: string): Promise<ContentName | null> {
    const current = await this.current(used);
    if (current?.digest !== digest || current.ttlMs !== ttlMsOf(used.cache) || this.isSuspect(current)) return null;
    this.#dependencies.names.recordUse(current);
    return current;
  }

  /**
   * Stores the folder of a cache as a tree.
   * @param stored a tree whose blobs need not be stored again
   */
  async #putTree({ job, cache, work }: CacheOfJob, attributes: CacheListing | null, stored: BlobName | null) {
    const segments = namesOfPath(cache.path);
    // The attribute list is written to a separate folder, because processes of the job may still control the work
    // folder.
    const outputs = attributes === null || attributes.size === 0 ? null : `${work}.attributes`;
    // A link into the work folder of a sandbox becomes relative, so that it also works for plain processes. The script
    // of a GitLab job moves its caches, so there only the absolute link leads to the right file.
    const hasRelativeLinks = job.spec.image === undefined && cache.keepTimes !== true;
    try {
      if (outputs !== null && attributes !== null) {
        await rm(outputs, { recursive: true, force: true });
        await writeAttributeList(join(outputs, ...segments), attributes);
      }
      const kept = await this.#dependencies.trees.keep({
        work,
        outputs,
        patterns: [segments.join('/')],
        keepUntil: Date.now() + UNNAMED_CACHE_KEPT_MS,
        acknowledge: 'durable',
        project: job.plan.project,
        owner: { job: job.id, kind: 'cache' },
        ...(stored !== null && { stored }),
        ...(hasRelativeLinks && { isIsolated: true }),
      });
      const root = kept === null ? null : await this.#openFolders().find(parseName(kept.rootDigest), segments);
      // An empty folder is refused, because it would replace what earlier jobs have stored.
      if (kept === null || root === null || isEmptyBlob(root))
        throw new Rejection('notFound', 'the job has left no files in it');
      return { root, bytes: kept.bytes };
    } finally {
      if (outputs !== null) await rm(outputs, { recursive: true, force: true });
    }
  }

  #openFolders(): TreeFolders {
    return new TreeFolders((name) => readDirectory(this.#dependencies.blobs, name));
  }
}

function completeKey({ job, cache }: CacheOfJob): string {
  return `${job.plan.project} ${cache.key}`;
}

function ttlMsOf({ ttl = CACHE_TTL }: JobCache): number {
  return parseDuration(ttl);
}

function contentsOf({ files, symlinks }: Directory) {
  return {
    hashes: new Map(files.map(({ name, digest }) => [name, digest.hash])),
    targets: new Map(symlinks.map(({ name, target }) => [name, target])),
  };
}

async function* describeAll(folder: string, paths: readonly string[]): AsyncGenerator<ScannedEntry, void> {
  for (const [at, path] of paths.entries()) {
    if ((at + 1) % ENTRIES_PER_TURN === 0) await nextTurn();
    yield describeAt(join(folder, path), path);
  }
}
