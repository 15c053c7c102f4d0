import { createHash, randomBytes, randomUUID } from 'node:crypto';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  Capabilities,
  ContentAddressableStorage,
  DigestFunction_Value as DigestFunction,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { ByteStream } from '../../../layers/bazel/grpc/protocol/gen/google/bytestream/bytestream_pb.js';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';

const cluster = useSharedCluster({ size: 1 });
let client: GrpcClient;

beforeAll(async () => {
  const { grpc } = await cluster().node(0).requireFile();
  client = new GrpcClient(grpc ?? '', await cluster().adminToken());
});
afterAll(() => client.close());

const blobs = () => client.service(ContentAddressableStorage);
const streams = () => client.service(ByteStream);

function digestOf(bytes: Uint8Array) {
  return { hash: createHash('sha256').update(bytes).digest('hex'), sizeBytes: BigInt(bytes.length) };
}

async function* inPieces(name: string, bytes: Uint8Array, { from = 0, until = bytes.length } = {}) {
  const piece = 100_000;
  for (let at = from; at < until; at += piece) {
    const end = Math.min(until, at + piece);
    yield {
      resourceName: name,
      writeOffset: BigInt(at),
      data: bytes.subarray(at, end),
      finishWrite: end === bytes.length,
    };
  }
}

describe('GetCapabilities', () => {
  it('offers execution and both digest functions', async () => {
    const capabilities = await client.service(Capabilities).getCapabilities({});
    expect(capabilities.executionCapabilities?.execEnabled).toBe(true);
    expect(capabilities.cacheCapabilities?.digestFunctions).toEqual([DigestFunction.SHA256, DigestFunction.BLAKE3]);
  });
});

describe('ContentAddressableStorage', () => {
  it('stores and returns a batch of blobs, and refuses only the one with a wrong hash', async () => {
    const one = Buffer.from('one');
    const two = Buffer.from('two');
    const { responses } = await blobs().batchUpdateBlobs({
      requests: [
        { digest: digestOf(one), data: one },
        { digest: digestOf(two), data: Buffer.from('too') },
      ],
    });
    expect(responses.map((response) => response.status?.code)).toEqual([status.OK, status.INVALID_ARGUMENT]);
    const empty = { hash: digestOf(Buffer.alloc(0)).hash, sizeBytes: 0n };
    const { missingBlobDigests } = await blobs().findMissingBlobs({
      blobDigests: [digestOf(one), digestOf(two), empty],
    });
    expect(missingBlobDigests.map(({ hash }) => hash)).toEqual([digestOf(two).hash]);
    const read = await blobs().batchReadBlobs({ digests: [digestOf(one), digestOf(two)] });
    expect(read.responses.map((response) => response.status?.code)).toEqual([status.OK, status.NOT_FOUND]);
    expect(Buffer.from(read.responses[0]?.data ?? []).toString()).toBe('one');
  });
});

describe('ByteStream', () => {
  const bytes = randomBytes(1_000_000);
  const { hash, sizeBytes } = digestOf(bytes);

  it('resumes an interrupted upload, and reads ranges', async () => {
    const name = `main/uploads/${randomUUID()}/blobs/${hash}/${sizeBytes}`;
    const cut = streams().write(inPieces(name, bytes, { until: 300_000 }));
    expect(await codeOf(cut)).toBe(status.ABORTED);
    expect(await streams().queryWriteStatus({ resourceName: name })).toMatchObject({
      committedSize: 300_000n,
      complete: false,
    });
    const { committedSize } = await streams().write(inPieces(name, bytes, { from: 300_000 }));
    expect(committedSize).toBe(sizeBytes);
    const resourceName = `main/blobs/${hash}/${sizeBytes}`;
    const part = await Array.fromAsync(streams().read({ resourceName, readOffset: 999_990n }), ({ data }) => data);
    expect(Buffer.concat(part)).toEqual(bytes.subarray(999_990));
  });

  it('refuses invalid resource names, and callers without a token', async () => {
    const read = Array.fromAsync(streams().read({ resourceName: '../../etc/passwd' }));
    expect(await codeOf(read)).toBe(status.INVALID_ARGUMENT);
    const stranger = new GrpcClient((await cluster().node(0).requireFile()).grpc ?? '');
    expect(await codeOf(stranger.service(Capabilities).getCapabilities({}))).toBe(status.UNAUTHENTICATED);
    stranger.close();
  });
});
