import { type StatsFs, statfsSync } from 'node:fs';

/** The space of a file system, in bytes. */
export interface Room {
  readonly free: number;
  readonly total: number;
}

/** A part of a file system's size, up to a number of bytes. */
export interface DiskShare {
  readonly part: number;
  readonly bytes: number;
}

const MIB = 1024 * 1024;

/**
 * Jobs are ended while less than this is free, and input files leave as much. Blobs leave more free, so they are no
 * reason to end jobs.
 */
export const NEARLY_FULL: DiskShare = { part: 0.025, bytes: 256 * MIB };

export function roomOf({ bavail, blocks, bsize }: StatsFs): Room {
  return { free: bavail * bsize, total: blocks * bsize };
}

/** The space on the file system that holds the path. It takes some microseconds. @throws a system error */
export function roomNow(path: string): Room {
  return roomOf(statfsSync(path));
}

export function isFreeBelow({ free, total }: Room, { part, bytes }: DiskShare): boolean {
  return free < Math.min(total * part, bytes);
}
