import { closeSync, fchmodSync, futimesSync, lutimesSync, openSync, writeSync } from 'node:fs';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Digest } from '../../../../src/content/cas/digest.ts';
import type { FileNode } from '../../../../src/content/cas/directory.ts';
import type { FileOwner, InputSharing } from '../../../blobs/index.ts';

/**
 * The mode of each kind of input file, and its suffix in the cache. A file that only its owner could read stays
 * private, because programs such as ssh refuse a key that other users can read.
 */
const KINDS = {
  plain: { mode: 0o444, suffix: '' },
  executable: { mode: 0o555, suffix: '.x' },
  private: { mode: 0o400, suffix: '.p' },
  privateExecutable: { mode: 0o500, suffix: '.px' },
} as const;
export type FileKind = keyof typeof KINDS;

export interface InputFile {
  readonly digest: Digest;
  readonly kind: FileKind;
}

/**
 * All cached files have this modification time, in seconds. A job that runs as root can change them despite their
 * read-only mode, and then the time differs. Copies have it, too, until they are dated: see `file-times.ts`.
 */
const INPUT_TIME = Date.UTC(2000, 0, 1) / 1000;
/**
 * The modification time of the files of a job's caches. It is older than that of the inputs, so that programs such as
 * `make` do not mistake a cached result for newer than its source.
 */
const CACHE_TIME = Date.UTC(1999, 0, 1) / 1000;
/** The space for which ext4 provides one inode by default. A smaller file counts as this large. */
const LEAST_COPY_BYTES = 16 * 1024;
const OWNER_MAY_WRITE = 0o200;
const OTHERS_MAY_READ = 0o004;

export function kindOf({ executable, mode }: Pick<FileNode, 'executable' | 'mode'>): FileKind {
  const isPrivate = mode !== null && (mode & OTHERS_MAY_READ) === 0;
  if (isPrivate) return executable ? 'privateExecutable' : 'private';
  return executable ? 'executable' : 'plain';
}

export function fileMode(kind: FileKind, sharing: InputSharing): number {
  return KINDS[kind].mode | (sharing === 'writable' || sharing === 'cache' ? OWNER_MAY_WRITE : 0);
}

/**
 * Returns a function that decides how one job gets each of its files. Two kinds of small files are copied although
 * links are wanted:
 * - A private file, which the job's user can read only as its owner. The runner would start a process for each.
 * - A file that equals an earlier one, because a write to either would change both, and `mv` would refuse them.
 * @param spareBytes the space for copies of the second kind. The job's files were expected to fit as links
 */
export function sharingChooser(wanted: InputSharing, spareBytes: number): (file: InputFile) => InputSharing {
  if (wanted !== 'shared') return () => wanted;
  const firstOfName = new Map<string, InputFile>();
  // A file is asked about again if it is not cached.
  const copies = new WeakSet<InputFile>();
  let leftBytes = spareBytes;
  return (file) => {
    if (file.digest.size > LIMITS.batchedBlobBytes) return 'shared';
    if ((KINDS[file.kind].mode & OTHERS_MAY_READ) === 0 || copies.has(file)) return 'own';
    if (firstOfName.getOrInsert(cacheFileName(file), file) === file) return 'shared';
    const bytes = Math.max(file.digest.size, LEAST_COPY_BYTES);
    if (bytes > leftBytes) return 'shared';
    leftBytes -= bytes;
    copies.add(file);
    return 'own';
  };
}

/** Returns the modification time that input files get, in seconds since the epoch. */
export function modificationTime(sharing: InputSharing): number {
  return sharing === 'cache' ? CACHE_TIME : INPUT_TIME;
}

/**
 * Gives a folder the time of cached files. A folder can be the result of a step too, as `node_modules` is.
 * @throws a system error
 */
export function dateAsCached(folder: string): void {
  lutimesSync(folder, CACHE_TIME, CACHE_TIME);
}

/** Returns the name of a file in the cache. Files with the same name can be hard links to each other. */
export function cacheFileName({ digest, kind }: InputFile): string {
  return digest.hash + KINDS[kind].suffix;
}

/** Returns all names that cached files with this content may have. */
export function cacheFileNames(digest: Digest): readonly string[] {
  return (Object.keys(KINDS) as FileKind[]).map((kind) => cacheFileName({ digest, kind }));
}

/**
 * Creates an input file. Fails if anything exists at the path, even a link.
 * @throws a system error
 */
export function createFile(path: string, bytes: Uint8Array, kind: FileKind, sharing: InputSharing): void {
  const file = openSync(path, 'wx', 0o600);
  try {
    for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at, bytes.length - at);
    fchmodSync(file, fileMode(kind, sharing));
    futimesSync(file, modificationTime(sharing), modificationTime(sharing));
  } finally {
    closeSync(file);
  }
}

/** Returns whether links can replace copies if space is short. A job of another user cannot change the shared files. */
export function mayShareInputs(sharing: InputSharing, owner: FileOwner | null): boolean {
  return sharing === 'own' && owner !== null;
}
