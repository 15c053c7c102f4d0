import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { assert, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Digest, DigestFunction } from '../../../src/content/cas/digest.ts';
import { invalidTreeError } from '../../../src/content/cas/directory.ts';
import { type BuiltTree, buildTree, type TreeEntry } from '../../../src/content/cas/tree.ts';
import { blobHash, digester } from '../bytes/blob-hash.ts';
import { BLOB_LIMITS } from '../bytes/limits.ts';
import type { ScannedEntry, ScannedFile } from './scan-folder.ts';

export interface FolderFile {
  readonly digest: Digest;
  /** The path on the disk. */
  readonly source: string;
  /** The bytes of a small file, if the `FileBuffer` keeps them; otherwise null. */
  readonly bytes: Uint8Array | null;
}

export interface HashedEntries {
  /** The files by hash, so that equal files share one entry. */
  readonly files: ReadonlyMap<string, FolderFile>;
  /** The total size of all files, including duplicates. */
  readonly bytes: number;
  readonly entries: readonly TreeEntry[];
}

export type FolderTree = BuiltTree & HashedEntries;

/** Digests that are remembered, so that their files need not be read. */
export interface KnownDigests {
  ofFile(file: ScannedFile): Digest | undefined;
  addFile(file: ScannedFile, digest: Digest): void;
}

export interface TreeOptions {
  /** The function that names all folders and files. Default: SHA-256. */
  readonly digestFunction?: DigestFunction;
  /** The id of the user who made the folder; null for the user of this process, who can read the same files. */
  readonly owner?: number | null;
  readonly fileBuffer?: FileBuffer;
  /** Throws if the open file is not the one at this path on the disk. */
  readonly expectAt?: (file: number, source: string) => void;
  readonly known?: KnownDigests | undefined;
  /** Called for each file when its digest is known. It may throw to end the work. */
  readonly onHashed?: () => void;
}

type KeptEntry = Exclude<ScannedEntry, { readonly kind: 'other' }>;
type Scanned = AsyncIterable<ScannedEntry> | readonly ScannedEntry[];

const KIB = 1024;
/** The number of large files that are read concurrently. */
const READS_AT_ONCE = 4;
const CHUNK_BYTES = KIB * KIB;
/**
 * Small files are read synchronously, so hashing yields to the event loop after this many bytes. Each file counts
 * `FILE_COST_BYTES` more than its size.
 */
const BYTES_PER_TURN = 2 * KIB * KIB;
const FILE_COST_BYTES = 32 * KIB;

/**
 * Hashes the scanned files and builds their tree.
 * @throws Rejection `invalidTree` for an entry that a tree cannot contain, for a file that changes while it is read and
 *   for a hard link to one that `owner` may not read, `tooLarge` beyond the limits of trees
 */
export async function treeOf(scanned: Scanned, options: TreeOptions = {}): Promise<FolderTree> {
  const hashed = await hashEntries(scanned, options);
  return { ...buildTree(hashed.entries, await digester(options.digestFunction ?? 'sha256')), ...hashed };
}

/**
 * Hashes the scanned files. The entries keep their order.
 * @throws as `treeOf`
 */
export async function hashEntries(scanned: Scanned, options: TreeOptions = {}): Promise<HashedEntries> {
  const {
    digestFunction: by = 'sha256',
    owner = null,
    fileBuffer = new KeptFiles(),
    expectAt,
    known,
    onHashed,
  } = options;
  const found = await collectEntries(scanned);
  const digestOf = await digester(by);
  const files = new Map<string, FolderFile>();
  /** The digests by the position of their entry. */
  const digests = Array.from<Digest | undefined>({ length: found.length });
  const checkOf =
    ({ path, source }: ScannedFile) =>
    (file: number): void => {
      expectAt?.(file, source);
      if (owner !== null) expectReadable(file, path, owner);
    };
  /** Records the digest of a file. `bytes` is the content of a small file that was just read, or null. */
  const add = (at: number, { source }: ScannedFile, digest: Digest, bytes: Uint8Array | null): void => {
    digests[at] = digest;
    if (!files.has(digest.hash))
      files.set(digest.hash, { digest, source, bytes: bytes && fileBuffer.keep(digest, bytes) });
    onHashed?.();
  };
  const addRead = (at: number, file: ScannedFile, digest: Digest, bytes: Uint8Array | null): void => {
    if (digest.size !== file.size) throw invalidTreeError(`${file.path} changed while it was read`);
    known?.addFile(file, digest);
    add(at, file, digest, bytes);
  };

  const large: { readonly at: number; readonly file: ScannedFile }[] = [];
  let work = 0;
  for (const [at, file] of found.entries()) {
    if (file.kind !== 'file') continue;
    const remembered = known?.ofFile(file);
    if (remembered !== undefined) add(at, file, remembered, null);
    else if (file.size > BLOB_LIMITS.shortBytes) large.push({ at, file });
    else {
      const bytes = readInto(fileBuffer.room(file.size + 1), file.source, checkOf(file));
      addRead(at, file, digestOf(bytes), bytes);
      if ((work += file.size + FILE_COST_BYTES) < BYTES_PER_TURN) continue;
      work = 0;
      await fileBuffer.pause();
    }
  }
  const buffers: Buffer[] = [];
  await forEachAtOnce(large, READS_AT_ONCE, async ({ at, file }) => {
    const buffer = buffers.pop() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES);
    addRead(at, file, await digestOfFile(file.source, by, buffer, checkOf(file)), null);
    buffers.push(buffer);
  });

  let bytes = 0;
  const entries = found.map((entry, at): TreeEntry => {
    if (entry.kind !== 'file') return entry;
    const { path, size, executable, mode } = entry;
    const digest = digests[at];
    assert(digest !== undefined, 'all files are hashed');
    bytes += size;
    return { kind: 'file', path, digest, executable, mode };
  });
  return { files, bytes, entries };
}

/**
 * Collects all entries before the first file is read: reading half a million files takes minutes, counting them
 * seconds.
 */
async function collectEntries(scanned: Scanned): Promise<readonly KeptEntry[]> {
  const all: KeptEntry[] = [];
  const collect = (entry: ScannedEntry): void => {
    if (entry.kind === 'other') {
      throw invalidTreeError(
        `${entry.path} is ${entry.what}: a tree can contain only files, folders and symbolic links`,
      );
    }
    if (all.length === LIMITS.treeEntries) throw tooMany();
    all.push(entry);
  };
  if (Symbol.asyncIterator in scanned) for await (const entry of scanned) collect(entry);
  else for (const entry of scanned) collect(entry);
  return all;
}

/**
 * The flags for opening an output. A process that the job left behind may have replaced the file with a link, which
 * must not be followed, or with a FIFO, which must not block.
 */
export const READ_ONLY = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/**
 * Checks that the user may read a file, because a user can link to a file without that permission. The open file is
 * checked, because its path may lead to another one by now.
 * @throws Rejection `invalidTree`
 */
function expectReadable(file: number, path: string, user: number): void {
  const { nlink, uid, mode } = fstatSync(file);
  if (nlink === 1 || uid === user || (mode & constants.S_IROTH) !== 0) return;
  throw invalidTreeError(`${path} is a hard link to a file of another user that is not world-readable`);
}

/**
 * Reads a small file synchronously. The result has more or fewer bytes than `size` if the file has changed.
 * @throws a system error
 */
export function readSmallFile(path: string, size: number): Uint8Array {
  return readInto(Buffer.allocUnsafe(size + 1), path, () => {});
}

/**
 * Reads a file into `room`, and returns the part that was filled.
 * @param room must be one byte larger than the file should be
 * @param check throws if the open file must not be read
 */
function readInto(room: Uint8Array, path: string, check: (file: number) => void): Uint8Array {
  const file = openSync(path, READ_ONLY);
  try {
    check(file);
    let length = 0;
    let read = 0;
    // A read that stops at the expected size, short of what was asked for, has reached the end.
    do {
      read = readSync(file, room, length, room.length - length, null);
      length += read;
    } while (read > 0 && length < room.length - 1);
    return room.subarray(0, length);
  } finally {
    closeSync(file);
  }
}

async function digestOfFile(
  path: string,
  by: DigestFunction,
  buffer: Buffer,
  check: (file: number) => void,
): Promise<Digest> {
  const state = await blobHash(by);
  await using file = await open(path, READ_ONLY);
  check(file.fd);
  for (let size = 0; ;) {
    const { bytesRead } = await file.read(buffer, 0, buffer.length, null);
    if (bytesRead === 0) return { function: by, hash: state.digest(), size };
    state.update(buffer.subarray(0, bytesRead));
    size += bytesRead;
  }
}

function tooMany(): Rejection {
  const { treeEntries: value } = LIMITS;
  return new Rejection('tooLarge', `the folder contains more than ${value} files, folders and links`, {
    limit: { name: 'treeEntries', value },
  });
}

/** Provides the memory into which small files are read: a buffer for each would cost as much as reading it. */
export interface FileBuffer {
  /** Returns memory for the next file. The file after it overwrites that memory, unless `keep` has kept it. */
  room(size: number): Uint8Array;
  /**
   * Offers the bytes of a file whose content is new.
   * @param bytes the start of the memory that `room` returned last
   * @returns the bytes, or null if they are not kept
   */
  keep(digest: Digest, bytes: Uint8Array): Uint8Array | null;
  /** Called after some files, to let other work run. */
  pause(): Promise<void>;
}

/** The maximum total size of the small files that are kept in memory for the puts that follow. */
const KEPT_BYTES = 4 * 1024 * 1024;
const BUFFER_BYTES_MAX = 1024 * 1024;

/**
 * Keeps small files in memory until they total `KEPT_BYTES`. The buffers start small and grow, because most jobs have
 * few outputs.
 */
class KeptFiles implements FileBuffer {
  #left = KEPT_BYTES;
  #free: Uint8Array = new Uint8Array();
  #nextBytes = 0;

  room(size: number): Uint8Array {
    if (this.#free.length < size) {
      this.#nextBytes = Math.max(size, Math.min(this.#nextBytes * 4, BUFFER_BYTES_MAX));
      this.#free = new Uint8Array(this.#nextBytes);
    }
    return this.#free.subarray(0, size);
  }

  keep(_digest: Digest, bytes: Uint8Array): Uint8Array | null {
    if (bytes.length > this.#left) return null;
    this.#left -= bytes.length;
    this.#free = this.#free.subarray(bytes.length);
    return bytes;
  }

  async pause(): Promise<void> {
    await nextTurn();
  }
}
