import { expect, test } from 'vitest';
import { systemDisk } from '../../../../node/blobs/bytes/disk.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import { Space, type SpaceDependencies } from '../../../../node/blobs/bytes/space.ts';

const GIB = 1024 ** 3;
const MARGIN = BLOB_LIMITS.diskMarginBytes;
const FULL = { code: 'diskFull' };

/** The space for blobs on a disk with this many free bytes besides those for the log. */
function spaceOn(free: number, expectShare: SpaceDependencies['expectShare'] = async () => {}) {
  const room = { free: free + BLOB_LIMITS.reservedBytes, total: 100 * GIB };
  const disk = { ...systemDisk(new Semaphore(1)), roomNow: () => room };
  const space = new Space(
    { disk, folder: '/', used: () => 0, evict: async () => 0, expectShare },
    { capacityBytes: 100 * GIB, limits: BLOB_LIMITS },
  );
  return { room, space };
}

test('blobs that do not fit on the disk together are not both accepted', async () => {
  const { space } = spaceOn(10 * GIB);
  const first = await space.reserve(8 * GIB);
  await expect(space.reserve(8 * GIB)).rejects.toMatchObject(FULL);
  await expect(space.expectDisk(3 * GIB)).rejects.toMatchObject(FULL);
  // A file that is on the disk already takes no more of it.
  (await space.reserve(8 * GIB, { newOnDisk: 0 })).release();
  first.release();
  await space.reserve(8 * GIB);
});

test('bytes that were written count only once', async () => {
  const { room, space } = spaceOn(10 * GIB);
  const first = await space.reserve(8 * GIB);
  room.free -= 6 * GIB;
  first.wrote(6 * GIB);
  const second = await space.reserve(2 * GIB);
  await expect(space.reserve(1)).rejects.toMatchObject(FULL);
  first.shrinkTo(6 * GIB);
  (await space.reserve(2 * GIB)).release();
  first.release();
  second.release();
  await space.reserve(4 * GIB);
});

test('a blob with reserved space is refused when others have filled the disk', async () => {
  const { room, space } = spaceOn(10 * GIB);
  const reservation = await space.reserve(8 * GIB);
  await reservation.growTo(1);
  room.free = BLOB_LIMITS.reservedBytes - 1;
  await expect(reservation.growTo(2)).rejects.toMatchObject(FULL);
});

test('the unfinished uploads of a team count together, until they end', async () => {
  const full = new Error('over its share');
  const { space } = spaceOn(100 * GIB, async (_, part) => (part > 0.5 ? Promise.reject(full) : undefined));
  const first = await space.reserve(30 * GIB, { project: 'a/web' });
  const second = await space.reserve(0, { project: 'a/api' });
  await second.growTo(20 * GIB);
  await expect(space.reserve(1, { project: 'a' })).rejects.toBe(full);
  await expect(second.growTo(21 * GIB)).rejects.toBe(full);
  // Neither other teams nor the outputs of its jobs are affected.
  await space.reserve(10 * GIB, { project: 'b' });
  await space.reserve(1, { project: 'a', keepUntil: 1 });
  first.release();
  await space.reserve(30 * GIB, { project: 'a' });
});

test('a store is nearly full if its disk is, but still asks for the copies that fit', () => {
  const { room, space } = spaceOn(10 * GIB);
  expect(space.isNearlyFull).toBe(false);
  expect(space.isFull).toBe(false);
  room.free = 2 * GIB;
  expect(space.isNearlyFull).toBe(true);
  expect(space.isFull).toBe(false);
});

test('a store that has just evicted is nearly full, but still asks for the copies that fit', () => {
  const disk = { ...systemDisk(new Semaphore(1)), roomNow: () => ({ free: 100 * GIB, total: 200 * GIB }) };
  const space = new Space(
    { disk, folder: '/', used: () => 63 * GIB, evict: async () => 0, expectShare: async () => {} },
    { capacityBytes: 64 * GIB, limits: BLOB_LIMITS },
  );
  expect(space.isNearlyFull).toBe(true);
  expect(space.isFull).toBe(false);
});

test('a blob is not refused because another one arrives during the eviction', async () => {
  let used = 9;
  const evict: SpaceDependencies['evict'] = async ({ least }) => {
    used -= least;
    // The other blob is in the index now, and its put has not released its reservation yet.
    if (evictions.push(least) === 1) used += 1;
    return least;
  };
  const evictions: number[] = [];
  const disk = { ...systemDisk(new Semaphore(1)), roomNow: () => ({ free: GIB, total: GIB }) };
  const dependencies = { disk, folder: '/', used: () => used, evict, expectShare: async () => {} };
  const space = new Space(dependencies, { capacityBytes: 10, limits: BLOB_LIMITS });
  await space.reserve(1);
  await space.reserve(2);
  expect(evictions).toEqual([2, 1]);
});

test.each([
  {
    disk: 'that others write to is evicted from until the blob fits',
    gained: [-1, 3, 2],
    evicted: [4, 5 + MARGIN, 2 + MARGIN],
    fits: true,
  },
  {
    disk: 'on which deleting frees nothing is evicted from only a few times',
    gained: [],
    evicted: [4, 4 + MARGIN, 4 + MARGIN, 4 + MARGIN],
    fits: false,
  },
])('a disk $disk', async ({ gained, evicted, fits }) => {
  let free = BLOB_LIMITS.reservedBytes;
  const evictions: number[] = [];
  const evict: SpaceDependencies['evict'] = async ({ bytes }) => {
    free += gained[evictions.length] ?? 0;
    evictions.push(bytes);
    return bytes;
  };
  const disk = { ...systemDisk(new Semaphore(1)), roomNow: () => ({ free, total: 100 * GIB }) };
  const dependencies = { disk, folder: '/', used: () => 0, evict, expectShare: async () => {} };
  const space = new Space(dependencies, { capacityBytes: GIB, limits: BLOB_LIMITS });
  const [reserved] = await Promise.allSettled([space.reserve(4)]);
  expect(reserved.status).toBe(fits ? 'fulfilled' : 'rejected');
  expect(evictions).toEqual(evicted);
});

test('a disk on which an eviction takes more room than the shortfall is freed by a margin', async () => {
  const indexWrites = 100_000;
  let free = BLOB_LIMITS.reservedBytes;
  const evict: SpaceDependencies['evict'] = async ({ bytes }) => {
    free += bytes - indexWrites;
    return bytes;
  };
  const disk = { ...systemDisk(new Semaphore(1)), roomNow: () => ({ free, total: 100 * GIB }) };
  const dependencies = { disk, folder: '/', used: () => 0, evict, expectShare: async () => {} };
  const space = new Space(dependencies, { capacityBytes: GIB, limits: BLOB_LIMITS });
  await expect(space.reserve(4000)).resolves.toBeDefined();
});
