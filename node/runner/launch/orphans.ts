import { closeSync, openSync, readSync } from 'node:fs';
import { PR_SET_CHILD_SUBREAPER, type Libc } from '../system/libc.ts';

/** How this process handles processes whose parent, a child of this process, has ended. */
export interface OrphanTracker {
  /** Whether orphans become children of this process, which then has to reap them. */
  readonly areAdopted: boolean;
  /** Returns whether orphans may exist. */
  left(): 'nothing' | 'maybe';
  close(): void;
}

export function leaveOrphans(): OrphanTracker {
  return { areAdopted: false, left: () => 'maybe', close() {} };
}

/**
 * The size of one read of the list of children. Linux returns it in parts of less than a page, and only the first is
 * read.
 */
const PAGE_BYTES = 4096;
/**
 * With at most this many started children, even seven-digit pids fit into the first part, so any additional child is
 * visible there. With more children, reusing folders is not worth the cost.
 */
const STARTED_MAX = 500;

/**
 * Makes this process the parent of its descendants' orphans. Linux reparents orphans to the nearest ancestor that has
 * requested it, when their parent ends and before its exit is reported. So when the started children have ended, any
 * other remaining child is an orphan.
 */
export function adoptOrphans(libc: Pick<Libc, 'prctl'>, started: ReadonlyMap<number, unknown>): OrphanTracker {
  const fd = openChildren();
  if (libc.prctl(PR_SET_CHILD_SUBREAPER, 1n) !== 0) {
    if (fd !== null) closeSync(fd);
    return leaveOrphans();
  }
  const buffer = Buffer.alloc(PAGE_BYTES);
  return {
    areAdopted: true,
    left() {
      if (fd === null || started.size > STARTED_MAX) return 'maybe';
      const length = readSync(fd, buffer, 0, buffer.length, 0);
      if (length === buffer.length) return 'maybe';
      const pids = buffer.toString('latin1', 0, length).split(' ');
      return pids.every((pid) => pid === '' || started.has(Number(pid))) ? 'nothing' : 'maybe';
    },
    close() {
      libc.prctl(PR_SET_CHILD_SUBREAPER, 0n);
      if (fd !== null) closeSync(fd);
    },
  };
}

/**
 * Opens the list of this process's children, or returns null. Children are attached to the thread that started them,
 * which here is the main thread.
 */
function openChildren(): number | null {
  try {
    return openSync(`/proc/self/task/${process.pid}/children`, 'r');
  } catch {
    // Not every kernel provides the list. Without it, `left` always answers `maybe`.
    return null;
  }
}
