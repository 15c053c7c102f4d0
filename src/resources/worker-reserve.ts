import { LIMITS } from '../base/limits.ts';
import type { Resources } from './resources.ts';

/** What a worker needs of its machine besides what it offers to jobs. */

/**
 * The environment variable that holds a worker's disk limit, as a size. A machine that uses more is terminated, even
 * if its file system has space left.
 */
export const DISK_LIMIT_VARIABLE = 'QUORATE_DISK_LIMIT';

/** The ratio of the disk space for jobs to the disk space for the worker's cache. */
const JOB_BYTES_PER_CACHED = 4;

/** The largest fraction of a machine's memory or disk that its worker reserves. It matters only on small machines. */
const RESERVE_PART_MAX = 1 / 3;

/**
 * Returns what to request from an engine so that the worker can offer `offered` to jobs. An amount of 0 means
 * unspecified, and stays 0.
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
