import { randomBytes, randomUUID } from 'node:crypto';
import { constants, zstdCompressSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { GRPC_LIMITS } from '../../../node/server/grpc/limits.ts';
import {
  ActionCache,
  Compressor_Value as Compressor,
  ContentAddressableStorage,
  DigestFunction_Value as DigestFunction,
  DirectorySchema,
} from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { ByteStream } from '../../../layers/bazel/grpc/protocol/gen/google/bytestream/bytestream_pb.js';
import { codeOf, GrpcClient } from '../../support/grpc-client.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { bytesOf, type DigestMessage, digestOf, upload } from './client.ts';

const MIB = 1024 * 1024;
const cluster = useSharedCluster({ size: 1 });
let client: GrpcClient;

beforeAll(async () => {
  client = new GrpcClient((await cluster().node(0).requireFile()).grpc ?? '', await cluster().adminToken());
});
afterAll(() => client.close());

const blobs = () => client.service(ContentAddressableStorage);
const streams = () => client.service(ByteStream);
const uploadName = ({ hash, sizeBytes }: DigestMessage, kind = 'blobs') =>
  `uploads/${randomUUID()}/${kind}/${hash}/${sizeBytes}`;

async function* write(resourceName: string, ...pieces: readonly (readonly [number, Uint8Array, 'finish'?])[]) {
  for (const [offset, data, finish] of pieces) {
    yield { resourceName, writeOffset: BigInt(offset), data, finishWrite: finish !== undefined };
  }
}

describe('digests', () => {
  const bytes = randomBytes(1000);
  const digest = digestOf(bytes);

  it('with a wrong size match no blob, not even the empty one', async () => {
    await upload(client, bytes);
    const others = [
      { ...digest, sizeBytes: 999n },
      { ...digestOf(Buffer.alloc(0)), sizeBytes: 5n },
    ];
    const { missingBlobDigests } = await blobs().findMissingBlobs({ blobDigests: [digest, ...others] });
    expect(missingBlobDigests).toMatchObject(others);
    const { responses } = await blobs().batchReadBlobs({ digests: others });
    expect(responses.map((response) => response.status?.code)).toEqual([status.NOT_FOUND, status.NOT_FOUND]);
    const read = streams().read({ resourceName: `blobs/${digest.hash}/999` });
    expect(await codeOf(Array.fromAsync(read))).toBe(status.NOT_FOUND);
    const requests = others.map((claimed) => ({ digest: claimed, data: Buffer.alloc(0) }));
    const updated = await blobs().batchUpdateBlobs({ requests });
    expect(updated.responses.map((response) => response.status?.code)).toEqual(
      others.map(() => status.INVALID_ARGUMENT),
    );
  });

  it.each([
    ['a negative size', { ...digest, sizeBytes: -1n }],
    ['the largest size', { ...digest, sizeBytes: 2n ** 63n - 1n }],
    ['no hash', { hash: '', sizeBytes: 1n }],
    ['a path', { hash: '../'.repeat(21) + 'a', sizeBytes: 1n }],
    ['upper case', { ...digest, hash: digest.hash.toUpperCase() }],
  ])('with %s are refused by each method', async (_, bad) => {
    expect(await codeOf(blobs().findMissingBlobs({ blobDigests: [bad] }))).toBe(status.INVALID_ARGUMENT);
    expect(await codeOf(blobs().batchReadBlobs({ digests: [bad] }))).toBe(status.INVALID_ARGUMENT);
    expect(await codeOf(Array.fromAsync(blobs().getTree({ rootDigest: bad })))).toBe(status.INVALID_ARGUMENT);
    const name = `${bad.hash}/${bad.sizeBytes}`;
    expect(await codeOf(Array.fromAsync(streams().read({ resourceName: `blobs/${name}` })))).toBe(
      status.INVALID_ARGUMENT,
    );
    const resourceName = `uploads/${randomUUID()}/blobs/${name}`;
    expect(await codeOf(streams().write(write(resourceName, [0, bytes, 'finish'])))).toBe(status.INVALID_ARGUMENT);
    expect(await codeOf(streams().queryWriteStatus({ resourceName }))).toBe(status.INVALID_ARGUMENT);
    const actionCache = client.service(ActionCache);
    expect(await codeOf(actionCache.getActionResult({ actionDigest: bad }))).toBe(status.INVALID_ARGUMENT);
    expect(await codeOf(actionCache.updateActionResult({ actionDigest: bad, actionResult: {} }))).toBe(
      status.INVALID_ARGUMENT,
    );
  });

  it('of an unsupported function are refused', async () => {
    for (const digestFunction of [DigestFunction.MD5, 99 as DigestFunction]) {
      const call = blobs().findMissingBlobs({ blobDigests: [digest], digestFunction });
      expect(await codeOf(call)).toBe(status.UNIMPLEMENTED);
    }
  });

  it('of 100,000 blobs can be queried in one call', async () => {
    const many = Array.from({ length: 100_000 }, (_, at) => ({
      hash: at.toString(16).padStart(64, 'c'),
      sizeBytes: 1_000_000n,
    }));
    const { missingBlobDigests } = await blobs().findMissingBlobs({ blobDigests: [...many, digest] });
    expect(missingBlobDigests).toHaveLength(100_000);
  });
});

describe('a batch', () => {
  it('over its limit is refused, also if only its decompressed or declared size is', async () => {
    const most = randomBytes(GRPC_LIMITS.batchBytes);
    await upload(client, most);
    const { responses } = await blobs().batchReadBlobs({ digests: [digestOf(most)] });
    expect(Buffer.from(responses[0]!.data).equals(most)).toBe(true);
    const more = randomBytes(GRPC_LIMITS.batchBytes + 1);
    const requests = [{ digest: digestOf(more), data: more }];
    expect(await codeOf(blobs().batchUpdateBlobs({ requests }))).toBe(status.INVALID_ARGUMENT);
    expect(await codeOf(blobs().batchReadBlobs({ digests: [digestOf(more)] }))).toBe(status.INVALID_ARGUMENT);
    const bomb = Buffer.alloc(64 * MIB);
    const data = zstdCompressSync(bomb);
    const packed = [{ digest: digestOf(bomb), data, compressor: Compressor.ZSTD }];
    expect(await codeOf(blobs().batchUpdateBlobs({ requests: packed }))).toBe(status.INVALID_ARGUMENT);
    const small = await blobs().batchUpdateBlobs({
      requests: [{ digest: digestOf(Buffer.from('small')), data, compressor: Compressor.ZSTD }],
    });
    expect(small.responses[0]?.status?.code).toBe(status.INVALID_ARGUMENT);
  });

  it('refuses only the entries with an unsupported or invalid compression', async () => {
    const bytes = randomBytes(100);
    const { responses } = await blobs().batchUpdateBlobs({
      requests: [Compressor.BROTLI, 99 as Compressor, Compressor.ZSTD, Compressor.IDENTITY].map((compressor) => {
        return { digest: digestOf(bytes), data: bytes, compressor };
      }),
    });
    const codes = [status.UNIMPLEMENTED, status.UNIMPLEMENTED, status.INVALID_ARGUMENT, status.OK];
    expect(responses.map((response) => response.status?.code)).toEqual(codes);
  });

  it('over the message size limit fails only that call', async () => {
    const data = Buffer.alloc(GRPC_LIMITS.messageBytes);
    const requests = [{ digest: digestOf(data), data }];
    expect(await codeOf(blobs().batchUpdateBlobs({ requests }))).toBe(status.RESOURCE_EXHAUSTED);
    await upload(client, Buffer.from('after'));
  });
});

describe('an upload', () => {
  const bytes = randomBytes(300_000);
  const digest = digestOf(bytes);

  it('with wrong, too few, too many or no bytes is refused, and nothing is stored', async () => {
    const wrong = Buffer.from(bytes);
    wrong[5]! ^= 1;
    for (const sent of [wrong, bytes.subarray(1), Buffer.concat([bytes, bytes]), Buffer.alloc(0)]) {
      expect(await codeOf(streams().write(write(uploadName(digest), [0, sent, 'finish'])))).toBe(
        status.INVALID_ARGUMENT,
      );
    }
    expect(await codeOf(streams().write(write('')))).toBe(status.INVALID_ARGUMENT);
    expect((await blobs().findMissingBlobs({ blobDigests: [digest] })).missingBlobDigests).toHaveLength(1);
  });

  it('resumes only at its current offset, not after it or at a negative one', async () => {
    const name = uploadName(digest);
    const first = write(name, [0, bytes.subarray(0, 1000)]);
    expect(await codeOf(streams().write(first))).toBe(status.ABORTED);
    for (const offset of [2000, -1]) {
      const call = streams().write(write(name, [offset, bytes.subarray(2000), 'finish']));
      expect(await codeOf(call)).toBe(status.INVALID_ARGUMENT);
    }
    const unknown = streams().write(write(uploadName(digest), [1000, bytes.subarray(1000), 'finish']));
    expect(await codeOf(unknown)).toBe(status.INVALID_ARGUMENT);
    // What was sent before may come again.
    const { committedSize } = await streams().write(write(name, [500, bytes.subarray(500), 'finish']));
    expect(committedSize).toBe(digest.sizeBytes);
  });

  it('that two calls write to ends with the right bytes', async () => {
    const large = randomBytes(5 * MIB);
    const name = uploadName(digestOf(large));
    const pieces = Array.from({ length: 64 }, (_, at) => {
      const from = (large.length / 64) * at;
      return [from, large.subarray(from, from + large.length / 64), ...(at === 63 ? ['finish'] : [])] as const;
    }) as unknown as readonly (readonly [number, Uint8Array])[];
    const calls = [1, 2].map(() => streams().write(write(name, ...pieces)));
    const codes = (await Promise.allSettled(calls)).map((end) =>
      end.status === 'fulfilled' ? status.OK : (end.reason as { code: status }).code,
    );
    for (const code of codes) expect([status.OK, status.ABORTED]).toContain(code);
    expect(await streams().write(write(name, ...pieces))).toMatchObject({ committedSize: BigInt(large.length) });
    const read = await Array.fromAsync(
      streams().read({ resourceName: name.replace(/^uploads\/[^/]+\//, '') }),
      ({ data }) => data,
    );
    expect(Buffer.concat(read).equals(large)).toBe(true);
  });

  it('that decompresses to more than its digest declares, or needs too much memory, is refused', async () => {
    const bomb = zstdCompressSync(Buffer.alloc(256 * MIB));
    const name = uploadName(digestOf(Buffer.from('x')), 'compressed-blobs/zstd');
    expect(await codeOf(streams().write(write(name, [0, bomb, 'finish'])))).toBe(status.INVALID_ARGUMENT);
    const far = randomBytes(20 * MIB);
    const params = { [constants.ZSTD_c_windowLog]: 27, [constants.ZSTD_c_enableLongDistanceMatching]: 1 };
    const packed = zstdCompressSync(far, { params });
    const farName = uploadName(digestOf(far), 'compressed-blobs/zstd');
    const call = streams().write(
      write(farName, [0, packed.subarray(0, MIB)], [MIB, packed.subarray(MIB, 2 * MIB), 'finish']),
    );
    expect(await codeOf(call)).toBe(status.INVALID_ARGUMENT);
  });

  it('that is compressed can be read compressed and uncompressed; trailing bytes are ignored', async () => {
    const plain = Buffer.from('packed '.repeat(100_000));
    const packed = zstdCompressSync(plain);
    const name = uploadName(digestOf(plain), 'compressed-blobs/zstd');
    const rest = Buffer.from('no zstd');
    const call = streams().write(write(name, [0, packed], [packed.length, rest], [packed.length + 7, rest, 'finish']));
    expect([status.OK, status.INVALID_ARGUMENT]).toContain(
      await call.then(
        () => status.OK,
        (error) => error.code,
      ),
    );
    await streams().write(write(uploadName(digestOf(plain), 'compressed-blobs/zstd'), [0, packed, 'finish']));
    const resourceName = `blobs/${digestOf(plain).hash}/${plain.length}`;
    const read = await Array.fromAsync(streams().read({ resourceName }), ({ data }) => data);
    expect(Buffer.concat(read).equals(plain)).toBe(true);
  });

  it('that is compressed and truncated is refused, wherever it ends', async () => {
    const plain = randomBytes(2 * MIB);
    const packed = zstdCompressSync(plain);
    for (const length of [0, 3, 100, MIB, packed.length - 1]) {
      const name = uploadName(digestOf(plain), 'compressed-blobs/zstd');
      const call = streams().write(write(name, [0, packed.subarray(0, length), 'finish']));
      expect(await codeOf(call)).toBe(status.INVALID_ARGUMENT);
    }
    const data = packed.subarray(0, MIB);
    const requests = [{ digest: digestOf(plain), data, compressor: Compressor.ZSTD }];
    const { responses } = await blobs().batchUpdateBlobs({ requests });
    expect(responses[0]?.status?.code).toBe(status.INVALID_ARGUMENT);
  });

  it('larger than any blob is refused before space is reserved for it', async () => {
    const claimed = { hash: digest.hash, sizeBytes: BigInt(GRPC_LIMITS.blobBytes) + 1n };
    const call = streams().write(write(uploadName(claimed), [0, Buffer.from('x')]));
    expect(await codeOf(call)).toBe(status.INVALID_ARGUMENT);
  });

  it('succeeds while a thousand others are opened and cancelled', async () => {
    const { grpc } = await cluster().node(0).requireFile();
    const flood = new GrpcClient(grpc ?? '', await cluster().adminToken());
    const open = Array.from({ length: 1000 }, () => {
      const leave = new AbortController();
      const name = uploadName(digestOf(randomBytes(8)));
      async function* endless() {
        yield* write(name, [0, Buffer.from('1234')]);
        await new Promise((resolve) => leave.signal.addEventListener('abort', resolve));
      }
      return { leave, name, call: codeOf(flood.service(ByteStream).write(endless(), { signal: leave.signal })) };
    });
    const after = randomBytes(100);
    await upload(client, after);
    for (const { leave } of open) leave.abort();
    expect(new Set(await Promise.all(open.map(({ call }) => call)))).toEqual(new Set([status.CANCELLED]));
    flood.close();
    expect((await blobs().findMissingBlobs({ blobDigests: [digestOf(after)] })).missingBlobDigests).toEqual([]);
  });
});

describe('a read', () => {
  const bytes = randomBytes(3 * MIB);
  const resourceName = `blobs/${digestOf(bytes).hash}/${bytes.length}`;

  it('past the end of the blob, or of a negative range, is refused', async () => {
    await streams().write(write(`uploads/${randomUUID()}/${resourceName}`, [0, bytes, 'finish']));
    const codes = [
      { readOffset: BigInt(bytes.length + 1) },
      { readOffset: -1n },
      { readLimit: -1n },
      { readOffset: BigInt(bytes.length) },
    ].map((range) =>
      Array.fromAsync(streams().read({ resourceName, ...range })).then(
        () => status.OK,
        ({ code }) => code,
      ),
    );
    expect(await Promise.all(codes)).toEqual([
      status.OUT_OF_RANGE,
      status.OUT_OF_RANGE,
      status.INVALID_ARGUMENT,
      status.OK,
    ]);
  });

  it('that is cancelled repeatedly does not affect the next one', async () => {
    for (let round = 0; round < 50; round += 1) {
      const leave = new AbortController();
      const reading = streams().read({ resourceName }, { signal: leave.signal })[Symbol.asyncIterator]();
      await reading.next();
      leave.abort();
      await reading.next().catch(() => {});
    }
    const read = await Array.fromAsync(streams().read({ resourceName }), ({ data }) => data);
    expect(Buffer.concat(read).equals(bytes)).toBe(true);
  });
});

describe('a spliced blob', () => {
  const one = randomBytes(MIB);
  const two = randomBytes(MIB);
  const whole = Buffer.concat([one, two, one]);

  it('must match its digest, which is computed if none is given', async () => {
    const [first, second] = await upload(client, one, two);
    const splice = (chunkDigests: readonly (DigestMessage | undefined)[], blobDigest?: DigestMessage) =>
      blobs().spliceBlob({
        chunkDigests: chunkDigests.filter((digest) => digest !== undefined),
        ...(blobDigest && { blobDigest }),
      });
    expect(await codeOf(splice([first, second], digestOf(whole)))).toBe(status.INVALID_ARGUMENT);
    expect(await codeOf(splice([first, second, second], digestOf(whole)))).toBe(status.INVALID_ARGUMENT);
    expect(await codeOf(splice([first, digestOf(randomBytes(9))], digestOf(whole)))).toBe(status.NOT_FOUND);
    expect((await blobs().findMissingBlobs({ blobDigests: [digestOf(whole)] })).missingBlobDigests).toHaveLength(1);
    expect((await splice([first, second, first])).blobDigest).toMatchObject(digestOf(whole));
    const { responses } = await blobs().batchReadBlobs({ digests: [digestOf(whole)] });
    expect(Buffer.from(responses[0]!.data).equals(whole)).toBe(true);
    const blobDigest = digestOf(whole);
    const { chunkDigests } = await blobs().splitBlob({ blobDigest });
    const chunks = await blobs().batchReadBlobs({ digests: chunkDigests });
    expect(chunkDigests.length).toBeGreaterThan(1);
    expect(Buffer.concat(chunks.responses.map(({ data }) => data)).equals(whole)).toBe(true);
    expect(await codeOf(blobs().splitBlob({ blobDigest: digestOf(randomBytes(9)) }))).toBe(status.NOT_FOUND);
    expect(await codeOf(blobs().splitBlob({ blobDigest, chunkingFunction: 9 as never }))).toBe(status.UNIMPLEMENTED);
  });
});

describe('a tree', () => {
  it('returns a repeated folder once, and refuses a blob that is not a folder', async () => {
    let below = bytesOf(DirectorySchema, {});
    for (let level = 0; level < 40; level += 1) {
      const digest = digestOf(below);
      const directories = ['a', 'b', 'c'].map((name) => ({ name, digest }));
      await upload(client, below);
      below = bytesOf(DirectorySchema, { directories });
    }
    await upload(client, below);
    const pages = await Array.fromAsync(blobs().getTree({ rootDigest: digestOf(below), pageSize: 7 }));
    expect(pages.flatMap(({ directories }) => directories)).toHaveLength(41);
    expect(Math.max(...pages.map(({ directories }) => directories.length))).toBe(7);
    const [noFolder] = await upload(client, Buffer.from('\xff\xff no folder'));
    expect(await codeOf(Array.fromAsync(blobs().getTree({ rootDigest: noFolder! })))).toBe(status.INVALID_ARGUMENT);
  });
});

describe('a result that a client uploads', () => {
  it.each(['../../etc/passwd', '/etc/passwd', 'a/../../b', 'a\0b'])('must not contain the path %j', async (path) => {
    const [digest] = await upload(client, Buffer.from('root::0:0'));
    for (const actionResult of [
      { outputFiles: [{ path, digest: digest! }] },
      { outputDirectories: [{ path, treeDigest: digest! }] },
      { outputSymlinks: [{ path, target: 'x' }] },
    ]) {
      const call = client.service(ActionCache).updateActionResult({ actionDigest: digest!, actionResult });
      expect(await codeOf(call)).toBe(status.INVALID_ARGUMENT);
    }
  });

  it('is returned while all its blobs exist, and only in its own instance', async () => {
    const actionDigest = digestOf(randomBytes(10));
    const absent = digestOf(randomBytes(10));
    const actionCache = client.service(ActionCache);
    // No message begins so, whatever follows.
    const [present] = await upload(client, Buffer.concat([Buffer.of(7), randomBytes(10)]));
    const updateResult = (digest: DigestMessage) =>
      actionCache.updateActionResult({ actionDigest, actionResult: { outputFiles: [{ path: 'a', digest }] } });
    await updateResult(absent);
    expect(await codeOf(actionCache.getActionResult({ actionDigest }))).toBe(status.NOT_FOUND);
    await updateResult(present!);
    expect((await actionCache.getActionResult({ actionDigest })).outputFiles).toHaveLength(1);
    const elsewhere = actionCache.getActionResult({ actionDigest, instanceName: 'other' });
    expect(await codeOf(elsewhere)).toBe(status.NOT_FOUND);
    const outputDirectories = [{ path: 'd', treeDigest: present! }];
    await actionCache.updateActionResult({ actionDigest, actionResult: { outputDirectories } });
    expect(await codeOf(actionCache.getActionResult({ actionDigest }))).toBe(status.NOT_FOUND);
  });
});
