import { pino } from 'pino';
import { expect, test } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { RemoteBlobs } from '../../../../node/blobs/cluster/remote-blobs.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { bytesOf, nameOf, sample } from '../support.ts';

const BYTES = sample(1, 1000);

test.each([
  new Fault('timedOut', 'no member sends the missing pieces'),
  new Rejection('notFound', 'the file of the fetch was removed'),
])('a blob that cannot be read in pieces because of $code is read from a single member', async (error) => {
  const blobs = new RemoteBlobs(
    {
      local: { openIfHere: async () => null, put: async () => await Promise.reject(new Error('not expected')) },
      peers: {
        read: async (_from, _name, { start, end }) => {
          const stream = singleChunk(new Uint8Array(BYTES.subarray(start, end)));
          return { size: BYTES.length, stream, close: () => {} };
        },
      },
      holders: { reachable: () => ['holder' as NodeId], mayBeElsewhere: () => false },
      pieces: {
        fetch: async () => {},
        isFetchable: () => true,
        isReadable: () => true,
        async *read(_name, _size, start) {
          yield new Uint8Array(BYTES.subarray(start, 300));
          throw error;
        },
      },
      readers: { watch: async () => ({ hasOthers: true, stop: () => {} }) },
      logger: pino({ level: 'silent' }),
    },
    { copies: 1, limits: BLOB_LIMITS },
  );
  const { stream } = await blobs.read(nameOf(BYTES), { start: 0, end: BYTES.length });
  expect((await bytesOf(stream)).equals(BYTES)).toBe(true);
});
