import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { allPidsIfReadable } from './all-pids.ts';
import { type ProcessStat, readProcessStat } from './process-identity.ts';

/** Returns the pids of the children of a process. */
export type ChildrenOf = (pid: number) => readonly number[];

/** Most kernels list the children of a process. Where they do not, all processes are read once. */
export function openProcessTree(): ChildrenOf {
  return existsSync(childrenFile(process.pid, process.pid)) ? listedChildren : searchedChildren();
}

/** Null for a process that has ended, also if it was not reaped yet. */
export function readLiveProcess(pid: number): ProcessStat | null {
  const stat = readProcessStat(pid);
  return stat === null || stat.state === 'Z' ? null : stat;
}

/** Children belong to the thread that started them. In this process that is the main thread, which also adopts orphans. */
function listedChildren(pid: number): readonly number[] {
  try {
    const threads = pid === process.pid ? [pid] : readdirSync(`/proc/${pid}/task`);
    return threads.flatMap((thread) =>
      readFileSync(childrenFile(pid, thread), 'latin1').split(' ').filter(Boolean).map(Number),
    );
  } catch {
    // The process has ended, and this process has adopted its children.
    return [];
  }
}

function searchedChildren(): ChildrenOf {
  const children = new Map<number, number[]>();
  for (const pid of allPidsIfReadable()) {
    const parent = readProcessStat(pid)?.parent;
    if (parent !== undefined) children.set(parent, [...(children.get(parent) ?? []), pid]);
  }
  return (pid) => children.get(pid) ?? [];
}

function childrenFile(pid: number, thread: number | string): string {
  return `/proc/${pid}/task/${thread}/children`;
}
