import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { LogRoom } from '../../../../node/server/storage/log-room.ts';
import { openLogStore } from '../../../../node/server/storage/log-store.ts';
import { hardState, range, request } from './log-builders.ts';
import { tempFolder } from './temp-folder.ts';

const logger = pino({ level: 'silent' });
const TOTAL = 1_000_000;

async function fullDisk({ waitMs }: { readonly waitMs: number }) {
  const dataDir = await tempFolder();
  const disk = { free: 0, total: TOTAL };
  const warnings = new NodeWarnings(logger);
  const room = new LogRoom({ logger, warnings, room: () => ({ ...disk }) }, { dataDir, waitMs });
  const reserve = join(dataDir, 'reserve');
  writeFileSync(reserve, 'reserved');
  return { dataDir, disk, room, reserve, warnings };
}

test('the log waits on a full disk until its jobs are terminated, and keeps the reserve', async () => {
  const { dataDir, disk, room, reserve } = await fullDisk({ waitMs: 1e9 });
  const asked = Promise.withResolvers<void>();
  const ensureRoom = () => {
    asked.resolve();
    return room.ensure();
  };
  const log = await openLogStore(join(dataDir, 'log'), { ensureRoom });
  let isWritten = false;
  const written = log
    .persist(request({ hardState: hardState(1), entries: range(1, 2) }))
    .then(() => (isWritten = true));
  await asked.promise;
  expect(isWritten).toBe(false);
  disk.free = TOTAL / 2;
  await written;
  expect(existsSync(reserve)).toBe(true);
  await log.close();
});

test('a node warns while it has no reserve', async () => {
  const { disk, room, warnings } = await fullDisk({ waitMs: 0 });
  await room.makeReserve();
  expect(warnings.list()).toMatchObject([{ code: 'noLogReserve' }]);
  disk.free = TOTAL;
  await room.makeReserve();
  expect(warnings.list()).toEqual([]);
});

test('the reserve is released if the disk stays full, and created again once it has space', async () => {
  const { disk, room, reserve } = await fullDisk({ waitMs: 0 });
  await room.ensure();
  expect(existsSync(reserve)).toBe(false);
  await room.makeReserve();
  expect(existsSync(reserve)).toBe(false);
  disk.free = TOTAL / 2;
  await room.makeReserve();
  expect(statSync(reserve).size).toBe(TOTAL * 0.02);
});

test('a start on a full disk removes unneeded files, and releases the reserve if that is not enough', async () => {
  const { disk, room, reserve } = await fullDisk({ waitMs: 1e9 });
  await room.prepareStart(async () => void (disk.free = TOTAL / 2));
  expect(existsSync(reserve)).toBe(true);
  disk.free = 0;
  await room.prepareStart(async () => {});
  expect(existsSync(reserve)).toBe(false);
});
