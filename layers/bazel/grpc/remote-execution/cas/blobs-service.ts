import type { MessageInitShape } from '@bufbuild/protobuf';
import { shareHolder } from '../../../../../src/access/auth.ts';
import { Semaphore } from '../../../../../src/async/semaphore.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { Digest, DigestFunction } from '../../../../../src/content/cas/digest.ts';
import { BLOB_LIMITS } from '../../../../../node/blobs/bytes/index.ts';
import { singleChunk } from '../../../../../node/platform/streams/single-chunk.ts';
import { GRPC_LIMITS, type GrpcHandlers, status, callStatusOf } from '../../../../../node/server/grpc/index.ts';
import {
  type BatchReadBlobsResponse_ResponseSchema,
  type BatchUpdateBlobsRequest_Request as Update,
  type BatchUpdateBlobsResponse_ResponseSchema,
  ChunkingFunction_Value as Chunking,
  Compressor_Value as Compressor,
  type ContentAddressableStorage,
  type Directory,
  DirectorySchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { readDigest, readDigestFunction, toDigestMessage } from '../../translation/digests.ts';
import type { Compression } from '../../translation/resource-name.ts';
import { type CasStore, parseMessage } from './cas-store.ts';
import { compress, decompress } from './compression.ts';
import { patientStore } from './patient-store.ts';
import { spliceBlob, splitBlob } from './split-and-splice.ts';

type Methods = typeof ContentAddressableStorage.method;

interface SizedDirectory {
  readonly directory: Directory;
  /** The size of the encoded message in bytes. */
  readonly size: number;
}

/** Returns the handlers of the service ContentAddressableStorage. Streamed blobs are in byte-stream-service.ts. */
export function blobsService(store: CasStore): GrpcHandlers<Methods> {
  return {
    async findMissingBlobs({ blobDigests, digestFunction }, { signal }) {
      const by = readDigestFunction(digestFunction);
      const digests = blobDigests.map((digest) => readDigest(digest, by, 'blob_digests'));
      const missing = await patientStore(store, signal).missing(digests);
      return { missingBlobDigests: missing.map(toDigestMessage) };
    },
    async batchUpdateBlobs({ requests, digestFunction }, { identity }) {
      const terms = { by: readDigestFunction(digestFunction), project: shareHolder(identity) };
      // Compressed blobs count with their uncompressed size.
      expectBatch(requests.reduce((sum, { data, digest }) => sum + Math.max(data.length, sizeIn(digest)), 0));
      const turns = new Semaphore(GRPC_LIMITS.batchConcurrency);
      const responses = requests.map((request) => {
        const put = () => update(store, request, terms);
        return isStoredWithOthers(request) ? put() : turns.run(put);
      });
      return { responses: await Promise.all(responses) };
    },
    async batchReadBlobs({ digests, acceptableCompressors, digestFunction }, { signal }) {
      const by = readDigestFunction(digestFunction);
      const wanted = digests.map((digest) => readDigest(digest, by, 'digests'));
      expectBatch(wanted.reduce((sum, { size }) => sum + size, 0));
      const compression = acceptableCompressors.includes(Compressor.ZSTD) ? 'zstd' : 'identity';
      const turns = new Semaphore(GRPC_LIMITS.batchConcurrency);
      const patient = patientStore(store, signal);
      const responses = wanted.map((digest) => turns.run(() => read(patient, digest, compression)));
      return { responses: await Promise.all(responses) };
    },
    async *getTree({ rootDigest, digestFunction, pageSize }, { signal }) {
      const by = readDigestFunction(digestFunction);
      const root = readDigest(rootDigest, by, 'root_digest');
      const page: Directory[] = [];
      let bytes = 0;
      for await (const { directory, size } of walkDirectories(patientStore(store, signal), root)) {
        if (page.length > 0 && (bytes + size > GRPC_LIMITS.batchBytes || page.length === pageSize)) {
          yield { directories: page.splice(0) };
          bytes = 0;
        }
        page.push(directory);
        bytes += size;
      }
      yield { directories: page };
    },
    async splitBlob({ blobDigest, digestFunction, chunkingFunction }, { identity, signal }) {
      if (chunkingFunction !== Chunking.UNKNOWN && chunkingFunction !== Chunking.FAST_CDC_2020) {
        throw new Rejection('notSupported', 'blobs are split only by FAST_CDC_2020');
      }
      const whole = readDigest(blobDigest, readDigestFunction(digestFunction), 'blob_digest');
      const chunks = await splitBlob(patientStore(store, signal), whole, shareHolder(identity));
      return { chunkDigests: chunks.map(toDigestMessage), chunkingFunction: Chunking.FAST_CDC_2020 };
    },
    async spliceBlob({ blobDigest, chunkDigests, digestFunction }, { identity, signal }) {
      const by = readDigestFunction(digestFunction);
      const whole = blobDigest === undefined ? null : readDigest(blobDigest, by, 'blob_digest');
      const chunks = chunkDigests.map((digest) => readDigest(digest, by, 'chunk_digests'));
      const terms = { by, project: shareHolder(identity) };
      return { blobDigest: toDigestMessage(await spliceBlob(patientStore(store, signal), chunks, whole, terms)) };
    },
  };
}

function sizeIn(digest: Update['digest']): number {
  return Math.max(Number(digest?.sizeBytes ?? 0n), 0);
}

/**
 * Returns whether a blob is stored in a batch with others, so that it needs neither a file nor a decompressor of its
 * own.
 */
function isStoredWithOthers({ digest, compressor }: Update): boolean {
  return compressor === Compressor.IDENTITY && sizeIn(digest) <= BLOB_LIMITS.shortBytes;
}

function expectBatch(bytes: number): void {
  const { batchBytes } = GRPC_LIMITS;
  if (bytes <= batchBytes) return;
  const limit = { name: 'batchBytes', value: batchBytes };
  throw new Rejection(
    'tooLarge',
    `a batch may have at most ${batchBytes} bytes; send larger blobs through ByteStream`,
    {
      limit,
    },
  );
}

async function update(
  store: CasStore,
  { digest: message, data, compressor }: Update,
  { by, project }: { readonly by: DigestFunction; readonly project: string },
): Promise<MessageInitShape<typeof BatchUpdateBlobsResponse_ResponseSchema>> {
  const digest = message === undefined ? {} : { digest: message };
  try {
    const name = readDigest(message, by, 'digest');
    const bytes = await decompress(data, readCompression(compressor), name.size);
    await store.put(name, singleChunk(bytes), project);
    return { ...digest, status: { code: status.OK } };
  } catch (error) {
    return { ...digest, status: statusMessage(error) };
  }
}

async function read(
  store: CasStore,
  digest: Digest,
  compression: Compression,
): Promise<MessageInitShape<typeof BatchReadBlobsResponse_ResponseSchema>> {
  try {
    const data = await compress(await store.readWhole(digest), compression);
    const compressor = compression === 'zstd' ? Compressor.ZSTD : Compressor.IDENTITY;
    return { digest: toDigestMessage(digest), data, compressor, status: { code: status.OK } };
  } catch (error) {
    return { digest: toDigestMessage(digest), status: statusMessage(error) };
  }
}

function statusMessage(error: unknown): { readonly code: number; readonly message: string } {
  const { code, details } = callStatusOf(error);
  return { code, message: details };
}

function readCompression(compressor: Compressor): Compression {
  if (compressor === Compressor.IDENTITY) return 'identity';
  if (compressor === Compressor.ZSTD) return 'zstd';
  throw new Rejection('notSupported', `the compression ${Compressor[compressor]} is not supported`);
}

/**
 * Yields each folder of a tree once, the root first. Missing folders are skipped.
 * @throws Rejection `notFound` for the root, `invalidRequest` for a blob that is not a folder, `tooLarge`
 */
async function* walkDirectories(store: CasStore, root: Digest): AsyncGenerator<SizedDirectory, void> {
  const { treeFolders } = GRPC_LIMITS;
  const known = new Set([root.hash]);
  // The loop appends to this list while iterating over it.
  const digests = [root];
  for (const digest of digests) {
    const bytes = await store.readWhole(digest).catch((error: unknown) => {
      if (digest !== root && error instanceof Rejection && error.code === 'notFound') return null;
      throw error;
    });
    if (bytes === null) continue;
    const directory = parseMessage(DirectorySchema, bytes);
    yield { directory, size: bytes.length };
    for (const { digest: message } of directory.directories) {
      const next = readDigest(message, root.function, 'a folder of the tree');
      if (known.has(next.hash)) continue;
      if (known.size >= treeFolders) {
        const limit = { name: 'treeFolders', value: treeFolders };
        throw new Rejection('tooLarge', `the tree has more than ${treeFolders} folders`, { limit });
      }
      known.add(next.hash);
      digests.push(next);
    }
  }
}
