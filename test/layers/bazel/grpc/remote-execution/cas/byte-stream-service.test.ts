import { randomBytes, randomUUID } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { WriteRequestSchema } from '../../../../../../layers/bazel/grpc/protocol/gen/google/bytestream/bytestream_pb.js';
import {
  byteStreamService,
  type LogStreams,
} from '../../../../../../layers/bazel/grpc/remote-execution/cas/byte-stream-service.ts';
import type { AuthenticatedCall } from '../../../../../../node/server/grpc/call.ts';
import { digestOf } from '../../../../../support/digest-of.ts';
import { MemoryStore } from '../memory-store.ts';

const CALL = { identity: { principal: { id: 'client', token: null }, scopes: [] } } as unknown as AuthenticatedCall;
const PIECE = 64 * 1024;

it('continues an interrupted compressed upload, whose offsets count the bytes of the blob', async () => {
  const store = new MemoryStore();
  const service = byteStreamService(store, {} as LogStreams);
  const blob = randomBytes(64 * PIECE);
  const digest = digestOf(blob);
  const resourceName = `uploads/${randomUUID()}/compressed-blobs/zstd/${digest.hash}/${digest.size}`;
  /** Sends the blob from this offset on, compressed by itself. */
  async function* send(from: number, end = Infinity) {
    const packed = zstdCompressSync(blob.subarray(from));
    for (let at = 0; at < Math.min(packed.length, end); at += PIECE) {
      const data = packed.subarray(at, at + PIECE);
      const finishWrite = at + PIECE >= packed.length;
      yield create(WriteRequestSchema, { resourceName, writeOffset: BigInt(from + at), data, finishWrite });
    }
  }
  await expect(service.write(send(0, 40 * PIECE), CALL)).rejects.toMatchObject({ code: 'conflict' });
  const { committedSize = 0n } = await service.queryWriteStatus({ resourceName } as never, CALL);
  const committed = Number(committedSize);
  expect(committed).toBeGreaterThan(0);
  expect(committed).toBeLessThanOrEqual(40 * PIECE);
  const sent = committed + zstdCompressSync(blob.subarray(committed)).length;
  expect(await service.write(send(committed), CALL)).toEqual({ committedSize: BigInt(sent) });
  expect(Buffer.compare(await store.readWhole(digest), blob)).toBe(0);
});
