import { linkSync, lstatSync, mkdirSync, type Stats, symlinkSync, utimesSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { errorCode } from '../../../../src/base/errors.ts';
import { foldersFrom } from '../project/copied-folders.ts';
import { readFolderTimes } from '../project/folder-times.ts';
import { copyWithTime, DependencyStore } from '../project/project-cache.ts';
import { PROJECT } from '../project/project-files.ts';
import { listWorkFolder } from '../project/work-folder.ts';
import { timeInCopy } from '../project/time-in-copy.ts';
import { nameSome } from '../results/describe-case.ts';
import { BASE_FOLDER, isCacheOfDependencies } from './job-layout.ts';
import { SHARED_NAMES } from './listing.ts';
import type { SiteRequest } from './site-request.ts';

const ENTRIES_PER_TURN = 256;

/** An entry of a work folder on this machine. Its `path` is relative to that folder. */
type LocalEntry = { readonly path: string } & (
  | { readonly kind: 'directory' }
  | { readonly kind: 'symlink'; readonly target: string }
  | { readonly kind: 'own' | 'shared'; readonly source: string; readonly stats: Pick<Stats, 'mode' | 'mtimeMs'> }
);

type FillWorkFolder = (work: string, signal: AbortSignal) => Promise<void>;

/**
 * Takes a snapshot of the project, and returns a function that fills a work folder of this machine from it. Later edits
 * therefore do not reach the run.
 */
export async function snapshotProject(request: SiteRequest, temporary: string): Promise<FillWorkFolder> {
  const { files, workers, env, cleanup, signal, onEvent } = request;
  const snapshot = join(temporary, 'snapshot');
  const listed = await listWorkFolder(request, temporary);
  const folderTimes = readFolderTimes(files);
  const folders = new Set(listed.map(({ kind, path }) => (kind === 'directory' ? path : dirname(path))));
  // `--setup` may install packages, which writes into their files, so with it workers share no files.
  const shared = new Set(workers.setup === undefined ? folders.values().filter(isShared) : []);
  const entries = Array.from(folders, (path): LocalEntry => ({ kind: 'directory', path }));
  for (const entry of entries) createEntry(entry, snapshot);
  const leftOut: string[] = [];
  let store: DependencyStore | undefined;
  for (const entry of listed) {
    try {
      if (entry.kind === 'symlink') {
        createEntry(entry, snapshot);
        entries.push(entry);
      } else if (entry.kind === 'file') {
        const { path, source } = entry;
        const stats = lstatSync(source);
        if (shared.has(dirname(path)) && !isCacheOfDependencies(path)) {
          store ??= await DependencyStore.open(files.root, env, temporary);
          entries.push({ kind: 'shared', path, stats, source: store.add(source, stats) });
        } else {
          const kept = { mode: stats.mode, mtimeMs: timeInCopy(path, stats.mtimeMs) };
          copyWithTime(source, join(snapshot, path), kept);
          entries.push({ kind: 'own', path, stats: kept, source: join(snapshot, path) });
        }
      }
    } catch (error) {
      if (!/^(?:EACCES|ENOENT)$/.test(errorCode(error) ?? '')) throw error;
      leftOut.push(entry.path.slice(PROJECT.length + 1));
    }
    if (entries.length % ENTRIES_PER_TURN === 0) await nextTurn(undefined, { signal });
  }
  cleanup.defer(() => store?.trim());
  if (leftOut.length > 0) onEvent({ kind: 'notice', text: `workers do not get ${nameSome(leftOut)} (not readable)` });
  // The folders are filled one after another, so that the first worker can start early.
  const filling = new Semaphore(1);
  return async (work, stop) => {
    await filling.run(() => fill(work, snapshot, entries, stop));
    for (const { path, mtimeMs } of folderTimes) utimesSync(join(work, PROJECT, path), mtimeMs / 1000, mtimeMs / 1000);
  };
}

/** Creates the entries in a work folder. Their sources are in the snapshot or in the store of dependencies. */
async function fill(work: string, snapshot: string, entries: LocalEntry[], signal: AbortSignal): Promise<void> {
  for (const [at, entry] of entries.entries()) {
    createEntry(entry, work);
    if (at % ENTRIES_PER_TURN === 0) await nextTurn(undefined, { signal });
  }
  await symlink(join(snapshot, PROJECT), join(work, BASE_FOLDER));
}

function createEntry(entry: LocalEntry, folder: string): void {
  const path = `${folder}/${entry.path}`;
  switch (entry.kind) {
    case 'directory':
      return void mkdirSync(path, { recursive: true });
    case 'symlink':
      return symlinkSync(entry.target, path);
    case 'own':
      return copyWithTime(entry.source, path, entry.stats);
    case 'shared':
      return linkSync(entry.source, path);
  }
}

function isShared(folder: string): boolean {
  const names = folder.split('/');
  return names.some((name) => SHARED_NAMES.includes(name)) && !foldersFrom(folder).some(isCacheOfDependencies);
}
