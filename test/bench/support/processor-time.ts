import { readFile } from 'node:fs/promises';

export interface ProcessorTime {
  /** The user and system time of all threads of the process. */
  readonly ownMs: number;
  /** The time of the children that the process has reaped. */
  readonly childrenMs: number;
}

/** Linux counts in hundredths of a second, whatever the kernel's tick is. */
const TICK_MS = 10;
/** The position of `utime`, counted from after the name. The times are fields 14 to 17 of proc(5). */
const USER_TIME = 11;

/** What a process has used since it began. Linux only. */
export async function processorTimeOf(pid: number): Promise<ProcessorTime> {
  const text = await readFile(`/proc/${pid}/stat`, 'latin1');
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [user = 0, system = 0, childrenUser = 0, childrenSystem = 0] = fields
    .slice(USER_TIME, USER_TIME + 4)
    .map(Number);
  return { ownMs: (user + system) * TICK_MS, childrenMs: (childrenUser + childrenSystem) * TICK_MS };
}
