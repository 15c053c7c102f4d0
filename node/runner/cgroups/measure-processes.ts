import type { AttemptLimits } from '../../../src/jobs/attempt-limits.ts';
import type { GroupFiles } from './group-files.ts';

type Files = Pick<GroupFiles, 'read'>;

const RESIDENT_KIB = /^Rss(?:Anon|Shmem):\s+(\d+)/gm;
const PROPORTIONAL_KIB = /^Pss_(?:Anon|Shmem):\s+(\d+)/gm;

/** Which limit these processes exceed together, for a group whose controllers do not count all that they use. */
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

/** Without cached files. */
export function residentBytes(files: Files, pids: readonly number[]): number {
  return 1024 * total(pids, (pid) => sumOfFields(files, `/proc/${pid}/status`, RESIDENT_KIB));
}

/** This takes longer, but counts the pages that forked processes share only once. */
export function proportionalBytes(files: Files, pids: readonly number[]): number {
  return total(pids, (pid) => {
    const kib = sumOfFields(files, `/proc/${pid}/smaps_rollup`, PROPORTIONAL_KIB);
    return kib === null ? residentBytes(files, [pid]) : 1024 * kib;
  });
}

/** Null if the file has none of the fields, or if its process has ended or hides it. */
export function sumOfFields(files: Files, path: string, fields: RegExp): number | null {
  try {
    const found = files.read(path).matchAll(fields);
    return found.reduce<number | null>((sum, [, value]) => (sum ?? 0) + Number(value), null);
  } catch {
    return null;
  }
}

function total(pids: readonly number[], measure: (pid: number) => number | null): number {
  return pids.reduce((sum, pid) => sum + (measure(pid) ?? 0), 0);
}
