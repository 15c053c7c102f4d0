import type { AttemptLimits } from '../../../src/jobs/attempt-limits.ts';
import type { GroupFiles } from './group-files.ts';

type Files = Pick<GroupFiles, 'read'>;

const RESIDENT_KIB = /^Rss(?:Anon|Shmem):\s+(\d+)/gm;
const PROPORTIONAL_KIB = /^Pss_(?:Anon|Shmem):\s+(\d+)/gm;

/**
 * Returns the limit that these processes exceed together, or null. It is for a group whose controllers do not count all
 * that they use.
 */
export function exceededLimit(
  files: Files,
  pids: readonly number[],
  { memoryBytes, processes }: AttemptLimits,
): 'memory' | 'processes' | null {
  const threads = (pid: number) => sumOfFields(files, `/proc/${pid}/status`, /^Threads:\s+(\d+)/gm);
  if (processes !== null && total(pids, threads) > processes) return 'processes';
  if (memoryBytes === null || residentBytes(files, pids) <= memoryBytes) return null;
  return proportionalBytes(files, pids) > memoryBytes ? 'memory' : null;
}

/** Returns the resident memory of the processes, without cached files. */
export function residentBytes(files: Files, pids: readonly number[]): number {
  return 1024 * total(pids, (pid) => sumOfFields(files, `/proc/${pid}/status`, RESIDENT_KIB));
}

/** Returns the memory of the processes like `residentBytes`, but counts shared pages only once, which takes longer. */
export function proportionalBytes(files: Files, pids: readonly number[]): number {
  return total(pids, (pid) => {
    const kib = sumOfFields(files, `/proc/${pid}/smaps_rollup`, PROPORTIONAL_KIB);
    return kib === null ? residentBytes(files, [pid]) : 1024 * kib;
  });
}

/** Returns the sum of the matching fields of a file, or null if it has none or cannot be read. */
export function sumOfFields(files: Files, path: string, fields: RegExp): number | null {
  try {
    const found = files.read(path).matchAll(fields);
    return found.reduce<number | null>((sum, [, value]) => (sum ?? 0) + Number(value), null);
  } catch {
    // The process may have ended, or may hide the file.
    return null;
  }
}

function total(pids: readonly number[], measure: (pid: number) => number | null): number {
  return pids.reduce((sum, pid) => sum + (measure(pid) ?? 0), 0);
}
