// A process can set every time of a file except its ctime, so a file with the same inode and ctime is unchanged. Kept
// inputs and caches rely on that. It holds only under the two conditions here.
import { chmodSync, lstatSync, statfsSync } from 'node:fs';
import { sleep } from '../../../src/async/sleep.ts';

/**
 * The file systems of Linux that set the ctime before any change, by the type that `statfs` reports. Others, such as
 * tmpfs, ZFS and NFS, set it late or never for a write through a memory map.
 */
const EXACT_FILE_SYSTEMS = { ext4: 0xef53, xfs: 0x58465342, btrfs: 0x9123683e, f2fs: 0xf2f52010 };
const OVERLAY_FILE_SYSTEM = 0x794c7630;
const CLOCK_POLL_MS = 1;
/** The tick of the coarsest clock that any file system has. */
const CLOCK_TICK_MAX_MS = 2_000;

/**
 * Returns whether the file system of a path shows every change of a file in its ctime.
 * @throws a system error
 */
export function showsAllChanges(path: string): boolean {
  return process.platform === 'linux' && Object.values(EXACT_FILE_SYSTEMS).includes(statfsSync(path).type);
}

/**
 * Returns whether the file system of a path is one of Linux whose ctime can miss a change. An overlay, as in a
 * container, has the times of the file system below it, which cannot be seen and is nearly always exact.
 * @throws a system error
 */
export function hidesChanges(path: string): boolean {
  return process.platform === 'linux' && !showsAllChanges(path) && statfsSync(path).type !== OVERLAY_FILE_SYSTEM;
}

/**
 * Waits until a change gets another ctime than all earlier ones. The clock of a file system is coarse, so a file that is
 * changed again within one tick keeps its time.
 * @param readClock returns the time that a change would get now
 * @throws Error if the clock stands still
 */
export async function untilNextTick(readClock: () => number): Promise<void> {
  const first = readClock();
  for (let waitedMs = 0; readClock() === first; waitedMs += CLOCK_POLL_MS) {
    if (waitedMs > CLOCK_TICK_MAX_MS) throw new Error('the clock of the file system does not advance');
    await sleep(CLOCK_POLL_MS);
  }
}

/** Returns a function that reads the clock of a file system, by setting the mode that a folder already has. */
export function clockAt(folder: string): () => number {
  const { mode } = lstatSync(folder);
  return () => {
    chmodSync(folder, mode);
    return lstatSync(folder).ctimeMs;
  };
}
