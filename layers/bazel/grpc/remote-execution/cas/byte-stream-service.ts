import { shareHolder, type Identity } from '../../../../../src/access/auth.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { SharedLimit } from '../../../../../node/platform/shared-limit.ts';
import { singleChunk } from '../../../../../node/platform/streams/single-chunk.ts';
import {
  type AuthenticatedCall,
  CallStatus,
  type CoreCalls,
  GRPC_LIMITS,
  type GrpcHandlers,
  status,
} from '../../../../../node/server/grpc/index.ts';
import type { ByteStream, WriteRequest } from '../../protocol/gen/google/bytestream/bytestream_pb.js';
import {
  type LogStreamName,
  parseBlobResource,
  parseLogStream,
  parseUploadResource,
  type UploadResource,
} from '../../translation/resource-name.ts';
import type { CasStore } from './cas-store.ts';
import { compressStream, decompressStream } from './compression.ts';
import { patientStore } from './patient-store.ts';
import { offsetOf, receiveUpload } from './receive-upload.ts';
import { ResumableUploads } from './uploads.ts';

interface StreamRange {
  readonly start: number;
  /** The number of bytes to read, or null to read until the attempt has ended. */
  readonly length: number | null;
}

/**
 * Returns the handlers of the service ByteStream. It transfers blobs of any size, with resumable uploads, and lets
 * clients read the stdout and stderr of actions.
 */
export function byteStreamService(store: CasStore, logs: LogStreams): GrpcHandlers<typeof ByteStream.method> {
  const uploads = new ResumableUploads(store, { idleMs: GRPC_LIMITS.uploadIdleMs, max: LIMITS.grpcUploads });
  return {
    async *read({ resourceName, readOffset, readLimit }, call) {
      // Offsets refer to the uncompressed bytes, even for a compressed transfer.
      const start = offsetToRead(readOffset);
      const length = offsetOf(readLimit, 'read_limit');
      const log = parseLogStream(resourceName);
      if (log !== null) {
        const range = { start, length: length === 0 ? null : length };
        for await (const data of logs.read(log, range, call)) yield { data };
        return;
      }
      const { digest, compression } = parseBlobResource(resourceName);
      if (start > digest.size) throw outOfRange(`the blob has ${digest.size} bytes`);
      // A read from the end of a blob yields nothing. If the blob is missing, the call goes on so that `read` reports
      // that.
      if (start === digest.size && start > 0 && (await store.missing([digest])).length === 0) return;
      if (length > 0 && compression !== 'identity') {
        throw new Rejection('invalidRequest', 'a compressed read cannot have a limit', { field: 'read_limit' });
      }
      const end = length === 0 ? digest.size : Math.min(digest.size, start + length);
      const bytes = await patientStore(store, call.signal).read(digest, { start, end });
      for await (const data of compressStream(bytes, compression)) yield { data };
    },
    async write(requests, { identity }) {
      const messages = requests[Symbol.asyncIterator]();
      const first = await messages.next();
      if (first.done === true) throw new Rejection('invalidRequest', 'the request stream was empty');
      const resource = parseUploadResource(first.value.resourceName);
      const { resourceName, data } = first.value;
      if (isWhole(first.value) && uploads.find(uploadKey(identity, resourceName)) === null) {
        await store.put(
          resource.digest,
          decompressStream(singleChunk(data), resource.compression),
          shareHolder(identity),
        );
        return { committedSize: BigInt(data.length) };
      }
      if ((await store.missing([resource.digest])).length === 0) return { committedSize: completeSize(resource) };
      return { committedSize: await receive(uploads, resource, first.value, messages, identity) };
    },
    async queryWriteStatus({ resourceName }, { identity }) {
      const resource = parseUploadResource(resourceName);
      const upload = uploads.find(uploadKey(identity, resourceName));
      if (upload !== null) return { committedSize: BigInt(upload.received), complete: false };
      const complete = (await store.missing([resource.digest])).length === 0;
      return { committedSize: complete ? completeSize(resource) : 0n, complete };
    },
  };
}

/**
 * Returns the committed size to report for a blob that already exists. The API requires -1 for a compressed upload,
 * whose size is unknown.
 */
function completeSize({ digest, compression }: UploadResource): bigint {
  return compression === 'identity' ? BigInt(digest.size) : -1n;
}

/**
 * Returns the key of an upload. It contains the client, so that no other client can continue the upload. The token is
 * preferred to the principal's `id`, which is the same for all tokens with one name.
 */
function uploadKey({ principal: { id, token } }: Identity, name: string): string {
  return `${token ?? id} ${name}`;
}

/** Returns whether a single message contains the whole blob, as is usual. Such an upload need not be resumable. */
function isWhole({ writeOffset, finishWrite }: WriteRequest): boolean {
  return writeOffset === 0n && finishWrite;
}

/**
 * Begins or resumes an upload with the messages of one call.
 * @returns the committed size: the offset after the client's last byte, or `completeSize` if the blob was complete
 *   earlier
 */
async function receive(
  uploads: ResumableUploads,
  resource: UploadResource,
  first: WriteRequest,
  more: AsyncIterator<WriteRequest>,
  identity: Identity,
): Promise<bigint> {
  const name = first.resourceName;
  const key = uploadKey(identity, name);
  const known = uploads.find(key);
  if (known === null && first.writeOffset !== 0n) {
    throw new Rejection('invalidRequest', 'this node has no such upload: start at offset 0', { field: 'write_offset' });
  }
  const upload = known ?? uploads.begin(key, resource.digest, shareHolder(identity));
  const messages = async function* (): AsyncGenerator<WriteRequest, void> {
    yield first;
    for (let next = await more.next(); next.done !== true; next = await more.next()) {
      const { resourceName } = next.value;
      if (resourceName !== '' && resourceName !== name) {
        throw new Rejection('invalidRequest', 'one call uploads one blob', { field: 'resource_name' });
      }
      yield next.value;
    }
  };
  const end = await receiveUpload(upload, messages(), resource.compression);
  return end === 'stored' ? completeSize(resource) : BigInt(end);
}

function offsetToRead(value: bigint): number {
  const offset = Number(value);
  if (Number.isSafeInteger(offset) && offset >= 0) return offset;
  throw outOfRange('read_offset is out of range');
}

function outOfRange(detail: string): CallStatus {
  return new CallStatus(status.OUT_OF_RANGE, detail);
}

/** Serves the stdout and stderr of actions, both while the actions run and afterwards. */
export class LogStreams {
  readonly #core: Pick<CoreCalls, 'followOutput' | 'checkJob'>;
  readonly #followers = new SharedLimit('logFollowers');

  constructor(core: Pick<CoreCalls, 'followOutput' | 'checkJob'>) {
    this.#core = core;
  }

  /** @throws Rejection `notFound`, `forbidden`, `tooManyRequests`; Fault `logUnavailable` */
  async *read(
    name: LogStreamName,
    { start, length }: StreamRange,
    call: AuthenticatedCall,
  ): AsyncGenerator<Uint8Array, void> {
    await this.#core.checkJob(call.identity, 'jobs:read', name.job);
    const over = new AbortController();
    this.#followers.acquireUntil(shareHolder(call.identity), over.signal);
    try {
      let left = length ?? Infinity;
      for await (const bytes of await this.#core.followOutput({ ...name, from: start }, call.signal)) {
        yield left < bytes.length ? bytes.subarray(0, left) : bytes;
        left -= bytes.length;
        if (left <= 0) return;
      }
    } finally {
      over.abort();
    }
  }
}
