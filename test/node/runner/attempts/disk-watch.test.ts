import { linkSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { AttemptKey } from '../../../../node/platform/attempts/attempt-layout.ts';
import { diskUsage } from '../../../../node/platform/fs/disk-usage.ts';
import { DiskWatch } from '../../../../node/runner/attempts/disk-watch.ts';
import { randomJob, silent, tempDataDir } from '../support.ts';

const KIB = 1024;
const OPTIONS = { low: { part: 0.1, bytes: 1024 ** 4 }, excessBytes: 50 * KIB };

/** @param free in percent */
function watch(free: number) {
  const disk = { free, total: 100 };
  const ended: { readonly key: AttemptKey; readonly reason: string }[] = [];
  const users: { readonly key: AttemptKey; readonly folder: string; readonly requested: number }[] = [];
  const base = tempDataDir();
  const add = (kib: number, requestedKib: number) => {
    const key = { job: randomJob(), attempt: 1 };
    const folder = join(base, key.job);
    mkdirSync(join(folder, 'work/deep'), { recursive: true });
    writeFileSync(join(folder, 'work/deep/file'), Buffer.alloc(kib * KIB, 1));
    users.push({ key, folder, requested: requestedKib * KIB });
    return { key, folder };
  };
  const end = (key: AttemptKey, reason: string) => ended.push({ key, reason });
  return {
    add,
    ended,
    disk,
    base,
    watch: new DiskWatch({ logger: silent, room: () => disk, users: () => users, usage: diskUsage, end }, OPTIONS),
  };
}

test('ends the job that exceeds its requested disk space by the most', async () => {
  const { add, ended, watch: disk } = watch(5);
  add(800, 750);
  const { key } = add(400, 100);
  add(200, 0);
  await disk.look(performance.now());
  expect(ended).toMatchObject([{ key, reason: expect.stringContaining('disk of this machine was nearly full') }]);
  await disk.look(performance.now());
  expect(ended).toHaveLength(1);
});

test('ends no job while there is space, or when that would free little', async () => {
  const full = watch(5);
  full.add(40, 0);
  full.add(300, 300);
  const { folder } = full.add(80, 0);
  linkSync(join(folder, 'work/deep/file'), join(full.base, 'blob'));
  await full.watch.look(performance.now());
  expect(full.ended).toEqual([]);
  const roomy = watch(50);
  roomy.add(400, 0);
  await roomy.watch.look(performance.now());
  expect(roomy.ended).toEqual([]);
});
