import { basename, dirname } from 'node:path';
import type { GroupFiles } from '../../../../node/runner/cgroups/group-files.ts';

interface Group {
  readonly controllers: string[];
  readonly enabled: string[];
  readonly pids: number[];
  readonly written: Map<string, string>;
}

/** Behaves like the file system of control groups in version 2, with their rule about inner groups. */
export class UnifiedModel implements GroupFiles {
  readonly groups = new Map<string, Group>();
  /** The contents of files in /proc. */
  readonly proc = new Map<string, string>();

  /** @param groups the processes in each group */
  constructor(groups: Readonly<Record<string, readonly number[]>>) {
    for (const [folder, pids] of Object.entries(groups)) {
      const controllers = ['cpu', 'io', 'memory', 'pids'];
      this.groups.set(folder, { controllers, enabled: [], pids: [...pids], written: new Map() });
    }
  }

  create(folder: string): void {
    const controllers = [...this.#group(dirname(folder)).enabled];
    this.groups.set(folder, { controllers, enabled: [], pids: [], written: new Map() });
  }

  remove(folder: string): void {
    if (this.#group(folder).pids.length > 0) throw systemError('EBUSY');
    this.groups.delete(folder);
  }

  exists(path: string): boolean {
    if (this.groups.has(path)) return true;
    const [controller = ''] = basename(path).split('.');
    const group = dirname(path) === '/' ? undefined : this.groups.get(dirname(path));
    return group !== undefined && (controller === 'cgroup' || group.controllers.includes(controller));
  }

  /** What a restart of the node does to its service before systemd 254. */
  restartService(service: string, node: number): void {
    this.#group(service).enabled.splice(0);
    for (const child of this.childrenOf(service)) {
      this.#group(child).controllers.splice(0);
      this.#group(child).written.clear();
    }
    this.#move(node, service);
  }

  childrenOf(folder: string): readonly string[] {
    return [...this.groups.keys()].filter((other) => dirname(other) === folder && other !== folder);
  }

  read(path: string): string {
    if (this.proc.has(path)) return this.proc.get(path) ?? '';
    const { controllers, enabled, pids, written } = this.#group(dirname(path));
    switch (basename(path)) {
      case 'cgroup.controllers':
        return `${controllers.join(' ')}\n`;
      case 'cgroup.subtree_control':
        return `${enabled.join(' ')}\n`;
      case 'cgroup.procs':
        return pids.map((pid) => `${pid}\n`).join('');
      default:
        return written.get(basename(path)) ?? '';
    }
  }

  write(path: string, text: string): void {
    const folder = dirname(path);
    const group = this.#group(folder);
    const file = basename(path);
    if (file === 'cgroup.procs') return this.#move(Number(text) || process.pid, folder);
    if (file === 'cgroup.kill') return void group.pids.splice(0);
    if (file === 'cgroup.subtree_control') {
      if (group.pids.length > 0 && folder !== '/') throw systemError('EBUSY');
      group.enabled.push(text.slice(1));
      for (const child of this.childrenOf(folder)) this.#group(child).controllers.push(text.slice(1));
      return;
    }
    const controller = file.slice(0, file.indexOf('.'));
    if (!group.controllers.includes(controller) || folder === '/') throw systemError('ENOENT');
    group.written.set(file, text);
  }

  #move(pid: number, folder: string): void {
    const to = this.#group(folder);
    if (to.enabled.length > 0 && folder !== '/') throw systemError('EBUSY');
    for (const { pids } of this.groups.values()) if (pids.includes(pid)) pids.splice(pids.indexOf(pid), 1);
    to.pids.push(pid);
  }

  #group(folder: string): Group {
    const group = this.groups.get(folder);
    if (group === undefined) throw systemError('ENOENT');
    return group;
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}
