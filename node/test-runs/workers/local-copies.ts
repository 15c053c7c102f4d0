import { hash, randomUUID } from 'node:crypto';
import {
  chmodSync,
  constants,
  copyFileSync,
  linkSync,
  lstatSync,
  mkdirSync,
  renameSync,
  type Stats,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { mkdir, readdir, rm, stat, symlink, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { errorCode } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { foldersFrom } from '../project/places.ts';
import { projectCache, trimProjectCache, UNUSED_MS } from '../project/project-cache.ts';
import { PROJECT } from '../project/project-files.ts';
import { listWorkFolder } from '../project/work-folder.ts';
import { nameSome } from '../results/describe-case.ts';
import { BASE, isCacheOfDependencies } from './job-layout.ts';
import { SHARED_NAMES } from './listing.ts';
import type { SiteRequest } from './site-request.ts';

const ENTRIES_PER_TURN = 256;

/** `path` is relative to the work folder. */
type LocalEntry = { readonly path: string } & (
  | { readonly kind: 'directory' }
  | { readonly kind: 'symlink'; readonly target: string }
  | { readonly kind: 'own' | 'shared'; readonly source: string; readonly stats: Stats }
);

/** Fills the work folders of this machine from a snapshot of the project, so that later edits do not reach the run. */
export class LocalCopies {
  readonly #snapshot: string;
  /** Their sources are in the snapshot or in the store. */
  readonly #entries: readonly LocalEntry[];

  /** One after another, so that the first worker can start early. */
  readonly #filling = new Semaphore(1);

  private constructor(snapshot: string, entries: readonly LocalEntry[]) {
    this.#snapshot = snapshot;
    this.#entries = entries;
  }

  static async snapshot(request: SiteRequest, temporary: string): Promise<LocalCopies> {
    const { files, workers, env, cleanup, signal, onEvent } = request;
    const snapshot = join(temporary, 'snapshot');
    const listed = await listWorkFolder(request, 'local', temporary);
    const folders = new Set(listed.map(({ kind, path }) => (kind === 'directory' ? path : dirname(path))));
    // `--setup` may install packages, which writes into their files.
    const shared = new Set(workers.setup === undefined ? folders.values().filter(isShared) : []);
    const entries = Array.from(folders, (path): LocalEntry => ({ kind: 'directory', path }));
    for (const entry of entries) place(entry, snapshot);
    const leftOut: string[] = [];
    let store: DependencyStore | undefined;
    for (const entry of listed) {
      try {
        if (entry.kind === 'symlink') {
          place(entry, snapshot);
          entries.push(entry);
        } else if (entry.kind === 'file') {
          const { path, source } = entry;
          const stats = lstatSync(source);
          if (shared.has(dirname(path)) && !isCacheOfDependencies(path)) {
            store ??= await DependencyStore.open(files.root, env, temporary);
            entries.push({ kind: 'shared', path, stats, source: store.add(source, stats) });
          } else {
            copyWithTime(source, join(snapshot, path), stats);
            entries.push({ kind: 'own', path, stats, source: join(snapshot, path) });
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
    return new LocalCopies(snapshot, entries);
  }

  fill(work: string, signal: AbortSignal): Promise<void> {
    return this.#filling.run(() => this.#fill(work, signal));
  }

  async #fill(work: string, signal: AbortSignal): Promise<void> {
    for (const [at, entry] of this.#entries.entries()) {
      place(entry, work);
      if (at % ENTRIES_PER_TURN === 0) await nextTurn(undefined, { signal });
    }
    await symlink(join(this.#snapshot, PROJECT), join(work, BASE));
  }
}

function place(entry: LocalEntry, folder: string): void {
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

/**
 * Read-only copies of the dependencies of one project, which the workers of this machine link to. A link to the user's
 * own file would let a test change it. Runs may use a store at the same time.
 */
export class DependencyStore {
  readonly #folder: string;
  readonly #used = new Set<string>();

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /** It stays in the user's cache for later runs if the workers' folder, `temporary`, is on the same file system. */
  static async open(root: string, env: NodeJS.ProcessEnv, temporary: string): Promise<DependencyStore> {
    const all = projectCache(env, 'test-dependencies');
    const own = join(all, hash('sha256', root).slice(0, 32));
    const cached = await useCache(all, own, temporary).catch(() => false);
    const folder = cached ? own : join(temporary, 'dependencies');
    await mkdir(folder, { recursive: true });
    return new DependencyStore(folder);
  }

  /** @returns the path of the copy */
  add(source: string, { dev, ino, size, mode, mtimeMs, ctimeMs }: Stats): string {
    const name = `${dev}-${ino}-${size}-${ctimeMs}`;
    const path = `${this.#folder}/${name}`;
    this.#used.add(name);
    // Root can write to a read-only file.
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.size === size && Math.abs(found.mtimeMs - mtimeMs) < 1 && (found.mode & 0o777) === (mode & 0o555))
      return path;
    const part = `${path}.${randomUUID()}`;
    copyWithTime(source, part, { mode: mode & 0o555, mtimeMs });
    renameSync(part, path);
    return path;
  }

  /** Removes the copies that no run uses. Linking changes the ctime, and a starting run may need one without links. */
  async trim(): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const stats = this.#used.has(name) ? null : await stat(join(this.#folder, name)).catch(() => null);
      if (stats?.nlink === 1 && Date.now() - stats.ctimeMs > UNUSED_MS)
        await rm(join(this.#folder, name), { force: true });
    }
  }
}

/** Compilers compare the times of files. */
function copyWithTime(source: string, target: string, { mode, mtimeMs }: Pick<Stats, 'mode' | 'mtimeMs'>): void {
  copyFileSync(source, target, constants.COPYFILE_FICLONE);
  chmodSync(target, mode & 0o777);
  utimesSync(target, mtimeMs / 1000, mtimeMs / 1000);
}

async function useCache(all: string, own: string, temporary: string): Promise<boolean> {
  await mkdir(all, { recursive: true, mode: 0o700 });
  if ((await stat(all)).dev !== (await stat(temporary)).dev) return false;
  await mkdir(own, { recursive: true });
  await utimes(own, new Date(), new Date());
  await trimProjectCache(all, LIMITS.testDependenciesTtlMs);
  return true;
}
