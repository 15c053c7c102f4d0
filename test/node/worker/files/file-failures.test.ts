import { expect, it } from 'vitest';
import { RemoteBlobs } from '../../../../node/blobs/cluster/remote-blobs.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { readListed } from '../../../../node/blobs/trees/read-directory.ts';
import { attemptEndForInputError, missingInputOf } from '../../../../node/worker/files/file-failures.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { digestOf } from '../../../support/digest-of.ts';

const INPUT = digestOf(Buffer.from('input'));

async function missingInputWith(open: Parameters<typeof readListed>[0]['open']) {
  const error = await readListed({ open }, INPUT).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(Error);
  return missingInputOf(attemptEndForInputError(error, {}).reason ?? '');
}

it.each([0, 2])('finds the missing blob in the reason of an attempt, with %i members away', async (away) => {
  const holders = { reachable: () => [], mayBeElsewhere: () => away > 0, view: () => ({}), hasView: () => true };
  const blobs = new RemoteBlobs({ holders, local: { openIfHere: async () => null } } as never, {
    copies: 2,
    limits: BLOB_LIMITS,
  });
  expect(await missingInputWith((name) => blobs.read(name, { start: 0, end: 1 }))).toBe(INPUT.hash);
});

it('finds no missing blob in the reason for an invalid tree', async () => {
  expect(await missingInputWith(async () => ({ size: 1, stream: singleChunk(new Uint8Array(1)) }))).toBeNull();
});
