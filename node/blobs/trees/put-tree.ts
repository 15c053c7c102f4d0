import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import type { BlobName, Digest } from '../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../src/content/cas/directory.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { KeepOptions, TreeBlobs } from '../api/job-trees.ts';
import { type FolderFile, type FolderTree, READ_ONLY, SMALL_BYTES } from './tree-of-folder.ts';
import { pathOf } from './user-outputs.ts';

/** Concurrent puts. Small ones share their syncs, on this node and on the members that get copies. */
const AT_ONCE = { small: 64, large: 4 };

export interface PutTreeOptions extends KeepOptions {
  /** Whose files they are. */
  readonly user: 'own' | 'ofAnother';
  /** A tree whose blobs need not be stored again. */
  readonly stored: BlobName | undefined;
}

interface EncodedFolder {
  readonly digest: Digest;
  readonly bytes: Uint8Array;
}

/** Folders are stored after their contents, so that a folder that exists is complete. */
export async function putTree(
  blobs: TreeBlobs,
  { files, directories }: FolderTree,
  { user, stored, ...options }: PutTreeOptions,
): Promise<void> {
  const known = stored === undefined ? new Set() : await hashesIn(blobs, stored);
  const atOnce = { ...AT_ONCE, small: blobs.smallAtOnce ?? AT_ONCE.small };
  const isNew = ({ digest }: { readonly digest: Digest }): boolean => !known.has(digest.hash);
  const putFile = async ({ digest, source, bytes }: FolderFile): Promise<void> => {
    if (bytes !== null) await blobs.put(digest, bytes, options);
    else if (user === 'own') await blobs.putFile(digest, source, options);
    else await putOpen(blobs, digest, source, options);
  };
  for (const [size, some] of Map.groupBy(files.values().filter(isNew), ({ digest }) =>
    digest.size <= SMALL_BYTES ? 'small' : 'large',
  )) {
    await Readable.from(some).forEach(putFile, { concurrency: atOnce[size] });
  }
  const putFolder = async ({ digest, bytes }: EncodedFolder): Promise<void> =>
    void (await blobs.putFolder(digest, bytes, options));
  const folders = directories.values().filter(isNew);
  // Without durability the order on the disk is undefined anyway.
  for (const level of options.acknowledge === 'durable' ? byHeight(folders) : [folders]) {
    await Readable.from(level).forEach(putFolder, { concurrency: atOnce.small });
  }
}

/**
 * Another user may replace or change the file meanwhile. By the path of an open file it is copied and not linked, and
 * the digest shows whether the copy is what was read before.
 */
async function putOpen(blobs: TreeBlobs, digest: Digest, source: string, options: KeepOptions): Promise<void> {
  await using file = await open(source, READ_ONLY);
  await blobs.putFile(digest, pathOf(file.fd), options);
}

/** No folder contains one of its own level or of a later one. @param folders each after those in it */
function byHeight(folders: Iterable<EncodedFolder>): Iterable<Iterable<EncodedFolder>> {
  const heights = new Map<string, number>();
  return Map.groupBy(folders, ({ digest, bytes }) => {
    const { directories } = decodeDirectory(bytes, digest.function);
    const below = directories.reduce((most, inner) => Math.max(most, heights.get(inner.digest.hash) ?? 0), 0);
    return heights.getOrInsert(digest.hash, below + 1);
  }).values();
}

/** Of its files and folders; none if it cannot be read. */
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
