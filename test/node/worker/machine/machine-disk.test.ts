import { mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { pino } from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import { endedAttempts, MachineDisk, usableBytes } from '../../../../node/worker/machine/machine-disk.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

/** A disk of 1,000 bytes, of which a tenth should be free. Each of three kinds of idle content has 200. */
function setUp(free: number) {
  const idle = [200, 200, 200];
  const room = { free, total: 1000 };
  const kinds = idle.map((_, kind) => ({
    async giveWay(freeBytes: number) {
      const removed = Math.min(idle[kind]!, freeBytes - room.free);
      idle[kind]! -= removed;
      room.free += removed;
    },
  }));
  const disk = new MachineDisk({ room: () => ({ ...room }), idle: () => kinds, logger: pino({ level: 'silent' }) });
  const write = (bytes: number) => async () => {
    if (bytes > room.free) throw new Fault('diskFull', 'full', { neededBytes: bytes });
  };
  return { disk, idle, room, write };
}

it('removes idle content in its order, and only as much as a write lacks', async () => {
  const { disk, idle, write } = setUp(100);
  await disk.withRoom(write(300));
  expect(idle).toEqual([0, 100, 200]);
});

it('removes nothing for a write that is larger than the disk', async () => {
  const { disk, idle, write } = setUp(100);
  await expect(disk.withRoom(write(1001))).rejects.toMatchObject({ code: 'diskFull' });
  expect(idle).toEqual([200, 200, 200]);
});

it('makes room for a blob store only if that is on the same disk', async () => {
  const { disk, idle } = setUp(100);
  expect(await disk.freeForStore(300, 2000)).toBe(0);
  expect(await disk.freeForStore(300, 1000)).toBe(300);
  expect(idle).toEqual([0, 100, 200]);
});

it('repeats a write for which another caller has made room', async () => {
  const { disk, write } = setUp(100);
  await expect(Promise.all([disk.withRoom(write(700)), disk.withRoom(write(700))])).resolves.toHaveLength(2);
});

it('repeats a large write if space has become free since its failure', async () => {
  const { disk, room, write } = setUp(100);
  await expect(disk.withRoom(() => write(900)().finally(() => (room.free = 1000)))).resolves.toBeUndefined();
});

it('makes room again for a write that has counted on what was removed for it', async () => {
  const { disk, write } = setUp(100);
  const sizes = [200, 500, 500];
  await disk.withRoom(() => write(sizes.shift()!)());
  expect(sizes).toEqual([]);
});

it('makes room for the requests of all running attempts', async () => {
  const { disk, idle } = setUp(300);
  expect(disk.reserve('ended', 200)).toBeNull();
  disk.release('ended');
  expect(disk.reserve('first', 200)).toBeNull();
  await disk.reserve('second', 50);
  expect(idle).toEqual([150, 200, 200]);
});

it('makes room for jobs that write more than they have requested', async () => {
  const { disk, idle } = setUp(40);
  await disk.watch();
  expect(idle).toEqual([140, 200, 200]);
});

it.each([
  [{ free: 5, total: 1000 }, 2],
  [{ free: 100, total: 1000 }, 0],
  [{ free: 0, total: 0 }, 0],
])('with the inodes %j, removes %i kinds of idle content', async (inodes, removed) => {
  const kind = { giveWay: vi.fn(async () => void (inodes.free += 60)) };
  const room = () => ({ free: 900, total: 1000 });
  const logger = pino({ level: 'silent' });
  await new MachineDisk({ room, inodes: () => inodes, idle: () => [kind, kind, kind], logger }).watch();
  expect(kind.giveWay).toHaveBeenCalledTimes(removed);
});

it('waits until the folders of ended attempts are removed', async () => {
  const removed = await makeTempFolder('removed');
  onTestFinished(() => removed.remove());
  mkdirSync(`${removed.path}/batch`);
  let checks = 0;
  const room = () => {
    if ((checks += 1) === 3) rmdirSync(`${removed.path}/batch`);
    return { free: 0, total: 1000 };
  };
  await endedAttempts(removed.path, room).giveWay(100);
  expect(checks).toBe(3);
});

it('offers the space of idle content after a restart', async () => {
  const data = await makeTempFolder('data');
  onTestFinished(() => data.remove());
  for (const name of ['images', 'caches', 'blobs']) {
    mkdirSync(`${data.path}/${name}`);
    writeFileSync(`${data.path}/${name}/file`, Buffer.alloc(2 ** 20, name));
  }
  const room = () => ({ free: 2 ** 20, total: 2 ** 30 });
  vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => void vi.restoreAllMocks());
  expect((await usableBytes(data.path, room)) / 2 ** 20).toBeCloseTo(3);
});
