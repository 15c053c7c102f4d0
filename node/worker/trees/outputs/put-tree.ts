import { open } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { forEachAtOnce } from '../../../../src/async/for-each-at-once.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { BlobName, Digest } from '../../../../src/content/cas/digest.ts';
import { decodeDirectory, invalidTreeError } from '../../../../src/content/cas/directory.ts';
import type { KeepOptions, TreeBlob, TreeBlobs } from '../../../blobs/index.ts';
import { BLOB_LIMITS, digester, inBatches } from '../../../blobs/bytes/index.ts';
import { type FolderFile, type FolderTree, READ_ONLY, readSmallFile } from '../../../blobs/trees/index.ts';
import { descriptorPath } from './user-outputs.ts';

/** The number of concurrent puts of batches and of large files. */
const AT_ONCE = 4;

export interface PutTreeOptions extends KeepOptions {
  /** Returns whether the store may adopt the file at this path by a hard link, instead of copying it. */
  readonly mayLink: (source: string) => boolean;
  /** A tree whose blobs need not be stored again. */
  readonly stored: BlobName | undefined;
}

interface EncodedFolder {
  readonly digest: Digest;
  readonly bytes: Uint8Array;
}

/**
 * Stores the files and folders of a tree. The last batch has the root, and is stored after everything else. A tree that
 * fits into one batch takes one put.
 */
export async function putTree(
  blobs: TreeBlobs,
  { root, files, directories }: FolderTree,
  { mayLink, stored, ...options }: PutTreeOptions,
): Promise<void> {
  const known = stored === undefined ? new Set() : await hashesIn(blobs, stored);
  const isNew = ({ digest }: { readonly digest: Digest }): boolean => !known.has(digest.hash);
  const digestOf = await digester(root.function);
  const readAgain = ({ digest, source }: FolderFile): Uint8Array => {
    const bytes = readSmallFile(source, digest.size);
    // This also shows that another user has not put a different file in its place.
    if (digestOf(bytes).hash !== digest.hash) throw invalidTreeError('a file changed while it was read');
    return bytes;
  };
  const putBatch = async (batch: readonly (FolderFile | EncodedFolder)[]): Promise<void> => {
    if (batch.some(({ bytes }) => bytes === null)) await nextTurn();
    const held = batch.map((item): TreeBlob => {
      if (!('source' in item)) return { name: item.digest, bytes: item.bytes, kind: 'folder' };
      return { name: item.digest, bytes: item.bytes ?? readAgain(item), kind: 'file' };
    });
    await blobs.putMany(held, options);
  };
  const { small = [], large = [] } = Object.groupBy(files.values().filter(isNew), ({ digest }) =>
    digest.size <= BLOB_LIMITS.shortBytes ? 'small' : 'large',
  );
  const putLarge = ({ digest, source }: FolderFile): Promise<unknown> =>
    mayLink(source) ? blobs.putFile(digest, source, options) : putOpen(blobs, digest, source, options);
  const batches = [...inBatches([...small, ...directories.values().filter(isNew)], ({ digest }) => digest.size)];
  const last = batches.pop();
  const isOnePut = large.length === 0 && batches.length === 0;
  using _ = isOnePut ? null : blobs.protect?.([...files.values(), ...directories.values()].map(({ digest }) => digest));
  large.sort((a, b) => b.digest.size - a.digest.size);
  await forEachAtOnce([...large, ...batches], AT_ONCE, (next) =>
    Array.isArray(next) ? putBatch(next) : putLarge(next),
  );
  if (last !== undefined) await putBatch(last);
}

/**
 * Stores a file through the path of its open descriptor, so that it is copied and not linked. Another user may replace
 * or change the file meanwhile, and the digest shows whether the copy is what was read before.
 */
async function putOpen(blobs: TreeBlobs, digest: Digest, source: string, options: KeepOptions): Promise<void> {
  await using file = await open(source, READ_ONLY);
  await blobs.putFile(digest, descriptorPath(file.fd), options);
}

/** Returns the hashes of a tree's files and folders, or an empty set if the tree cannot be read. */
async function hashesIn(blobs: TreeBlobs, root: BlobName): Promise<ReadonlySet<string>> {
  const hashes = new Set<string>();
  const folders = new Map([[root.hash, root]]);
  try {
    // The loop also visits the folders that it adds, each once.
    for (const folder of folders.values()) {
      const { files, directories } = decodeDirectory(await blobs.readFolder(folder), root.function);
      for (const { digest } of files) hashes.add(digest.hash);
      for (const { digest } of directories) folders.set(digest.hash, digest);
    }
  } catch (error) {
    if (error instanceof Rejection || error instanceof Fault) return new Set();
    throw error;
  }
  return hashes.union(folders);
}
