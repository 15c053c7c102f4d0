import { accessSync, constants, type StatsFs, statfsSync } from 'node:fs';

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

/** A machine that has run out of space removes cached input files until this is free. */
export const AMPLE: DiskShare = { part: 0.1, bytes: 2048 * MIB };

export function roomOf({ bavail, blocks, bsize }: StatsFs): Room {
  return { free: bavail * bsize, total: blocks * bsize };
}

/** The space on the file system that holds the path. It takes some microseconds. @throws a system error */
export function roomNow(path: string): Room {
  return roomOf(statfsSync(path));
}

/** As `roomNow`, and the same for inodes. */
export function roomWithInodes(path: string): { readonly bytes: Room; readonly inodes: Room } {
  const stats = statfsSync(path);
  return { bytes: roomOf(stats), inodes: { free: stats.ffree, total: stats.files } };
}

export function isReadOnly(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EROFS';
  }
}

export function isFreeBelow({ free, total }: Room, share: DiskShare): boolean {
  return free < shareOf(total, share);
}

export function shareOf(total: number, { part, bytes }: DiskShare): number {
  return Math.min(total * part, bytes);
}
