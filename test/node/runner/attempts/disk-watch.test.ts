import { linkSync, mkdirSync, readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type DiskUnit, diskUsage } from '../../../../node/platform/fs/disk-room.ts';
import { DiskLimit } from '../../../../node/runner/attempts/disk-limit.ts';
import { DiskWatch } from '../../../../node/runner/attempts/disk-watch.ts';
import type { ResourceUser } from '../../../../node/runner/attempts/resource-users.ts';
import { silent, tempDataDir } from '../support.ts';
import { fakeUser } from './fake-user.ts';

const MIB = 2 ** 20;
const OPTIONS = { low: { part: 1, bytes: 100 * MIB }, needed: { part: 1, bytes: 500 * MIB }, excessBytes: 4 * MIB };
const OF_MACHINE = { outcome: 'lost', causedBy: 'machine', reason: expect.stringContaining('disk of this machine') };

/** Sizes are in MiB. */
function machine(free: number, limitMiB: number | null = null) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const disk = { free, inodes: 100_000, isReadOnly: false, ended: [] as string[], measurements: 0 };
  const sizes: Record<string, number> = {};
  const users: ResourceUser[] = [];
  const room = () => ({ free: disk.free * MIB, total: 100_000 * MIB });
  const usage = async (folder: string, _deadline: number, unit: DiskUnit = 'bytes') => {
    disk.measurements += 1;
    return (sizes[folder] ?? 0) * (unit === 'bytes' ? MIB : 1);
  };
  const folders = { dataDir: '/data', scratch: ['/tmp'] };
  const watch = new DiskWatch(
    {
      logger: silent,
      room: () => ({ bytes: room(), inodes: { free: disk.inodes, total: 100_000 } }),
      isReadOnly: () => disk.isReadOnly,
      limit: limitMiB === null ? null : new DiskLimit({ room, usage }, { ...folders, bytes: limitMiB * MIB }),
      users: () => users,
      endedFolders: () => disk.ended,
      usage,
    },
    OPTIONS,
  );
  const add = (used: number, requested = 0) => {
    const user = fakeUser({ diskBytes: requested * MIB });
    sizes[user.folder] = used;
    users.push(user);
    return user;
  };
  return { disk, sizes, watch, add };
}

test('ends the job that exceeds its request by the most, and blames neither its neighbours nor the machine', async () => {
  const { add, disk, watch } = machine(1);
  const large = add(800, 750);
  const worst = add(400, 100);
  const small = add(200);
  await watch.look();
  await watch.look();
  expect(worst.kills).toEqual([{ outcome: 'failed', reason: expect.stringContaining('used 400 MiB') }]);
  expect(large.kills).toEqual([]);
  expect(small.kills).toEqual([]);
  expect(watch.fault()).toBeNull();
  disk.free = 401;
  expect(await watch.explain(worst)).toEqual(worst.kills[0]);
  expect(await watch.explain(small)).toEqual({ outcome: 'lost', reason: expect.stringContaining('nearly full') });
  vi.advanceTimersByTime(3_000);
  expect(watch.explain(large)).toBeNull();
});

test('blames a job that has filled the disk and failed before it was seen', async () => {
  const { add, watch } = machine(0);
  expect(await watch.explain(add(900))).toMatchObject({ outcome: 'failed' });
});

test('ends no job while there is space, or when that would free little', async () => {
  for (const [free, requested] of [
    [101, 0],
    [1, 897],
  ] as const) {
    const { add, watch } = machine(free);
    const job = add(900, requested);
    await watch.look();
    expect(job.kills).toEqual([]);
    expect(watch.fault()).toBeNull();
  }
});

test('a machine that something else has filled takes no jobs until it has room for them', async () => {
  const { add, disk, watch } = machine(90);
  const job = add(200);
  await watch.look();
  expect(job.kills).toEqual([]);
  expect(watch.fault()).toEqual(expect.stringContaining('90 MiB are free, and it needs 500 MiB'));
  expect(await watch.explain(job)).toEqual(OF_MACHINE);
  disk.free = 10;
  await watch.look();
  expect(job.kills).toEqual([OF_MACHINE]);
  disk.free = 499;
  expect(watch.fault()).not.toBeNull();
  disk.free = 500;
  expect(watch.fault()).toBeNull();
});

test('outputs that are being stored are no fault of the machine', async () => {
  const { disk, sizes, watch } = machine(1);
  disk.ended = ['ended'];
  sizes['ended'] = 900;
  await watch.look();
  expect(watch.fault()).toBeNull();
});

test('a failure on a read-only disk is that of the machine', () => {
  const { add, disk, watch } = machine(900);
  disk.isReadOnly = true;
  expect(watch.explain(add(0))).toEqual(OF_MACHINE);
});

test('treats inodes like space, where the file system counts them', async () => {
  const { add, disk, watch } = machine(900);
  disk.inodes = 0;
  await watch.look();
  expect(watch.fault()).toBeNull();
  disk.inodes = 5;
  await watch.look();
  expect(watch.fault()).toContain('5 inodes are free');
  const job = add(90_000);
  await watch.look();
  expect(job.kills).toEqual([{ outcome: 'failed', reason: expect.stringContaining('90000 inodes') }]);
});

test('ends a job before a limit that the file system does not show, and measures only when needed', async () => {
  const { add, disk, sizes, watch } = machine(50_000, 2_000);
  sizes['/tmp'] = 7_000;
  await watch.look();
  const job = add(1_000);
  sizes['/data'] = 1_000;
  disk.free = 49_000;
  disk.measurements = 0;
  await watch.look();
  expect(disk.measurements).toBe(0);
  // Another Pod writes.
  disk.free = 40_000;
  await watch.look();
  expect(job.kills).toEqual([]);
  sizes['/tmp'] = 7_950;
  disk.free = 39_050;
  await watch.look();
  expect(job.kills).toMatchObject([{ outcome: 'failed' }]);
  expect(watch.explain(add(0))).toBeNull();
});

test.runIf(process.platform === 'linux')(
  'removes only the files that a plain job is writing in a shared folder',
  async () => {
    const scratch = realpathSync(tempDataDir());
    const dependencies = { room: () => ({ free: 1, total: 1 }), usage: diskUsage };
    const limit = new DiskLimit(dependencies, { bytes: 1, dataDir: '/data', scratch: [scratch] });
    const user = fakeUser({}, { pids: () => [process.pid], startedAt: -60_000 });
    writeFileSync(join(scratch, 'read'), '');
    await using _read = await open(join(scratch, 'read'));
    await using _written = await open(join(scratch, 'written'), 'w');
    limit.filesOutside({ ...user, isPlain: false }).remove();
    limit.filesOutside({ ...user, startedAt: performance.now() + 60_000 }).remove();
    expect(readdirSync(scratch)).toHaveLength(2);
    limit.filesOutside(user).remove();
    expect(readdirSync(scratch)).toEqual(['read']);
  },
);

test('a file with several links counts in part for each', async () => {
  const base = tempDataDir();
  mkdirSync(join(base, 'work/deep'), { recursive: true });
  writeFileSync(join(base, 'work/deep/file'), Buffer.alloc(MIB, 1));
  linkSync(join(base, 'work/deep/file'), join(base, 'blob'));
  expect((await diskUsage(join(base, 'work'), Infinity)) / MIB).toBeCloseTo(0.5, 1);
  expect(await diskUsage(base, Infinity, 'inodes')).toBe(3);
});

test('does not blame the machine for a job with more files than can be counted in time', async () => {
  const { add, watch } = machine(1);
  const job = add(200);
  const looking = watch.look();
  vi.advanceTimersByTime(2_000);
  await looking;
  expect(job.kills).toEqual([{ outcome: 'lost', reason: expect.any(String) }]);
  expect(watch.fault()).toBeNull();
});
