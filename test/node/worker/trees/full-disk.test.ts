import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { systemDisk } from '../../../../node/blobs/bytes/disk.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { checkDisk } from '../../../../node/blobs/local/open-local-store.ts';
import { DiskJobTrees } from '../../../../node/worker/trees/job-trees.ts';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { openStore, sample } from '../../blobs/support.ts';

const MIB = 1024 * 1024;
const TOTAL = 100 * MIB;
/** The free space that blobs leave on a disk of this size. */
const RESERVED = 5 * MIB;
const CAPACITY = 50 * MIB;

/** Job files with a store on a disk that reports its free space as the test says. */
async function setUp() {
  const folder = await tempFolder();
  const room = { free: TOTAL, total: TOTAL };
  const disk = { ...systemDisk(new Semaphore(4)), roomNow: () => room };
  const store = await openStore(join(folder, 'blobs'), { capacityBytes: CAPACITY, disk });
  const trees = await DiskJobTrees.open(
    {
      open: (name) => store.open(name, { start: 0, end: Number.MAX_SAFE_INTEGER }),
      readMany: () => expect.fail('no file is read'),
      readFolder: () => expect.fail('no folder is read'),
      putMany: (blobs, options) => store.putMany(blobs, options),
      putFile: (digest, path, options) => store.adopt(digest, path, options),
      checkDisk: (removable) => checkDisk(store, BLOB_LIMITS, removable),
    },
    { filesFolder: join(folder, 'files'), filesBytes: 0, outputBytes: CAPACITY },
  );
  const work = join(folder, 'work');
  const outputs = join(folder, 'outputs');
  for (const path of [work, outputs]) await mkdir(path);
  const keep = () => trees.keep({ work, outputs, patterns: [], keepUntil: 0, acknowledge: 'durable' });
  return { room, trees, store, outputs, keep };
}

test('outputs are refused on a full disk because of the machine, until it has space again', async () => {
  const { room, trees, store, outputs, keep } = await setUp();
  await writeFile(join(outputs, 'file'), 'text');
  room.free = RESERVED;
  const refusal = { code: 'diskFull', causedBy: 'machine' };
  await expect(keep()).rejects.toMatchObject(refusal);
  await expect(trees.checkDisk()).rejects.toMatchObject(refusal);
  room.free = RESERVED + BLOB_LIMITS.spaceStepBytes;
  await trees.checkDisk();
  expect(await readdir(store.layout.incoming)).toEqual([]);
  expect(await keep()).toMatchObject({ bytes: 4 });
});

test('a disk that only the files of an ended job fill counts as free, because they are removed', async () => {
  const { room, trees, outputs } = await setUp();
  await writeFile(join(outputs, 'file'), sample(1, 2 * BLOB_LIMITS.spaceStepBytes));
  room.free = RESERVED;
  await expect(trees.checkDisk()).rejects.toMatchObject({ code: 'diskFull' });
  expect(await trees.checkDisk([outputs])).toBeGreaterThan(BLOB_LIMITS.spaceStepBytes);
});

test('large outputs need no further space, because the disk holds them already', async () => {
  const { room, outputs, keep } = await setUp();
  await writeFile(join(outputs, 'file'), sample(1, 2 * MIB));
  room.free = RESERVED + MIB;
  expect(await keep()).toMatchObject({ bytes: 2 * MIB });
});

test('outputs beyond the limit for blobs are refused with its name before any is stored', async () => {
  const { store, outputs, keep } = await setUp();
  for (const number of [1, 2]) await writeFile(join(outputs, `${number}`), sample(number, 26 * MIB));
  await expect(keep()).rejects.toMatchObject({
    code: 'tooLarge',
    message: expect.stringContaining('--blob-space'),
    details: { limit: { name: 'blobSpaceBytes', value: CAPACITY } },
  });
  expect(store.index.blobs).toBe(0);
});
