import { setImmediate as nextTurn } from 'node:timers/promises';
import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { Batcher, oldestWithin } from '../../../../../src/async/batcher.ts';
import { errorMessage, Fault, Rejection } from '../../../../../src/base/errors.ts';
import {
  type BlobName,
  type Digest,
  type DigestFunction,
  formatDigest,
  isEmptyBlob,
} from '../../../../../src/content/cas/digest.ts';
import { type ClientBlobs, type BufferedBlob, NO_RETENTION } from '../../../../../node/blobs/index.ts';
import { BLOB_LIMITS, type BlobRange, digester, readSmallBlob } from '../../../../../node/blobs/bytes/index.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/index.ts';

/** The blob store as the gRPC services use it. They run in the blob thread, so no bytes are copied between threads. */
export interface CasStore {
  /**
   * Returns those blobs that are missing, in the given order. The others are kept for a while, because the client will
   * not upload them again.
   */
  missing(digests: readonly Digest[]): Promise<readonly Digest[]>;
  /**
   * Stores a blob from a source that no client can stall, such as bytes in memory.
   * @param project the project that is charged for the blob
   * @throws Rejection `hashMismatch`, `tooLarge`, `storageFull`; Fault `diskFull`; the errors of the source
   */
  put(digest: Digest, source: AsyncIterable<Uint8Array>, project: string): Promise<void>;
  /**
   * Stores a blob from a source that a client controls. The blob counts among the unfinished uploads of the project.
   */
  upload(digest: Digest, source: AsyncIterable<Uint8Array>, project: string): Promise<void>;
  /** @throws Rejection `notFound`, also when the size differs; `invalidRequest` for a range beyond the end */
  read(digest: Digest, range?: BlobRange): Promise<AsyncIterable<Uint8Array>>;
  /**
   * Reads a small blob into memory.
   * @throws the errors of `read`; Rejection `tooLarge`
   */
  readWhole(digest: Digest): Promise<Uint8Array>;
  /**
   * Returns the encoded folder of a tree. Recently read folders are cached.
   * @throws the errors of `readWhole`
   */
  readFolder(name: BlobName): Promise<Uint8Array>;
}

/**
 * The options with which blobs are stored. `written` suffices, because clients keep their copies and learn when a blob
 * is missing.
 */
const PUT = { keepUntil: NO_RETENTION, acknowledge: 'written' } as const;

interface SmallPut extends BufferedBlob {
  readonly project: string;
}

/**
 * Returns the blobs of the cluster as the Remote Execution API defines them: a blob whose size differs from its digest
 * does not exist.
 */
export function casStore(clientBlobs: Pick<ClientBlobs, 'put' | 'putMany' | 'open' | 'missing' | 'folders'>): CasStore {
  async function putTogether(blobs: readonly SmallPut[]): Promise<void> {
    const byProject = Map.groupBy(blobs, ({ project }) => project);
    await Promise.all(Array.from(byProject, ([project, own]) => clientBlobs.putMany(own, { ...PUT, project })));
  }

  // Small blobs that arrive in one turn of the event loop are stored together, whichever calls they come from. Without
  // this, 16 clients write 14 % fewer blobs of 1 kB per second.
  const smallPuts = new Batcher(putTogether, {
    gather: nextTurn,
    select: oldestWithin({ items: BLOB_LIMITS.batchBlobs, bytes: BLOB_LIMITS.batchBytes }, ({ bytes }) => bytes.length),
    // A member that is slow to accept one batch must not delay the next.
    atOnce: Infinity,
  });

  /**
   * Rethrows the error of a read, and reports an unavailable blob as missing. Clients expect that a blob is either
   * missing or readable. They upload a missing one again, so no client has to wait for the members that have it.
   * @throws Rejection `notFound` instead of Fault `blobUnavailable`, if this node can accept that upload
   */
  async function rethrowUnavailable(name: BlobName, error: unknown): Promise<never> {
    if (!(error instanceof Fault) || error.code !== 'blobUnavailable') throw error;
    const missing = await clientBlobs.missing([name], 'written');
    throw missing.length === 0 ? error : new Rejection('notFound', error.message);
  }

  async function read(digest: Digest, range?: BlobRange): Promise<AsyncIterable<Uint8Array>> {
    const { size, stream } = await clientBlobs
      .open(toBlobName(digest), range)
      .catch((error: unknown) => rethrowUnavailable(digest, error));
    if (size === digest.size) return stream;
    await closeStream(stream);
    throw new Rejection('notFound', `there is no blob ${formatDigest(digest)}: its size differs`);
  }

  return {
    readFolder: async (name) =>
      await clientBlobs.folders.read(name).catch((error: unknown) => rethrowUnavailable(name, error)),
    async missing(digests) {
      if (digests.length === 0) return [];
      // The store returns the objects that it was given, in order, so the cast is safe.
      return (await clientBlobs.missing(digests, 'written')) as readonly Digest[];
    },
    async put(digest, source, project) {
      const bytes = withExactSize(digest, source);
      const name = toBlobName(digest);
      if (isEmptyBlob(digest)) {
        // The empty blob is never stored. Reading the source only checks that it has no bytes.
        for await (const _ of bytes);
      } else if (digest.size > BLOB_LIMITS.shortBytes) {
        await clientBlobs.put(name, bytes, { ...PUT, size: sizeToReserve(digest), project });
      } else {
        await smallPuts.add({ name, bytes: await readSmallBlob(name, bytes, digest.size), project });
      }
    },
    async upload(digest, source, project) {
      const bytes = withExactSize(digest, source);
      if (isEmptyBlob(digest)) for await (const _ of bytes);
      // Space is reserved for the bytes that arrive, not for the announced size.
      else
        await clientBlobs.put(toBlobName(digest), bytes, {
          ...PUT,
          keepUntil: null,
          size: sizeToReserve(digest),
          project,
        });
    },
    read,
    async readWhole(digest) {
      const { wholeBytes } = GRPC_LIMITS;
      if (digest.size > wholeBytes) {
        const limit = { name: 'wholeBytes', value: wholeBytes };
        throw new Rejection('tooLarge', `${formatDigest(digest)} is too large to be read at once`, { limit });
      }
      return Buffer.concat(await Array.fromAsync(await read(digest)));
    },
  };
}

/**
 * Returns the number of bytes to reserve for a blob, or null if it is larger than `reservedBytes`.
 * @throws Rejection `tooLarge`
 */
function sizeToReserve({ size }: Digest): number | null {
  const { blobBytes, reservedBytes } = GRPC_LIMITS;
  if (size <= blobBytes) return size <= reservedBytes ? size : null;
  const limit = { name: 'blobBytes', value: blobBytes };
  throw new Rejection('tooLarge', `a blob may have at most ${blobBytes} bytes`, { limit });
}

/** Closes a stream, which would otherwise stay open at the member that sends it. */
async function closeStream(stream: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of stream) break;
}

/** @throws Rejection `hashMismatch` when the number of bytes differs from the digest */
async function* withExactSize(digest: Digest, source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let size = 0;
  for await (const bytes of source) {
    size += bytes.length;
    if (size > digest.size) break;
    yield bytes;
  }
  if (size !== digest.size) {
    throw new Rejection(
      'hashMismatch',
      `received ${size > digest.size ? 'more' : 'fewer'} bytes than ${formatDigest(digest)} has`,
    );
  }
}

/** Returns the name under which the store knows a blob: its digest without the size. */
export function toBlobName({ function: digestFunction, hash }: Digest): BlobName {
  return { function: digestFunction, hash };
}

export async function digestOfBytes(bytes: Uint8Array, digestFunction: DigestFunction): Promise<Digest> {
  return (await digester(digestFunction))(bytes);
}

/**
 * Decodes a message that a client has stored as a blob.
 * @throws Rejection `invalidRequest` if the message is invalid
 */
export function parseMessage<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    throw new Rejection('invalidRequest', `the blob is not a valid ${schema.name}: ${errorMessage(error)}`);
  }
}
