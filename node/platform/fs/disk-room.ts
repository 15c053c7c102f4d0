import { accessSync, constants, lstatSync, statfsSync, type Stats, type StatsFs } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { errorCode } from '../../../src/base/errors.ts';

/** The space of a file system, in bytes. */
export interface DiskRoom {
  readonly free: number;
  readonly total: number;
}

/** An amount of space: the fraction `part` of a file system's size, but at most `bytes`. */
export interface DiskShare {
  readonly part: number;
  readonly bytes: number;
}

const MIB = 1024 * 1024;
/** The unit of `blocks` in the result of stat(2), whatever the block size of the file system. */
const STAT_BLOCK_BYTES = 512;

/**
 * The free space below which jobs are ended. Preparing input files leaves at least this much free. The blob store
 * leaves more, so it never causes jobs to be ended.
 */
export const NEARLY_FULL: DiskShare = { part: 0.025, bytes: 256 * MIB };

/** The free space that a machine aims for when it removes cached input files after running out of space. */
export const AMPLE_FREE_SPACE: DiskShare = { part: 0.1, bytes: 2048 * MIB };

/** How long `diskUsage` may block the event loop. It uses synchronous calls because they are many times faster. */
const TURN_MS = 2;

export type DiskUnit = 'bytes' | 'inodes';

export function toRoom({ bavail, blocks, bsize }: StatsFs): DiskRoom {
  return { free: bavail * bsize, total: blocks * bsize };
}

/**
 * Returns the space on the file system that holds the path, which takes some microseconds.
 * @throws a system error
 */
export function roomNow(path: string): DiskRoom {
  return toRoom(statfsSync(path));
}

/** Returns the space like `roomNow`, and also the free and total number of inodes. */
export function roomWithInodes(path: string): { readonly bytes: DiskRoom; readonly inodes: DiskRoom } {
  const stats = statfsSync(path);
  return { bytes: toRoom(stats), inodes: { free: stats.ffree, total: stats.files } };
}

export function isReadOnly(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch (error) {
    return errorCode(error) === 'EROFS';
  }
}

export function isFreeBelow({ free, total }: DiskRoom, share: DiskShare): boolean {
  return free < shareInBytes(total, share);
}

export function shareInBytes(total: number, { part, bytes }: DiskShare): number {
  return Math.min(total * part, bytes);
}

/**
 * Returns what the files of a folder occupy, as far as they were found before the deadline.
 * @param deadline a time on the clock of `performance.now()`
 * @param unit what to count; `fileSizes` sums the lengths of the files, as the size of a stored tree does
 * @param onClosed called for each folder inside that this process may not read
 */
export async function diskUsage(
  folder: string,
  deadline: number,
  unit: DiskUnit | 'fileSizes' = 'bytes',
  onClosed: (folder: string) => void = () => {},
): Promise<number> {
  let used = 0;
  const folders = [folder];
  for (let at = folders.pop(); at !== undefined && performance.now() < deadline; at = folders.pop()) {
    const names = await readdir(at).catch((error: NodeJS.ErrnoException) => {
      // A folder that cannot be listed counts as empty, because the job may remove folders meanwhile.
      if (error.code === 'EACCES') onClosed(at);
      return [];
    });
    let turnEnd = performance.now() + TURN_MS;
    for (const name of names) {
      const stats = tryLstat(`${at}/${name}`);
      if (stats === undefined) continue;
      if (stats.isDirectory()) folders.push(`${at}/${name}`);
      if (unit === 'fileSizes') {
        used += stats.isFile() ? stats.size : 0;
      } else {
        // A file with other links, such as a blob, stays on the disk, so only this link's share of it counts.
        const links = stats.isDirectory() ? 1 : Math.max(stats.nlink, 1);
        used += (unit === 'bytes' ? stats.blocks * STAT_BLOCK_BYTES : 1) / links;
      }
      if (performance.now() < turnEnd) continue;
      if (turnEnd >= deadline) break;
      await nextTurn();
      turnEnd = performance.now() + TURN_MS;
    }
  }
  return used;
}

function tryLstat(path: string): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch {
    // The usage is an estimate, which leaves out a file that cannot be examined.
    return undefined;
  }
}
