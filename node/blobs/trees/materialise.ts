import { mkdirSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { BlobName, Digest } from '../../../src/content/cas/digest.ts';
import { invalid } from '../../../src/content/cas/directory.ts';
import { expectWithin, measureTree, type TreeEntry, TreeFolders, walkTree } from '../../../src/content/cas/tree.ts';
import type { FileKind, InputFile } from './input-files.ts';
import type { TreePart } from '../api/job-trees.ts';

type FileEntry = Extract<TreeEntry, { readonly kind: 'file' }>;

/** The source of a tree's folders and files. The errors of all methods end the whole operation. */
export interface TreeSource {
  /** As in `TreeBlobs`. */
  readonly smallAtOnce?: number | undefined;
  /** The verified bytes of a folder. */
  read(name: BlobName): Promise<Uint8Array>;
  /**
   * @param most the total size of the files, in which equal ones count several times
   * @throws Fault `diskFull` if they do not fit on the disk
   */
  expectRoom(most: number, files: AsyncIterable<InputFile>): Promise<void>;
  /** Like `place`, but synchronous; false when that is not possible. */
  placeKnown(digest: Digest, kind: FileKind, path: string): boolean;
  /** Creates a read-only file with these bytes at a path that does not exist yet. */
  place(digest: Digest, kind: FileKind, path: string): Promise<void>;
}

/** Files that are placed concurrently. */
const PLACED_AT_ONCE = 16;
/** Yield to the event loop after this many entries. */
const ENTRIES_PER_TURN = 128;

/**
 * Creates trees in an empty folder. Symbolic links are created last, so that nothing is written through one.
 * @throws Rejection `invalidTree`, also when two trees contain the same path, `tooLarge`; the errors of the source; a
 *   system error. After an error, entries that were already created stay, and only files in progress are still added
 */
export async function materialise(
  parts: readonly TreePart[],
  folder: string,
  source: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  const folders = new TreeFolders((name) => source.read(name));
  let [entries, bytes] = [0, 0];
  for (const { root } of parts) {
    const size = await measureTree(root, folders);
    expectWithin('treeEntries', (entries += size.entries));
    bytes += size.bytes;
  }
  await source.expectRoom(bytes, filesOf(parts, folders));
  const links: Extract<TreeEntry, { readonly kind: 'symlink' }>[] = [];
  let hasFailed = false;
  /** Creates entries that need no waiting and yields the files that do. */
  async function* slowFiles(): AsyncGenerator<FileEntry, void> {
    let made = 0;
    for (const { root, at } of parts) {
      signal.throwIfAborted();
      if (hasFailed) return;
      if (at !== '') makeFolder(folder, at);
      if ((made += 1) % ENTRIES_PER_TURN === 0) await nextTurn();
      for await (const entry of walkTree(root, folders)) {
        const path = join(at, entry.path);
        if ((made += 1) % ENTRIES_PER_TURN === 0) await nextTurn();
        signal.throwIfAborted();
        if (hasFailed) return;
        if (entry.kind === 'directory') makeFolder(folder, path);
        else if (entry.kind === 'symlink') links.push({ ...entry, path });
        else if (!placeNow(entry, path)) yield { ...entry, path };
      }
    }
  }
  const placeNow = (entry: FileEntry, path: string): boolean => {
    try {
      return source.placeKnown(entry.digest, kindOf(entry), join(folder, path));
    } catch (error) {
      return taken(path)(error);
    }
  };
  const place = async (entry: FileEntry): Promise<void> => {
    const { path } = entry;
    signal.throwIfAborted();
    if (hasFailed) return;
    try {
      await source.place(entry.digest, kindOf(entry), join(folder, path));
    } catch (error) {
      hasFailed = true;
      taken(path)(error);
    }
  };
  // The room on the disk is checked for one file at a time, so only few large ones may be in progress.
  const large = new Semaphore(PLACED_AT_ONCE);
  const placeInTurn = (entry: FileEntry): Promise<void> =>
    entry.digest.size <= LIMITS.batchedBlobBytes ? place(entry) : large.run(() => place(entry));
  await Readable.from(slowFiles()).forEach(placeInTurn, { concurrency: source.smallAtOnce ?? PLACED_AT_ONCE, signal });
  for (const { path, target } of links) await symlink(target, join(folder, path)).catch(taken(path));
}

async function* filesOf(parts: readonly TreePart[], folders: TreeFolders): AsyncGenerator<InputFile, void> {
  for (const { root } of parts) {
    for await (const entry of walkTree(root, folders)) {
      if (entry.kind === 'file') yield { digest: entry.digest, kind: kindOf(entry) };
    }
  }
}

function makeFolder(folder: string, path: string): void {
  const place = join(folder, path);
  try {
    mkdirSync(place);
  } catch {
    makeMissing(place, path);
  }
}

/** Another tree may have created the folder already, or its parent folders may be missing. */
function makeMissing(place: string, path: string): void {
  try {
    mkdirSync(place, { recursive: true });
  } catch (error) {
    taken(path)(error);
  }
}

function kindOf({ executable, mode }: FileEntry): FileKind {
  const isPrivate = mode !== null && (mode & 0o004) === 0;
  if (isPrivate) return executable ? 'privateExecutable' : 'private';
  return executable ? 'executable' : 'plain';
}

function taken(path: string): (error: unknown) => never {
  return (error) => {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' || code === 'ENOTDIR') throw invalid(`${path} exists twice among the inputs`);
    throw error;
  };
}
