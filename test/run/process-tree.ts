import { readTextOrEmpty } from '../../node/platform/fs/files.ts';
import { allPids, readProcessStat } from '../../node/runner/processes/process-identity.ts';

export interface TreeProcess {
  readonly pid: number;
  /** Has the pid, the state and the command, and is indented by the depth in the tree. */
  readonly line: string;
}

/** Returns a process and its descendants, each before its children. Only Linux shows the descendants. */
export function processTree(root: number): readonly TreeProcess[] {
  const children = Map.groupBy(allPids(), (pid) => readProcessStat(pid)?.parent);
  const visit = (pid: number, indent: string): readonly TreeProcess[] => {
    const command = readTextOrEmpty(`/proc/${pid}/cmdline`).replaceAll(/[\s\0]+/g, ' ');
    const line = `${indent}${pid} ${readProcessStat(pid)?.state ?? '?'} ${command}`;
    return [{ pid, line }, ...(children.get(pid) ?? []).flatMap((child) => visit(child, `${indent}  `))];
  };
  return visit(root, '');
}
