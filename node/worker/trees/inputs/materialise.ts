import { mkdirSync, symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { BlobName, Digest } from '../../../../src/content/cas/digest.ts';
import { invalidTreeError } from '../../../../src/content/cas/directory.ts';
import {
  expectWithinTreeLimit,
  measureTree,
  type TreeEntry,
  TreeFolders,
  walkTree,
} from '../../../../src/content/cas/tree.ts';
import type { TreePart } from '../../../blobs/index.ts';
import { BlobBatch, inBatches } from '../../../blobs/bytes/index.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { dateAsCached, type InputFile, kindOf } from './file-kinds.ts';
import { folderDater } from './folder-times.ts';
import type { PlacedFile } from './input-files.ts';

export interface FolderSource {
  /** Returns the verified bytes of a folder. */
  read(name: BlobName): Promise<Uint8Array>;
  /** Announces a batch of small folders that are read next. */
  prefetch(folders: readonly Digest[]): Promise<void>;
}

/** The source of a tree's folders and files. The errors of all methods end the whole operation. */
export interface TreeSource extends FolderSource {
  /**
   * Checks that the files fit on the disk.
   * @param most the total size of the files, in which equal ones count several times
   * @throws Fault `diskFull` if they do not fit on the disk
   */
  expectRoom(most: number, files: AsyncIterable<InputFile> | Iterable<InputFile>): Promise<void>;
  /** This method and the next two place files as those of `InputFiles` do. */
  placeKnown(file: PlacedFile): boolean;
  placeSmall(files: readonly PlacedFile[], signal: AbortSignal): Promise<void>;
  placeLarge(file: PlacedFile, signal: AbortSignal): Promise<void>;
}

/** The room on the disk is checked for one large file at a time, so only a few may be in progress. */
const LARGE_AT_ONCE = 16;
/** While one batch of small files is written, the next ones are on their way. */
const BATCHES_AT_ONCE = 8;
/** The capacity of the cache of decoded folders while the inputs of one job are read. */
export const DECODED_FOLDERS = 100_000;

/**
 * Creates trees in an empty folder. Symbolic links are created last, so that nothing is written through one.
 * @param times `ordered` dates the folders in the order of their paths, `cached` as those of a cache, and `any` leaves
 *   them the times of the writes
 * @throws Rejection `invalidTree`, also when two trees contain the same path, `tooLarge`; the errors of the source; a
 *   system error. After an error, entries that were already created stay, and only copies in progress are still added
 */
export async function materialise(
  parts: readonly TreePart[],
  folder: string,
  source: TreeSource,
  signal: AbortSignal,
  times: 'ordered' | 'cached' | 'any' = 'any',
): Promise<void> {
  const folders = new TreeFolders((name) => source.read(name), DECODED_FOLDERS);
  await readLevels(parts, { decoded: folders, source }, signal);
  let entries = 0;
  let bytes = 0;
  for (const { root } of parts) {
    const size = await measureTree(root, folders);
    expectWithinTreeLimit('treeEntries', (entries += size.entries));
    bytes += size.bytes;
  }
  await source.expectRoom(bytes, listFiles(parts, folders));
  try {
    await createEntries(entriesOf(parts, folder, folders), source, signal);
  } catch (error) {
    const { code, path = folder, dest = path } = error as NodeJS.ErrnoException & { readonly dest?: string };
    const isTaken = (code === 'EEXIST' || code === 'ENOTDIR') && dest.startsWith(join(folder, '/'));
    throw isTaken ? invalidTreeError(`${relative(folder, dest)} exists twice among the inputs`) : error;
  }
  if (times === 'any') return;
  if (times === 'cached') dateAsCached(folder);
  const date = times === 'cached' ? dateAsCached : folderDater();
  let seen = 0;
  for await (const { kind, path } of entriesOf(parts, folder, folders)) {
    if (kind === 'directory') date(path);
    if ((seen += 1) % FILES_PER_TURN === 0) await nextTurn();
  }
}

interface LevelReading {
  readonly decoded: TreeFolders;
  readonly source: FolderSource;
  /** Selects folders that are skipped with everything below them. Default: none. */
  readonly skips?: (folder: Digest) => boolean;
}

/**
 * Reads the folders of trees level by level, in batches. Reading them in the order of a walk would take one round trip
 * for each folder that is on another machine. A benchmark on one machine lacks that latency.
 */
export async function readLevels(
  parts: readonly TreePart[],
  { decoded, source, skips }: LevelReading,
  signal: AbortSignal,
): Promise<void> {
  const seen = new Set<string>();
  let next: Digest[] = [];
  let entries = 0;
  const visit = async (folder: BlobName): Promise<void> => {
    const { files, symlinks, directories } = await decoded.get(folder);
    expectWithinTreeLimit('treeEntries', (entries += files.length + symlinks.length + directories.length));
    for (const { digest } of directories) {
      if (digest.size > LIMITS.batchedBlobBytes || seen.has(digest.hash) || skips?.(digest)) continue;
      seen.add(digest.hash);
      next.push(digest);
    }
  };
  for (let from = 0; from < parts.length; from += LARGE_AT_ONCE) {
    await Promise.all(parts.slice(from, from + LARGE_AT_ONCE).map(({ root }) => visit(root)));
  }
  for (let depth = 1; next.length > 0; depth += 1) {
    expectWithinTreeLimit('treeDepth', depth);
    const level = next;
    next = [];
    for (const batch of inBatches(level, ({ size }) => size)) {
      signal.throwIfAborted();
      await source.prefetch(batch);
      for (const folder of batch) await visit(folder);
    }
  }
}

/** Yields the entries of the trees with their whole paths, each folder before its contents. */
async function* entriesOf(
  parts: readonly TreePart[],
  folder: string,
  folders: TreeFolders,
): AsyncGenerator<TreeEntry, void> {
  for (const { root, at } of parts) {
    const top = join(folder, at, '/');
    if (at !== '') yield { kind: 'directory', path: top.slice(0, -1) };
    for await (const entry of walkTree(root, folders)) yield { ...entry, path: top + entry.path };
  }
}

/**
 * Creates entries with whole paths, symbolic links last.
 * @throws as `materialise`
 */
export async function createEntries(
  entries: AsyncIterable<TreeEntry> | Iterable<TreeEntry>,
  source: TreeSource,
  aborted: AbortSignal,
): Promise<void> {
  using tasks = new TaskWindow({ small: BATCHES_AT_ONCE, large: LARGE_AT_ONCE }, aborted);
  const { signal } = tasks;
  const placeSmall = (files: readonly PlacedFile[]) => tasks.start('small', () => source.placeSmall(files, signal));
  const batch = new BlobBatch<PlacedFile>();
  const links: { readonly target: string; readonly path: string }[] = [];
  let made = 0;
  for await (const entry of entries) {
    const { path } = entry;
    if ((made += 1) % FILES_PER_TURN === 0) await nextTurn();
    signal.throwIfAborted();
    if (entry.kind === 'directory') makeFolder(path);
    if (entry.kind === 'symlink') links.push(entry);
    if (entry.kind !== 'file') continue;
    const file = { digest: entry.digest, kind: kindOf(entry), path };
    if (source.placeKnown(file)) continue;
    if (file.digest.size > LIMITS.batchedBlobBytes) await tasks.start('large', () => source.placeLarge(file, signal));
    else {
      const full = batch.add(file, file.digest.size);
      if (full !== null) await placeSmall(full);
    }
  }
  if (batch.items.length > 0) await placeSmall(batch.items);
  await tasks.finish();
  for (const { target, path } of links) {
    if ((made += 1) % FILES_PER_TURN === 0) await nextTurn();
    symlinkSync(target, path);
  }
}

async function* listFiles(parts: readonly TreePart[], folders: TreeFolders): AsyncGenerator<InputFile, void> {
  for (const { root } of parts) {
    for await (const entry of walkTree(root, folders)) {
      if (entry.kind === 'file') yield { digest: entry.digest, kind: kindOf(entry) };
    }
  }
}

function makeFolder(path: string): void {
  try {
    mkdirSync(path);
  } catch {
    // Another tree may have created the folder already, or its parent folders may be missing.
    mkdirSync(path, { recursive: true });
  }
}

/**
 * Runs the tasks of one caller concurrently, up to a limit for each kind. The first failure aborts `signal`, and so
 * does disposal while tasks are running. The remaining tasks are not awaited then.
 */
export class TaskWindow<Kind extends string> {
  readonly #free: Record<Kind, number>;
  readonly #failed = new AbortController();
  readonly #outer: AbortSignal;
  #running = 0;
  readonly #changed = new ConditionVariable();

  constructor(limits: Readonly<Record<Kind, number>>, outer: AbortSignal) {
    this.#free = { ...limits };
    this.#outer = outer;
    if (outer.aborted) this.#failed.abort(outer.reason);
    outer.addEventListener('abort', this.#onAbort);
  }

  get signal(): AbortSignal {
    return this.#failed.signal;
  }

  /**
   * Resolves when the task has started.
   * @throws the first failure
   */
  async start(kind: Kind, task: () => Promise<void>): Promise<void> {
    while (this.#free[kind] === 0) await this.#waitForChange();
    this.signal.throwIfAborted();
    this.#free[kind] -= 1;
    this.#running += 1;
    void this.#run(kind, task);
  }

  /**
   * Waits for all tasks.
   * @throws the first failure
   */
  async finish(): Promise<void> {
    while (this.#running > 0) await this.#waitForChange();
    this.signal.throwIfAborted();
  }

  [Symbol.dispose](): void {
    this.#outer.removeEventListener('abort', this.#onAbort);
    if (this.#running > 0) this.#failed.abort();
  }

  async #run(kind: Kind, task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      this.#failed.abort(error);
    }
    this.#free[kind] += 1;
    this.#running -= 1;
    this.#changed.notify();
  }

  async #waitForChange(): Promise<void> {
    this.signal.throwIfAborted();
    await this.#changed.next();
  }

  readonly #onAbort = (): void => {
    this.#failed.abort(this.#outer.reason);
    this.#changed.notify();
  };
}
