// These functions handle the location of a cache in the work folder of a job.
import type { Stats } from 'node:fs';
import { lstat, mkdir, realpath, rename, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Rejection } from '../../../../src/base/errors.ts';
import { namesOfPath } from '../../../../src/jobs/caches.ts';
import { dateAsCached, modificationTime } from '../../trees/inputs/file-kinds.ts';
import { findOutputs } from '../../trees/outputs/find-outputs.ts';
import type { CacheOfJob } from './stored-caches.ts';

export function cacheFolderOf({ work, cache }: CacheOfJob): string {
  return join(work, ...namesOfPath(cache.path));
}

/**
 * Returns the status of a cache's folder, or null if the job has left none or its path leads through a symbolic link.
 */
export async function statFolder({ work, cache }: CacheOfJob): Promise<Stats | null> {
  let path = work;
  let stats: Stats | null = null;
  for (const name of namesOfPath(cache.path)) {
    path = join(path, name);
    // A path that cannot be examined counts as missing.
    stats = await lstat(path).catch(() => null);
    if (stats?.isDirectory() !== true) return null;
  }
  return stats;
}

/**
 * Moves a folder to the cache's path in the work folder. The inputs may contain symbolic links, through which nothing
 * may be written.
 * @throws Rejection `conflict` if something is in the way; a system error
 */
export async function moveInto({ work, cache: { path } }: CacheOfJob, folder: string): Promise<void> {
  const parents = [...namesOfPath(path)];
  const last = parents.pop() ?? '';
  let parent = work;
  const onlyForCaches: string[] = [];
  for (const name of parents) {
    parent = join(parent, name);
    const isNew = await mkdir(parent).then(() => true, falseIfExisting);
    const stats = await lstat(parent);
    if (!stats.isDirectory()) throw inTheWay(path);
    if (isNew || stats.mtimeMs === modificationTime('cache') * 1000) onlyForCaches.push(parent);
  }
  // An empty folder is replaced.
  await rename(folder, join(parent, last)).catch((error: NodeJS.ErrnoException) => {
    throw ['ENOTEMPTY', 'EEXIST', 'ENOTDIR'].includes(error.code ?? '') ? inTheWay(path) : error;
  });
  for (const each of onlyForCaches) dateAsCached(each);
}

/**
 * Removes the folder at the cache's path, if there is one. Its parent keeps its time.
 * @throws a system error
 */
export async function vacate(used: CacheOfJob, removeFolder: (path: string) => Promise<void>): Promise<void> {
  if ((await statFolder(used)) === null) return;
  const folder = cacheFolderOf(used);
  const { atime, mtime } = await lstat(dirname(folder));
  // A removal in place could fail halfway.
  const replaced = `${used.work}.replaced`;
  await rename(folder, replaced);
  await utimes(dirname(folder), atime, mtime);
  await removeFolder(replaced);
}

/**
 * Whether any output of the job needs the folder of the cache.
 * @throws as `findOutputs`
 */
export async function hasOutputs({ job, work, cache }: CacheOfJob): Promise<boolean> {
  const root = await realpath(work);
  const prefix = join(root, ...namesOfPath(cache.path), '/');
  const places = { work: root, outputs: null, patterns: job.spec.outputs ?? [], isIsolated: true } as const;
  for await (const entry of findOutputs(places)) {
    // A link may lead into the cache or out of it, so both the path of an output and its source count.
    if (join(root, entry.path, '/').startsWith(prefix)) return true;
    if (entry.kind === 'file' && entry.source.startsWith(prefix)) return true;
  }
  return false;
}

function falseIfExisting(error: NodeJS.ErrnoException): false {
  if (error.code !== 'EEXIST') throw error;
  return false;
}

function inTheWay(path: string): Rejection {
  return new Rejection('conflict', `the inputs of the job, or another cache, are at ${path}`);
}
