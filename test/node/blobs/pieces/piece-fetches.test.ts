import { join } from 'node:path';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { type Disk, systemDisk } from '../../../../node/blobs/bytes/disk.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import type { PiecesRequest } from '../../../../node/blobs/peers/short-messages.ts';
import { PieceFetches, type PieceFetchesDependencies } from '../../../../node/blobs/pieces/piece-fetches.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';
import { bytesOf, filesIn, nameOf, openStore } from '../support.ts';
import { randomBytes } from './piece-cluster.ts';

const PIECE = 1000;
const BYTES = randomBytes(1, 10 * PIECE);
const NAME = nameOf(BYTES);
const CAPACITY = 1024 ** 2;
const sender = 'sender' as NodeId;
const limits = { ...BLOB_LIMITS, pieceBytes: PIECE, pieces: 100, pieceRetryMs: 1 };

/** Fetches from one member that has the whole blob and sends what `parts` does not replace. */
async function fetchesWith(disk: Disk, parts: Partial<PieceFetchesDependencies>) {
  const folder = await memoryFolder();
  const local = await openStore(folder, { disk, capacityBytes: CAPACITY });
  const fetches = new PieceFetches(
    {
      local,
      peers: {
        readPiece: (_from, _name, { start, end }) => singleChunk(new Uint8Array(BYTES.subarray(start, end))),
        take: async () => {},
      },
      assigners: {
        ask: async ({ have, underWay, wanted }) => {
          const lacking = [...have.keys()].filter(
            (at) => have[at] === 0 && !underWay.some(({ piece }) => piece === at),
          );
          return { assigned: lacking.slice(0, wanted).map((piece) => ({ piece, from: sender })), receivers: 0 };
        },
      },
      logger: pino({ level: 'silent' }),
      clock: () => performance.now(),
      ...parts,
    },
    { capacityBytes: CAPACITY, limits },
  );
  return { fetches, local, folder };
}

/** @param onWrite called before each write; may throw */
function diskWith(onWrite: () => void): Disk {
  const disk = systemDisk(new Semaphore(2));
  return {
    ...disk,
    async create(path) {
      const file = await disk.create(path);
      return {
        ...file,
        async write(bytes, position) {
          onWrite();
          await file.write(bytes, position);
        },
      };
    },
  };
}

test('a fetch ends when the disk is full, and leaves nothing', async () => {
  let left = 5;
  const disk = diskWith(() => {
    if ((left -= 1) < 0) throw new Fault('diskFull', 'no space left on the device');
  });
  const { fetches, local, folder } = await fetchesWith(disk, {});
  const ended = await Promise.allSettled([
    bytesOf(fetches.read(NAME, BYTES.length, 0)),
    fetches.fetch(NAME, BYTES.length),
  ]);
  const full = { status: 'rejected', reason: { code: 'diskFull' } };
  expect(ended).toMatchObject([full, full]);
  expect(await filesIn(join(folder, 'incoming'))).toEqual([]);
  // The reserved space is free again.
  (await local.space.reserve(CAPACITY)).release();
});

test('a fetch leaves room for the log while others fill the disk', async () => {
  const room = { free: CAPACITY, total: CAPACITY };
  let writes = 0;
  const disk = diskWith(() => {
    writes += 1;
    if (writes === 3) room.free = CAPACITY * limits.reservedPart - 1;
  });
  const { fetches } = await fetchesWith({ ...disk, roomNow: () => room }, {});
  await expect(fetches.fetch(NAME, BYTES.length)).rejects.toMatchObject({ code: 'diskFull' });
  expect(writes).toBeLessThan(10);
});

test('a fetch fails when all members have stopped sending', async () => {
  let now = 0;
  const clock = (): number => (now += limits.pieceStallMs / 10);
  const { fetches } = await fetchesWith(systemDisk(new Semaphore(2)), {
    assigners: { ask: async () => ({ assigned: [], receivers: 0 }) },
    clock,
  });
  await expect(fetches.fetch(NAME, BYTES.length)).rejects.toMatchObject({ code: 'timedOut' });
});

test('a member reads only pieces that have arrived, and afterwards the stored blob', async () => {
  const rest = Promise.withResolvers<void>();
  const arrived = Promise.withResolvers<void>();
  const { fetches } = await fetchesWith(systemDisk(new Semaphore(2)), {
    peers: {
      async *readPiece(_from, _name, { start, end }) {
        if (start === 5 * PIECE) {
          arrived.resolve();
          await rest.promise;
        }
        yield new Uint8Array(BYTES.subarray(start, end));
      },
      take: async () => {},
    },
  });
  const fetching = fetches.fetch(NAME, BYTES.length);
  await arrived.promise;
  const piece = { start: PIECE, end: 2 * PIECE };
  const early = await fetches.openRange(NAME, piece);
  expect(early?.size).toBe(BYTES.length);
  expect(await fetches.openRange(NAME, { start: 5 * PIECE, end: 6 * PIECE })).toBeNull();
  expect(await fetches.openRange(NAME, { start: 0, end: Number.MAX_SAFE_INTEGER })).toBeNull();
  rest.resolve();
  await fetching;
  expect(await fetches.openRange(NAME, piece)).toBeNull();
  expect((await bytesOf(early!.stream)).equals(BYTES.subarray(PIECE, 2 * PIECE))).toBe(true);
});

test('a reader that leaves frees the members that send to its node', async () => {
  const reports: PiecesRequest[] = [];
  const { fetches } = await fetchesWith(systemDisk(new Semaphore(2)), {
    assigners: {
      async ask(request) {
        reports.push(request);
        const assigned = reports.length === 1 ? [0, 1].map((piece) => ({ piece, from: sender })) : [];
        return { assigned, receivers: 0 };
      },
    },
  });
  for await (const _ of fetches.read(NAME, BYTES.length, 0)) break;
  expect(reports.at(-1)).toMatchObject({ have: new Uint8Array(10), underWay: [], wanted: 0 });
});

test('a piece is no longer received from a member when another one is assigned to send it', async () => {
  const slow = 'slow' as NodeId;
  const reports: PiecesRequest[] = [];
  const stopped = Promise.withResolvers<void>();
  const { fetches } = await fetchesWith(systemDisk(new Semaphore(2)), {
    peers: {
      async *readPiece(from, _name, { start, end }, signal) {
        if (from === slow) {
          signal.addEventListener('abort', () => stopped.resolve());
          await stopped.promise;
        }
        yield new Uint8Array(BYTES.subarray(start, end));
      },
      take: async () => {},
    },
    assigners: {
      async ask(request) {
        reports.push(request);
        const lacking = [...request.have.keys()].filter((piece) => request.have[piece] === 0);
        const from = reports.length === 1 ? slow : sender;
        return { assigned: lacking.slice(0, 1).map((piece) => ({ piece, from })), receivers: 0 };
      },
    },
  });
  await fetches.fetch(NAME, BYTES.length);
  await stopped.promise;
  expect(reports.flatMap(({ avoid }) => avoid)).toEqual([]);
});
