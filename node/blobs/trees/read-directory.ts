import { type BlobName, type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { invalidTreeError } from '../../../src/content/cas/directory.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { concat } from '../bytes/blob-bytes.ts';
import type { TreeBlobs } from '../api/job-trees.ts';

/** Maximum bytes of one folder of a tree: half a million names of usual length. */
export const DIRECTORY_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Returns the bytes of a folder.
 * @throws Rejection `notFound` with the name of the blob, `invalidTree`; Fault
 */
export async function readDirectory(
  blobs: { open(name: BlobName): ReturnType<TreeBlobs['open']> },
  name: BlobName,
): Promise<Uint8Array> {
  const { size, stream } = await blobs.open(name).catch(rethrowMissing(name));
  if (size > DIRECTORY_BYTES_MAX)
    throw invalidTreeError(`${formatName(name)} is too large for a folder: ${size} bytes`);
  return concat(stream);
}

/**
 * Returns the bytes of a small blob that a folder lists.
 * @throws as `readDirectory`
 */
export async function readListed(blobs: Pick<TreeBlobs, 'open'>, digest: Digest): Promise<Uint8Array> {
  return await concat(await openListed(blobs, digest));
}

/**
 * Opens a blob that a folder lists, and checks that it has the declared size.
 * @throws as `readDirectory`
 */
export async function openListed(blobs: Pick<TreeBlobs, 'open'>, digest: Digest): Promise<AsyncIterable<Uint8Array>> {
  const { size, stream } = await blobs.open(digest).catch(rethrowMissing(digest));
  expectSize(digest, size);
  return stream;
}

/**
 * Checks that a blob has the size that its folder declares.
 * @throws Rejection `invalidTree`
 */
export function expectSize(declared: Digest, size: number): void {
  if (size === declared.size) return;
  throw invalidTreeError(`${formatName(declared)} has ${size} bytes, not ${declared.size} as its folder declares`);
}

/** Returns an error handler that adds the name of the blob to a Rejection `notFound`, and rethrows all other errors. */
export function rethrowMissing(name: BlobName): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof Rejection) || error.code !== 'notFound') throw error;
    throw new Rejection('notFound', `the blob ${formatName(name)} does not exist in the cluster`);
  };
}
