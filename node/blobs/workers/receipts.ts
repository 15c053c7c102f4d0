import { createHmac, timingSafeEqual } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Rejection } from '../../../src/base/errors.ts';
import { type BlobName, type Digest, formatDigest, formatName } from '../../../src/content/cas/digest.ts';
import { measureTree, TreeFolders } from '../../../src/content/cas/tree.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import type { BufferedBlob, Stored } from '../api/blob-store.ts';
import type { TreeBlobs } from '../api/job-trees.ts';
import type { CheckedTree, ClaimedTree, Receipt, BytesOrStream, WorkerPutOptions } from '../api/worker-blobs.ts';
import { wrongHash } from '../bytes/blob-bytes.ts';
import { areIntact } from '../bytes/blob-hash.ts';
import type { ClusterStore } from '../cluster/cluster-store.ts';
import {
  WORKER_BATCH_LIMITS,
  combineReceipts,
  NO_RECEIPT,
  readDigestHeader,
  tooLargeForNode,
} from './transfer-format.ts';

// A worker gets a receipt for each blob that it has stored, and a tree is accepted only with the receipts of all its
// blobs. An accepted tree is therefore complete, and names nothing of which the worker knows only the hash.

/**
 * The number of bytes that each blob counts in addition to its size, so that the number of tiny blobs is limited too.
 */
const BLOB_COST_BYTES = 128;
const MACS_PER_TURN = 1024;

/** Stores a worker's blobs, and returns their receipt: see `WorkerBlobs.putForWorker`. */
export async function putForWorker(
  source: BytesOrStream,
  blobs: Pick<ClusterStore, 'put' | 'putMany'>,
  { key, maxBytes, root, ...options }: WorkerPutOptions,
): Promise<Receipt> {
  let receipt = NO_RECEIPT;
  let addedBytes = 0;
  let announced = 0;
  let count = 0;
  const confirm = (digest: Digest, stored: Stored | undefined): void => {
    receipt = combineReceipts(receipt, receiptFor(key, formatDigest(digest)));
    if (stored?.existed !== true) addedBytes += digest.size + BLOB_COST_BYTES;
  };
  const reader = new ByteReader(source instanceof Uint8Array ? singleChunk(source) : source);
  const small: { name: Digest; bytes: Uint8Array }[] = [];
  for (let next = await readDigestHeader(reader); next !== null; next = await readDigestHeader(reader)) {
    const digest = next;
    announced += digest.size;
    if (announced > maxBytes) throw tooLargeForNode();
    if ((count += 1) > WORKER_BATCH_LIMITS.blobs || (count > 1 && announced > WORKER_BATCH_LIMITS.bytes)) {
      throw new Rejection(
        'tooLarge',
        `a batch may have at most ${WORKER_BATCH_LIMITS.blobs} blobs and ${WORKER_BATCH_LIMITS.bytes} bytes`,
      );
    }
    if (digest.size > WORKER_BATCH_LIMITS.bytes) {
      // A blob of this size is the only one of its request.
      confirm(digest, await blobs.put(digest, nextBytes(reader, digest.size), { ...options, size: digest.size }));
      break;
    }
    const bytes = (await reader.readExactly(digest.size)) ?? cutShort();
    small.push({ name: digest, bytes });
  }
  const wrong = small[(await areIntact(small)).indexOf(false)];
  if (wrong !== undefined) throw wrongHash(wrong.name);
  const stored = await blobs.putMany(small, options);
  for (const [at, { name }] of small.entries()) confirm(name, stored[at]);
  const tree = root === undefined ? null : await checkBatch(small, { root, receipt, key, stored: null, path: [] });
  return { receipt, addedBytes, tree };
}

/** Checks a tree whose folders are all in this batch. Returns null unless the blobs are exactly that tree. */
async function checkBatch(blobs: readonly BufferedBlob[], tree: ClaimedTree): Promise<CheckedTree | null> {
  const contents = new Map(blobs.map(({ name, bytes }) => [formatName(name), bytes]));
  const readFolder = async (name: BlobName): Promise<Uint8Array> => {
    const bytes = contents.get(formatName(name));
    if (bytes === undefined) throw new Rejection('notFound', `the batch lacks the folder ${formatName(name)}`);
    return bytes;
  };
  try {
    return await checkTree({ readFolder }, tree);
  } catch (error) {
    if (error instanceof Rejection) return null;
    throw error;
  }
}

/** Verifies that the receipts cover a tree, and measures one of its folders: see `WorkerBlobs.checkTree`. */
export async function checkTree(
  blobs: Pick<TreeBlobs, 'readFolder'>,
  { root, stored, receipt, key, path }: ClaimedTree,
): Promise<CheckedTree | null> {
  const folders = new TreeFolders((name) => blobs.readFolder(name));
  const digestsIn = async (tree: BlobName): Promise<ReadonlySet<string>> => {
    await measureTree(tree, folders);
    const top = { ...tree, size: (await blobs.readFolder(tree)).length };
    const all = new Set<string>();
    const left = new Map([[top.hash, top]]);
    for (const folder of left.values()) {
      const { files, directories } = await folders.get(folder);
      for (const { digest } of [{ digest: folder }, ...files]) all.add(formatDigest(digest));
      for (const { digest } of directories) left.set(digest.hash, digest);
    }
    return all;
  };
  const known = stored === null ? new Set<string>() : await digestsIn(stored);
  let expected = NO_RECEIPT;
  let count = 0;
  for (const digest of (await digestsIn(root)).difference(known)) {
    expected = combineReceipts(expected, receiptFor(key, digest));
    if ((count += 1) % MACS_PER_TURN === 0) await nextTurn();
  }
  if (!timingSafeEqual(Buffer.from(expected), Buffer.from(receipt))) {
    throw new Rejection('forbidden', 'the tree has blobs that this attempt has not stored');
  }
  let folder: BlobName | undefined = root;
  for (const name of path) {
    folder = (await folders.get(folder)).directories.find((child) => child.name === name)?.digest;
    if (folder === undefined) return null;
  }
  return { root: folder, bytes: (await measureTree(folder, folders)).bytes };
}

/**
 * Returns the receipt for one blob.
 * @param digest in the form that `formatDigest` returns
 */
export function receiptFor(key: Uint8Array, digest: string): string {
  return createHmac('sha256', key).update(digest).digest('hex');
}

async function* nextBytes(reader: ByteReader, size: number): AsyncGenerator<Uint8Array, void> {
  for (let left = size; left > 0;) {
    const bytes = (await reader.read(left)) ?? cutShort();
    left -= bytes.length;
    yield bytes;
  }
}

function cutShort(): never {
  throw new Rejection('invalidRequest', 'the last blob is shorter than its declared length');
}
