import { LRUCache } from 'lru-cache';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import { decodeDirectory, invalidTreeError } from '../../../src/content/cas/directory.ts';
import { singleChunk } from '../../platform/streams/single-chunk.ts';
import type { OpenBlob } from '../api/blob-store.ts';
import type { TreeBlobs } from '../api/job-trees.ts';
import type { AddressedBlob, ProvenRead, BytesOrStream } from '../api/worker-blobs.ts';
import { inBatches } from '../bytes/blob-batch.ts';
import type { BlobRange } from '../bytes/blob-bytes.ts';
import { rethrowMissing } from '../trees/read-directory.ts';
import { ReadAhead } from './read-ahead.ts';
import { WORKER_BATCH_LIMITS, digestHeader, READ_AHEAD_LIMITS, sizeHeader, withSizes } from './transfer-format.ts';

interface Entry {
  readonly content: ProvenRead['content'];
  /** The size that the entry's folder declares, or null for the root. */
  readonly size: number | null;
}

type Found = BlobName & Entry;

interface Blobs extends Pick<TreeBlobs, 'readFolder' | 'readMany' | 'prefetchFolders'> {
  open(name: BlobName, range: BlobRange): Promise<OpenBlob>;
  /**
   * Returns the address of a blob in the bucket (`Bucket.addressOf`), or null if it has none or the cluster has no
   * bucket.
   */
  addressOf(name: BlobName): Promise<AddressedBlob | null>;
}

/** How long a decoded folder stays in memory, for the further requests for the same tree. */
const DECODED_MS = 60_000;

/**
 * Reads blobs for a caller that proves that they belong to a tree. Only the folders on the path to them are decoded.
 */
export class ProvenReads {
  readonly #blobs: Blobs;
  readonly #ahead: ReadAhead;
  readonly #entries = new LRUCache<string, ReadonlyMap<string, Entry>>({
    maxSize: LIMITS.treeEntries + 1,
    sizeCalculation: ({ size }) => size + 1,
    ttl: DECODED_MS,
    ttlAutopurge: true,
  });

  constructor(blobs: Blobs) {
    this.#blobs = blobs;
    this.#ahead = new ReadAhead(blobs);
  }

  /** Answers a read of a worker: see `WorkerBlobs.readProven`. */
  async read(read: ProvenRead): Promise<BytesOrStream | AddressedBlob> {
    const found = await this.#follow(read);
    const wanted = read.wanted.map((position) => found[position] ?? notInTree());
    const withAhead = mayReadAhead(read) ? await this.#readAhead(read) : null;
    this.#ahead.noteSent(read.reader, wanted);
    if (withAhead !== null) return withAhead;
    const [first] = wanted;
    if (first !== undefined && wanted.length === 1) {
      const addressed = read.direct === true && read.offset === 0 ? await this.#addressOf(first) : null;
      return addressed ?? (await this.#open(first, read.offset));
    }
    if (wanted.reduce((sum, { size }) => sum + (size ?? Infinity), 0) > WORKER_BATCH_LIMITS.bytes) {
      throw new Rejection(
        'tooLarge',
        `several blobs in one request may have at most ${WORKER_BATCH_LIMITS.bytes} bytes`,
      );
    }
    // All blobs are read first, because a failure could not be reported once the answer has begun.
    const digests = wanted.map(({ function: by, hash, size }) => ({ function: by, hash, size: size ?? 0 }));
    return singleChunk(withSizes(await this.#blobs.readMany(digests)));
  }

  /** Returns the root of a tree together with blobs below it, or null if the root alone is too large. */
  async #readAhead({ root, reader }: ProvenRead): Promise<Uint8Array | null> {
    const rootBytes = await this.#blobs.readFolder(root);
    if (rootBytes.length > READ_AHEAD_LIMITS.bytes) return null;
    const below = await this.#ahead.below(reader, root, rootBytes);
    const records = below.flatMap(({ digest, bytes }) => [digestHeader(digest), bytes]);
    return Buffer.concat([sizeHeader(rootBytes.length), rootBytes, ...records]);
  }

  /**
   * Verifies the steps, and returns the blob at each position. It works level by level, so that folders on other
   * members are read together.
   */
  async #follow({ root, content, steps }: ProvenRead): Promise<readonly Found[]> {
    const found: Found[] = [{ ...root, content, size: null }];
    const stepsFrom = Map.groupBy(steps.entries(), ([at, [folder]]) =>
      folder >= 0 && folder <= at ? folder : notInTree(),
    );
    for (let level = stepsFrom.has(0) ? [0] : []; level.length > 0;) {
      const folders = level.map((at) => ({ at, folder: found[at]?.content === 'tree' ? found[at] : notInTree() }));
      level = [];
      for (const batch of inBatches(folders, ({ folder }) => folder.size ?? 0)) {
        await this.#prefetch(batch.map(({ folder }) => folder));
        for (const { at, folder } of batch) {
          const entries = this.#entries.get(folder.hash) ?? (await this.#decode(folder));
          for (const [step, [, hash]] of stepsFrom.get(at) ?? []) {
            const entry = entries.get(hash) ?? notInTree();
            found[step + 1] = { function: root.function, hash, content: entry.content, size: entry.size };
            if (stepsFrom.has(step + 1)) level.push(step + 1);
          }
        }
      }
    }
    return found;
  }

  async #prefetch(folders: readonly Found[]): Promise<void> {
    const small = folders.flatMap(({ function: by, hash, size }) =>
      size === null || size > LIMITS.batchedBlobBytes || this.#entries.has(hash) ? [] : [{ function: by, hash, size }],
    );
    await this.#blobs.prefetchFolders?.(small);
  }

  async #decode(folder: BlobName): Promise<ReadonlyMap<string, Entry>> {
    const { files, directories } = decodeDirectory(await this.#blobs.readFolder(folder), folder.function);
    const entries = new Map<string, Entry>();
    for (const { digest } of files) entries.set(digest.hash, { content: 'blob', size: digest.size });
    for (const { digest } of directories) entries.set(digest.hash, { content: 'tree', size: digest.size });
    if (entries.size > LIMITS.treeEntries)
      throw invalidTreeError(`the folder ${formatName(folder)} has too many entries`);
    this.#entries.set(folder.hash, entries);
    return entries;
  }

  /**
   * Returns the address of a blob in the bucket, or null. A blob with a wrong size also yields null, and `#open` then
   * refuses it.
   */
  async #addressOf({ function: by, hash, size: declared }: Found): Promise<AddressedBlob | null> {
    const addressed = await this.#blobs.addressOf({ function: by, hash });
    return declared === null || addressed?.size === declared ? addressed : null;
  }

  async #open({ function: by, hash, size: declared }: Found, start: number): Promise<OpenBlob['stream']> {
    const name = { function: by, hash };
    const range = { start, end: Number.MAX_SAFE_INTEGER };
    const { size, stream } = await this.#blobs.open(name, range).catch(rethrowMissing(name));
    if (declared === null || size === declared) return withHeader(size, stream);
    for await (const _ of stream) break;
    throw invalidTreeError(`${formatName(name)} has ${size} bytes, not ${declared} as its folder declares`);
  }
}

function mayReadAhead({ ahead, content, steps, wanted, offset }: ProvenRead): boolean {
  return ahead === true && content === 'tree' && steps.length === 0 && wanted.length === 1 && offset === 0;
}

async function* withHeader(size: number, stream: OpenBlob['stream']): OpenBlob['stream'] {
  yield sizeHeader(size);
  yield* stream;
}

function notInTree(): never {
  throw new Rejection('forbidden', 'the blob is not part of this tree');
}
