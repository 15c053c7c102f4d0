import type { AttemptLimits } from '../../../src/jobs/attempt-limits.ts';
import type { GroupFiles } from './group-files.ts';

/** Which limit these processes exceed together, for a group whose controllers do not count all that they use. */
export function exceededLimit(
  files: Pick<GroupFiles, 'read'>,
  pids: readonly number[],
  { memoryBytes, processes }: AttemptLimits,
): 'memory' | 'processes' | null {
  /** The sum of the matching fields; null if the process has ended or hides the file. */
  const read = (pid: number, file: string, fields: RegExp): number | null => {
    try {
      return files
        .read(`/proc/${pid}/${file}`)
        .matchAll(fields)
        .reduce((sum, [, value]) => sum + Number(value), 0);
    } catch {
      return null;
    }
  };
  const total = (measure: (pid: number) => number | null): number =>
    pids.reduce((sum, pid) => sum + (measure(pid) ?? 0), 0);
  if (processes !== null && total((pid) => read(pid, 'status', /^Threads:\s+(\d+)/gm)) > processes) return 'processes';
  const residentKib = (pid: number) => read(pid, 'status', /^Rss(?:Anon|Shmem):\s+(\d+)/gm);
  if (memoryBytes === null || total(residentKib) * 1024 <= memoryBytes) return null;
  // This takes longer, but counts the pages that forked processes share only once.
  const ownKib = (pid: number) => read(pid, 'smaps_rollup', /^Pss_(?:Anon|Shmem):\s+(\d+)/gm) ?? residentKib(pid);
  return total(ownKib) * 1024 > memoryBytes ? 'memory' : null;
}
