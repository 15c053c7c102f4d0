import { describe, expect, it } from 'vitest';
import type { BatchPutOptions, BufferedBlob } from '../../../../../../node/blobs/api/blob-store.ts';
import { BLOB_LIMITS } from '../../../../../../node/blobs/bytes/limits.ts';
import { blobsService } from '../../../../../../layers/bazel/grpc/remote-execution/cas/blobs-service.ts';
import { casStore } from '../../../../../../layers/bazel/grpc/remote-execution/cas/cas-store.ts';
import { status } from '../../../../../../node/server/grpc/status.ts';
import { Fault } from '../../../../../../src/base/errors.ts';
import { nameOf } from '../../../../../node/blobs/support.ts';

function setUp() {
  const batches: (readonly BufferedBlob[])[] = [];
  const charged: string[] = [];
  const disk = { isFull: false };
  async function putMany(blobs: readonly BufferedBlob[], { project }: BatchPutOptions): Promise<void> {
    if (disk.isFull) throw new Fault('diskFull', 'the disk is full');
    batches.push(blobs);
    charged.push(`${project}: ${blobs.length}`);
  }
  const { batchUpdateBlobs } = blobsService(casStore({ putMany } as never));
  async function update(requests: readonly object[], project = 'web'): Promise<readonly unknown[]> {
    const call = { identity: { project, scopes: [] } };
    const { responses = [] } = await batchUpdateBlobs({ requests, digestFunction: 0 } as never, call as never);
    return responses.map((response) => response.status?.code);
  }
  return { batches, charged, disk, update };
}

function blob(text: string, sent = text): object {
  const digest = { hash: nameOf(Buffer.from(text)).hash, sizeBytes: BigInt(text.length) };
  return { digest, data: Buffer.from(sent), compressor: 0 };
}

it('a wrong blob is not stored, and does not affect those that arrive with it', async () => {
  const { batches, update } = setUp();
  const codes = await update([blob('a'), blob('b', 'c'), blob('d', 'dd'), blob('e')]);
  expect(codes).toEqual([status.OK, status.INVALID_ARGUMENT, status.INVALID_ARGUMENT, status.OK]);
  expect(batches.flat().map(({ bytes }) => Buffer.from(bytes).toString())).toEqual(['a', 'e']);
});

it('blobs that arrive together are charged to the projects of their calls', async () => {
  const { charged, update } = setUp();
  await Promise.all([update([blob('a')], 'web'), update([blob('b')], 'shop'), update([blob('c')], 'web')]);
  expect(charged).toEqual(['web: 2', 'shop: 1']);
});

it('every call learns that a shared write has failed, and later ones are not affected', async () => {
  const { disk, update } = setUp();
  disk.isFull = true;
  const codes = await Promise.all([update([blob('a')]), update([blob('b')])]);
  expect(codes.flat()).toEqual([status.RESOURCE_EXHAUSTED, status.RESOURCE_EXHAUSTED]);
  disk.isFull = false;
  expect(await update([blob('a')])).toEqual([status.OK]);
});

describe('costs', () => {
  it('the small blobs of concurrent calls are one put', async () => {
    const { batches, update } = setUp();
    await Promise.all(Array.from({ length: 16 }, (_, at) => update([blob(`${at}`)])));
    expect(batches.map(({ length }) => length)).toEqual([16]);
  });

  it('a put is as large as the limits of a batch allow', async () => {
    const { batchBlobs, batchBytes, shortBytes } = BLOB_LIMITS;
    const { batches, update } = setUp();
    await update(Array.from({ length: batchBlobs + 1 }, (_, at) => blob(`${at}`)));
    await update(Array.from({ length: batchBytes / shortBytes + 1 }, (_, at) => blob(`${at}`.padEnd(shortBytes))));
    expect(batches.map(({ length }) => length)).toEqual([batchBlobs, 1, batchBytes / shortBytes, 1]);
  });
});
