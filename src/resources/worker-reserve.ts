import { LIMITS } from '../base/limits.ts';
import type { Resources } from './resources.ts';

/** What a worker needs of its machine besides what it offers to jobs. */

/**
 * The variable with the disk usage, as a size, above which a worker's machine is ended although its file system has
 * more space.
 */
export const DISK_LIMIT_VARIABLE = 'QUORATE_DISK_LIMIT';

/** The cache gets one byte for this many that jobs get. */
const JOB_BYTES_PER_CACHED = 4;

/** A small machine reserves at most this part of itself. */
const RESERVE_PART_MAX = 1 / 3;

/**
 * Returns what to request from an engine so that the worker can offer this much. An amount of 0 is not declared, and
 * stays 0.
 */
export function withWorkerReserve(offered: Resources): Resources {
  const { memoryBytes, diskBytes } = offered;
  const cacheBytes = Math.min(Math.ceil(diskBytes / JOB_BYTES_PER_CACHED), LIMITS.blobSpaceBytes);
  return {
    ...offered,
    memoryBytes: memoryBytes === 0 ? 0 : memoryBytes + LIMITS.workerReservedMemoryBytes,
    diskBytes: diskBytes === 0 ? 0 : diskBytes + cacheBytes + LIMITS.workerReservedDiskBytes,
  };
}

/** Returns the part of a machine's memory that its worker offers to jobs. */
export function memoryForJobs(machineBytes: number): number {
  return without(machineBytes, LIMITS.workerReservedMemoryBytes);
}

/** Divides a machine's disk space, less the worker's reserve, between jobs and the cache. */
export function divideDisk(machineBytes: number): { readonly jobsBytes: number; readonly cacheBytes: number } {
  const rest = without(machineBytes, LIMITS.workerReservedDiskBytes);
  const cacheBytes = Math.min(Math.floor(rest / (JOB_BYTES_PER_CACHED + 1)), LIMITS.blobSpaceBytes);
  return { jobsBytes: rest - cacheBytes, cacheBytes };
}

function without(bytes: number, reserve: number): number {
  return bytes - Math.min(reserve, Math.floor(bytes * RESERVE_PART_MAX));
}
