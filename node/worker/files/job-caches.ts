import { lstat, mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { errorMessage, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { parseDuration } from '../../../src/base/units.ts';
import { type BlobName, formatName, isEmptyBlob, parseName } from '../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../src/content/cas/directory.ts';
import { CACHE_TTL, type ContentName } from '../../../src/content/content-name.ts';
import { type JobCache, namesOfPath } from '../../../src/jobs/caches.ts';
import { expectInside } from '../../../src/jobs/files.ts';
import { isolationOf } from '../../../src/jobs/isolation.ts';
import type { AttemptEnd, Job } from '../../../src/jobs/job.ts';
import type { BlobStore } from '../../blobs/api/blob-store.ts';
import type { JobTrees } from '../../blobs/api/job-trees.ts';
import { readDirectory } from '../../blobs/trees/read-directory.ts';
import { diskUsage } from '../../platform/fs/disk-room.ts';
import type { CacheNames } from '../control/control.ts';
import type { ResidentCaches } from './resident-caches.ts';

export interface JobCachesDependencies {
  readonly trees: Pick<JobTrees, 'materialise' | 'keep'>;
  readonly blobs: Pick<BlobStore, 'open'>;
  readonly names: CacheNames;
  readonly resident: Pick<ResidentCaches, 'take' | 'keep'>;
  readonly logger: Logger;
}

type JobWithCaches = Pick<Job, 'id' | 'spec' | 'plan'>;

/** The minimum time for which the blobs of a cache are kept before it has a name. */
export const UNNAMED_MS = 10 * 60_000;
/** A resident cache is stored when it is this much larger than the stored one, so storing costs little in total. */
const STORED_GROWTH = 1.25;
/** How long a job waits for a resident cache that an earlier job is storing. */
const RETURN_WAIT_MS = 30_000;
/** Only a folder with millions of files takes so long to measure. */
const MEASURE_MS = 30_000;

/** The caches of the jobs of this machine. A cache failure never fails a job: it runs without the cache. */
export class JobCaches {
  readonly #dependencies: JobCachesDependencies;
  /** The digests of caches that could not be restored, and so may lack blobs. */
  readonly #suspect = new Set<string>();
  /** Jobs return a resident cache in turn, so that those that end together do not all store it. */
  readonly #returning = new KeyedLock<string>((key) => key);
  /** The digests from which running jobs got their resident caches, by job and key. */
  readonly #origins = new LRUCache<string, string>({ max: LIMITS.machineCaches });

  constructor(dependencies: JobCachesDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Adds the caches of a job to its work folder, which nobody else changes meanwhile. The folder of a cache that does
   * not exist is not created, so that the job can see that.
   */
  async restore(job: JobWithCaches, work: string, signal: AbortSignal): Promise<void> {
    for (const cache of job.spec.caches ?? []) {
      if (cache.mode === 'write') continue;
      try {
        await this.#restore(job, cache, work, signal);
      } catch (err) {
        if (signal.aborted) return;
        const about = { err, job: job.id, cache: cache.key };
        this.#dependencies.logger.warn(about, 'a job starts without a cache, which could not be restored');
      }
    }
  }

  /** Stores the caches that the spec selects for this outcome. @returns a warning for the user, or null */
  async store(job: JobWithCaches, work: string, outcome: AttemptEnd['outcome']): Promise<string | null> {
    const problems: string[] = [];
    for (const cache of job.spec.caches ?? []) {
      try {
        if (cache.mode === 'resident')
          await this.#returning.run(`${job.plan.project} ${cache.key}`, () =>
            this.#keepResident(job, cache, work, outcome),
          );
        else if (isStoredAfter(outcome, cache)) await this.#store(job, cache, work);
      } catch (err) {
        this.#dependencies.logger.warn({ err, job: job.id, cache: cache.key }, 'a cache of a job could not be stored');
        problems.push(`the cache ${cache.key} was not stored: ${errorMessage(err)}`);
      }
    }
    return problems.length === 0 ? null : problems.join('; ');
  }

  async #restore({ id, spec, plan }: JobWithCaches, cache: JobCache, work: string, signal: AbortSignal): Promise<void> {
    const { trees, names, resident } = this.#dependencies;
    const { key: name, fallback: fallbacks = [], path } = cache;
    expectInside(path);
    const isResident = cache.mode === 'resident';
    if (isResident)
      await withTimeout(
        this.#returning.run(`${plan.project} ${name}`, async () => undefined),
        RETURN_WAIT_MS,
      );
    const found = await names.find(plan.project, { name, fallbacks });
    if (found === null || signal.aborted) return;
    if (found.content !== 'tree') throw new Rejection('invalidTree', `${found.name} is not a folder`);
    const restored = `${work}.cache`;
    try {
      const isHere = isResident && found.name === name && (await resident.take({ ...found, spec }, restored));
      if (!isHere) await trees.materialise([{ root: parseName(found.digest), at: '' }], restored, signal, 'cache');
      await moveInto(work, path, restored);
      if (!isHere) this.#suspect.delete(found.digest);
    } catch (error) {
      if (!signal.aborted) this.#suspect.add(found.digest);
      throw error;
    } finally {
      await rm(restored, { recursive: true, force: true });
    }
    if (isResident && found.name === name) this.#origins.set(`${id} ${name}`, found.digest);
    names.recordUse(found);
  }

  async #keepResident(
    job: JobWithCaches,
    cache: JobCache,
    work: string,
    outcome: AttemptEnd['outcome'],
  ): Promise<void> {
    const { names, resident } = this.#dependencies;
    const { project } = job.plan;
    expectInside(cache.path);
    const folder = join(work, ...namesOfPath(cache.path).slice(0, 1));
    const originKey = `${job.id} ${cache.key}`;
    const origin = this.#origins.get(originKey);
    this.#origins.delete(originKey);
    const stats = await lstat(folder).catch(() => null);
    // After a lost attempt, its processes may still run, or the machine may have lost what they wrote.
    if (!stats?.isDirectory() || outcome === 'lost') return;
    // Other processes of `--job-user` could hold it open, and replace its folders by links while root prepares the next job.
    let mayStay = stats.uid === process.getuid?.() || (isolationOf(job.spec) ?? 'process') !== 'process';
    // What cannot be measured would escape the limits of the machine.
    const bytes = await diskUsage(folder, performance.now() + MEASURE_MS, 'fileSizes', () => (mayStay = false));
    if (bytes === 0) return;
    if (bytes > LIMITS.residentCacheBytes)
      throw new Rejection('tooLarge', `it has more than ${LIMITS.residentCacheBytes} bytes (residentCacheBytes)`);
    const find = () => names.find(project, { name: cache.key, fallbacks: [] });
    let stored = await find();
    const isOvertaken = stored?.digest !== origin;
    // It was removed or replaced while the job ran, perhaps because it is damaged.
    if (origin !== undefined && isOvertaken) return;
    // Another job has stored much more meanwhile, so the next one is better off with that.
    if (stored !== null && isOvertaken && bytes * STORED_GROWTH < stored.bytes && !this.#suspect.has(stored.digest))
      return;
    try {
      if (!isStoredAfter(outcome, cache) || !this.#isWorthStoring(bytes, stored)) return;
      await this.#store(job, cache, work);
      stored = await find();
    } finally {
      if (stored !== null && mayStay) await resident.keep({ ...stored, spec: job.spec }, bytes, folder);
    }
  }

  #isWorthStoring(bytes: number, stored: ContentName | null): boolean {
    if (stored === null || this.#suspect.has(stored.digest)) return true;
    // A folder that outgrows the limit starts again from the stored one, which must leave it room.
    if (bytes > LIMITS.residentCacheBytes / 2) return false;
    return bytes > stored.bytes * STORED_GROWTH || Date.now() - stored.changedAt > LIMITS.residentCacheTtlMs;
  }

  async #store({ id, plan }: JobWithCaches, cache: JobCache, work: string): Promise<void> {
    const { trees, names } = this.#dependencies;
    const { key: name, path, ttl = CACHE_TTL } = cache;
    expectInside(path);
    const segments = namesOfPath(path);
    const keepUntil = Date.now() + UNNAMED_MS;
    const places = { work, outputs: null, patterns: [segments.join('/')], keepUntil, acknowledge: 'durable' } as const;
    const { project } = plan;
    const current = () => names.find(project, { name, fallbacks: [] });
    const before = await current();
    const isWhole = before !== null && !this.#suspect.has(before.digest) && cache.mode !== 'write';
    const owner = { job: id, kind: 'cache' } as const;
    const kept = await trees.keep({ ...places, project, owner, ...(isWhole && { stored: parseName(before.digest) }) });
    const root = kept === null ? null : await this.#folderAt(parseName(kept.rootDigest), segments);
    // An empty folder would replace what earlier jobs have stored.
    if (kept === null || root === null || isEmptyBlob(root))
      throw new Rejection('notFound', `${path} is not a folder with files`);
    const [digest, ttlMs] = [formatName(root), parseDuration(ttl)];
    const known = await current();
    if (known?.digest === digest && known.ttlMs === ttlMs && cache.mode !== 'resident') names.recordUse(known);
    else await names.set({ project, name, digest, bytes: kept.bytes, ttlMs }, id);
    if (before !== null && !isWhole) this.#suspect.delete(before.digest);
  }

  /** Null when there is no folder at this path of the tree. */
  async #folderAt(root: BlobName, path: readonly string[]): Promise<BlobName | null> {
    let folder = root;
    for (const name of path) {
      const { directories } = decodeDirectory(await readDirectory(this.#dependencies.blobs, folder), folder.function);
      const next = directories.find((one) => one.name === name);
      if (next === undefined) return null;
      folder = next.digest;
    }
    return folder;
  }
}

/** An attempt that was stopped from outside may have left its caches half written. */
function isStoredAfter(outcome: AttemptEnd['outcome'], { mode, on = 'succeeded' }: JobCache): boolean {
  if (mode === 'read') return false;
  return on === 'finished' ? outcome === 'succeeded' || outcome === 'failed' : outcome === on;
}

/** The inputs may contain symbolic links, through which nothing may be written. @throws Rejection; a system error */
async function moveInto(work: string, path: string, folder: string): Promise<void> {
  const parents = [...namesOfPath(path)];
  const last = parents.pop() ?? '';
  let parent = work;
  for (const name of parents) {
    parent = join(parent, name);
    await mkdir(parent).catch(ignoreExisting);
    if (!(await lstat(parent)).isDirectory()) throw inTheWay(path);
  }
  // An empty folder is replaced.
  await rename(folder, join(parent, last)).catch((error: NodeJS.ErrnoException) => {
    throw ['ENOTEMPTY', 'EEXIST', 'ENOTDIR'].includes(error.code ?? '') ? inTheWay(path) : error;
  });
}

function ignoreExisting(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EEXIST') throw error;
}

function inTheWay(path: string): Rejection {
  return new Rejection('conflict', `the inputs of the job, or another cache, are at ${path}`);
}
