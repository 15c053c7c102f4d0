import { Rejection } from '../../base/errors.ts';
import { type BlobName, EMPTY_BLOB, formatName, isEmptyBlob, parseName, type WantedBlob } from './digest.ts';
import { decodeDirectory, type Directory, EMPTY_DIRECTORY } from './directory.ts';

/** A blob or tree that a record of the state refers to, such as the inputs of a job. */
export interface ContentRoot {
  /** `tree`: a folder with all below it. */
  readonly content: 'tree' | 'blob';
  /** For example `sha256:…`. */
  readonly digest: string;
}

/**
 * A blob that a walk has found. A file has a size if a folder declares it. A folder comes with its bytes, or with null
 * if it is missing.
 */
export type FoundContent =
  | { readonly kind: 'file'; readonly name: WantedBlob }
  | { readonly kind: 'folder'; readonly name: BlobName; readonly bytes: Uint8Array | null };

export interface ContentWalk {
  /** Returns the bytes of each folder in the same order, with null for a missing folder. An error ends the walk. */
  readonly read: (folders: readonly WantedBlob[]) => Promise<readonly (Uint8Array | null)[]>;
  /** The folders that were visited, as `sha256:…`. It is the only memory that grows with the content. */
  readonly visited: Pick<Set<string>, 'has'> & { add(name: string): unknown };
}

const FOLDERS_PER_READ = 128;

/** Yields all blobs of the roots except the empty one: each folder once, and a file each time that it is named. */
export async function* walkContent(
  roots: AsyncIterable<ContentRoot> | Iterable<ContentRoot>,
  { read, visited }: ContentWalk,
): AsyncGenerator<FoundContent, void> {
  const unread: WantedBlob[] = [];
  const enter = (folder: WantedBlob): void => {
    const key = formatName(folder);
    if (isEmptyBlob(folder) || visited.has(key)) return;
    visited.add(key);
    unread.push(folder);
  };
  async function* readNewest(): AsyncGenerator<FoundContent, void> {
    const folders = unread.splice(-FOLDERS_PER_READ);
    const all = await read(folders);
    for (const [at, name] of folders.entries()) {
      const bytes = all[at] ?? null;
      yield { kind: 'folder', name, bytes };
      const { files, directories } = decodeFolderOrEmpty(name, bytes);
      for (const { digest } of files) if (!isEmptyBlob(digest)) yield { kind: 'file', name: digest };
      for (const { digest } of directories) enter(digest);
    }
  }
  for await (const { content, digest } of roots) {
    const name = nameOfRoot(digest);
    if (content === 'tree') enter(name);
    else if (!isEmptyBlob(name)) yield { kind: 'file', name };
    while (unread.length >= FOLDERS_PER_READ) yield* readNewest();
  }
  while (unread.length > 0) yield* readNewest();
}

/**
 * Parses the digest of a root, and returns the empty blob for a malformed one. The log does not check digests, and a
 * malformed digest must not stop every backup.
 */
export function nameOfRoot(digest: string): BlobName {
  try {
    return parseName(digest);
  } catch (error) {
    if (error instanceof Rejection) return EMPTY_BLOB;
    throw error;
  }
}

/**
 * Returns the entries of a folder. A client may give any blob as the inputs of a job, so a blob that is missing or is
 * not a folder counts as empty.
 */
export function decodeFolderOrEmpty(folder: BlobName, bytes: Uint8Array | null): Directory {
  try {
    return bytes === null ? EMPTY_DIRECTORY : decodeDirectory(bytes, folder.function);
  } catch (error) {
    if (error instanceof Rejection) return EMPTY_DIRECTORY;
    throw error;
  }
}
