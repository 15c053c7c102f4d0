import { lstat, mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { type Identity, jobPrincipalId, SYSTEM } from '../../../src/access/auth.ts';
import { type BlobName, formatName, isEmptyBlob, parseName } from '../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../src/content/cas/directory.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { type JobCache, namesOfPath } from '../../../src/jobs/caches.ts';
import { expectInside } from '../../../src/jobs/files.ts';
import type { AttemptEnd, Job } from '../../../src/jobs/job.ts';
import { CACHE_SPACE, CACHE_TTL } from '../../../src/content/names/content-name.ts';
import { findName } from '../../../src/content/names/find-name.ts';
import { parseDuration } from '../../../src/base/units.ts';
import type { BlobStore } from '../../blobs/port/port.ts';
import type { JobTrees } from '../../blobs/port/trees-port.ts';
import { readDirectory } from '../../blobs/trees/read-directory.ts';
import type { Core } from '../../server/service/core.ts';
import { NameUses } from '../../server/service/name-uses.ts';
import { messageOf } from './file-failures.ts';

export interface JobCachesDependencies {
  readonly trees: Pick<JobTrees, 'materialise' | 'keep'>;
  readonly blobs: Pick<BlobStore, 'open'>;
  readonly core: Pick<Core, 'read' | 'propose'>;
  readonly logger: Logger;
}

type JobWithCaches = Pick<Job, 'id' | 'spec' | 'plan'>;

const CLUSTER: Identity = { principal: SYSTEM, scopes: [] };
/** How long the blobs of a cache are kept at least before it has its name. */
const UNNAMED_MS = 10 * 60_000;

/** The caches of the jobs of this machine. They never make a job fail: it runs without them, only for longer. */
export class JobCaches {
  readonly #dependencies: JobCachesDependencies;
  readonly #uses: NameUses;
  /** The digests of caches that could not be restored, and so may lack blobs. */
  readonly #suspect = new Set<string>();

  constructor(dependencies: JobCachesDependencies) {
    this.#dependencies = dependencies;
    this.#uses = new NameUses(dependencies.core, dependencies.logger);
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

  /** Stores the caches that a job wants stored after this outcome. @returns what a user should know, or null */
  async store(job: JobWithCaches, work: string, outcome: AttemptEnd['outcome']): Promise<string | null> {
    const problems: string[] = [];
    for (const cache of job.spec.caches ?? []) {
      if (!isStoredAfter(outcome, cache)) continue;
      try {
        await this.#store(job, cache, work);
      } catch (err) {
        this.#dependencies.logger.warn({ err, job: job.id, cache: cache.key }, 'a cache of a job could not be stored');
        problems.push(`the cache ${cache.key} was not stored: ${messageOf(err)}`);
      }
    }
    return problems.length === 0 ? null : problems.join('; ');
  }

  async #restore({ plan }: JobWithCaches, cache: JobCache, work: string, signal: AbortSignal): Promise<void> {
    const { trees, core } = this.#dependencies;
    const { key: name, fallback: fallbacks = [], path } = cache;
    expectInside(path);
    // The job was assigned after the jobs before it had stored their caches, so the state of this node has them.
    const find = { name, fallbacks };
    const found = await core.read('stale', ({ names }) => findName(names.in(CACHE_SPACE, plan.project), find));
    if (found === null) return;
    if (found.content !== 'tree') throw new Rejection('invalidTree', `${found.name} is no folder`);
    const restored = `${work}.cache`;
    try {
      await trees.materialise([{ root: parseName(found.digest), at: '' }], restored, signal, 'cache');
      await moveInto(work, path, restored);
      this.#suspect.delete(found.digest);
    } catch (error) {
      this.#suspect.add(found.digest);
      throw error;
    } finally {
      await rm(restored, { recursive: true, force: true });
    }
    this.#uses.record(CLUSTER, found);
  }

  async #store({ id, plan }: JobWithCaches, cache: JobCache, work: string): Promise<void> {
    const { trees, core } = this.#dependencies;
    const { key: name, path, ttl = CACHE_TTL } = cache;
    expectInside(path);
    const names = namesOfPath(path);
    const keepUntil = Date.now() + UNNAMED_MS;
    const places = { work, outputs: null, patterns: [names.join('/')], keepUntil, acknowledge: 'durable' } as const;
    const { project } = plan;
    const current = () => core.read('stale', (state) => state.names.in(CACHE_SPACE, project).get(name));
    const before = await current();
    const isWhole = before !== undefined && !this.#suspect.delete(before.digest) && cache.mode !== 'write';
    const kept = await trees.keep({ ...places, ...(isWhole && { stored: parseName(before.digest) }) });
    const root = kept === null ? null : await this.#folderAt(parseName(kept.rootDigest), names);
    // An empty folder would replace what earlier jobs have stored.
    if (kept === null || root === null || isEmptyBlob(root))
      throw new Rejection('notFound', `${path} is no folder with files`);
    const [digest, ttlMs] = [formatName(root), parseDuration(ttl)];
    const known = await current();
    if (known?.digest === digest && known.ttlMs === ttlMs) return this.#uses.record(CLUSTER, known);
    const content = { digest, content: 'tree', parts: [], bytes: kept.bytes, attributes: {}, ttlMs } as const;
    const set = [{ space: CACHE_SPACE, project, name, ...content }];
    const owner = jobPrincipalId(id);
    await core.propose(CLUSTER, { kind: 'changeNames', set, deleted: [], owner }, () => undefined);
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
