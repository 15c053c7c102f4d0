import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Digest, DigestFunction } from '../../../src/content/cas/digest.ts';
import { invalid } from '../../../src/content/cas/directory.ts';
import { type BuiltTree, buildTree, type TreeEntry } from '../../../src/content/cas/tree.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { blobHash, digester } from '../bytes/blob-hash.ts';
import type { ScannedEntry } from './scan-folder.ts';

export interface FolderFile {
  readonly digest: Digest;
  /** The path on the disk. */
  readonly source: string;
  /** The bytes of a small file, until `KEPT_BYTES` are held; otherwise null. */
  readonly bytes: Uint8Array | null;
}

export interface FolderTree extends BuiltTree {
  /** By hash; equal files share one entry. */
  readonly files: ReadonlyMap<string, FolderFile>;
  /** Total bytes of all files, with duplicates. */
  readonly bytes: number;
  readonly entries: readonly TreeEntry[];
}

export interface TreeOptions {
  /** Names all folders and files; SHA-256 by default. */
  readonly digestFunction?: DigestFunction;
  /** The id of the user who made the folder; null for the user of this process, who can read the same files. */
  readonly owner?: number | null;
  /** Throws if the open file is not the one at this path on the disk. */
  readonly expectAt?: (file: number, source: string) => void;
  /** Called for each file. It may return a digest that it remembers instead of calling `read`. */
  readonly lookUp?: (source: string, read: () => Promise<Digest>) => Promise<Digest>;
}

type KeptEntry = Exclude<ScannedEntry, { readonly kind: 'other' }>;

/** Files that are read concurrently. */
const READS_AT_ONCE = 8;
/** Yield to the event loop after this many files, since small files are read synchronously. */
const FILES_PER_TURN = 64;
const KIB = 1024;
/** Files up to this size are read and written synchronously, which takes some microseconds. */
export const SMALL_BYTES = 64 * KIB;
/** Bytes of small files that are held in memory for the puts that follow. */
const KEPT_BYTES = 4 * KIB * KIB;

/**
 * Hashes the scanned files and builds their tree.
 * @throws Rejection `invalidTree` for an entry that a tree cannot contain, for a file that changes while it is read and
 *   for a hard link to one that `owner` may not read, `tooLarge` beyond the limits of trees
 */
export async function treeOf(
  scanned: AsyncIterable<ScannedEntry>,
  { digestFunction: by = 'sha256', owner = null, expectAt, lookUp = (_, read) => read() }: TreeOptions = {},
): Promise<FolderTree> {
  const entries: TreeEntry[] = [];
  const files = new Map<string, FolderFile>();
  const digestOf = await digester(by);
  let bytes = 0;
  let kept = 0;
  let started = 0;
  const read = async (found: KeptEntry): Promise<TreeEntry> => {
    if (found.kind !== 'file') return found;
    if ((started += 1) % FILES_PER_TURN === 0) await nextTurn();
    const { path, source, size, executable, mode } = found;
    const check = (file: number): void => {
      expectAt?.(file, source);
      if (owner !== null) expectReadable(file, path, owner);
    };
    let small = null as Uint8Array | null;
    const digest = await lookUp(source, async () => {
      if (size > SMALL_BYTES) return digestOfFile(source, by, check);
      small = readSmall(source, size, check);
      return digestOf(small);
    });
    if (digest.size !== size) throw invalid(`${path} changed while it was read`);
    const isKept = small !== null && kept + size <= KEPT_BYTES;
    if (isKept) kept += size;
    files.set(digest.hash, { digest, source, bytes: isKept ? small : null });
    bytes += size;
    return { kind: 'file', path, digest, executable, mode };
  };
  const hashed = Readable.from(await collectEntries(scanned)).map(read, { concurrency: READS_AT_ONCE });
  for await (const entry of hashed as AsyncIterable<TreeEntry>) entries.push(entry);
  return { ...buildTree(entries, digestOf), files, bytes, entries };
}

/**
 * Collects all entries before the first file is read: reading half a million files takes minutes, counting them
 * seconds.
 */
async function collectEntries(scanned: AsyncIterable<ScannedEntry>): Promise<readonly KeptEntry[]> {
  const all: KeptEntry[] = [];
  for await (const entry of scanned) {
    if (entry.kind === 'other') {
      throw invalid(`${entry.path} is ${entry.what}: a tree can contain only files, folders and symbolic links`);
    }
    if (all.length === LIMITS.treeEntries) throw tooMany();
    all.push(entry);
  }
  return all;
}

/**
 * A process that the job left behind may have replaced the file with a link or a FIFO; the first must not be followed,
 * the second must not block.
 */
export const READ_ONLY = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/**
 * A user can link to a file without permission to read it. Checks the open file, because its path may lead to another
 * one by now.
 * @throws Rejection `invalidTree`
 */
function expectReadable(file: number, path: string, user: number): void {
  const { nlink, uid, mode } = fstatSync(file);
  if (nlink === 1 || uid === user || (mode & constants.S_IROTH) !== 0) return;
  throw invalid(`${path} is a hard link to a file of another user that is not world-readable`);
}

/** @param check throws if the open file must not be read @returns more or fewer bytes than `size` when it has changed */
function readSmall(path: string, size: number, check: (file: number) => void): Uint8Array {
  const file = openSync(path, READ_ONLY);
  try {
    check(file);
    const bytes = new Uint8Array(size + 1);
    let length = 0;
    for (;;) {
      const read = readSync(file, bytes, length, bytes.length - length, null);
      if (read === 0) break;
      length += read;
    }
    return bytes.subarray(0, length);
  } finally {
    closeSync(file);
  }
}

async function digestOfFile(path: string, by: DigestFunction, check: (file: number) => void): Promise<Digest> {
  const state = await blobHash(by);
  let size = 0;
  await using file = await open(path, READ_ONLY);
  check(file.fd);
  for await (const chunk of file.createReadStream({ highWaterMark: 256 * KIB }) as AsyncIterable<Buffer>) {
    state.update(chunk);
    size += chunk.length;
  }
  return { function: by, hash: state.digest(), size };
}

function tooMany(): Rejection {
  const { treeEntries: value } = LIMITS;
  return new Rejection('tooLarge', `the folder contains more than ${value} files, folders and links`, {
    limit: { name: 'treeEntries', value },
  });
}
