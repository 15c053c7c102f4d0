import {
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import { readSystemFile } from '../../platform/fs/files.ts';

/** The file system of control groups, or a model of it in tests. All functions throw system errors. */
export interface GroupFiles {
  /** Creates a group. */
  create(folder: string): void;
  /** Removes a group without processes and groups in it. */
  remove(folder: string): void;
  exists(path: string): boolean;
  /** Returns the folders of the groups in a group. */
  childrenOf(folder: string): readonly string[];
  /**
   * Reads a file, which it opens each time: version 1 repeats an old list of processes to a reader that keeps it open.
   */
  read(path: string): string;
  write(path: string, text: string): void;
}

export const GROUP_FILES: GroupFiles = {
  create: (folder) => mkdirSync(folder),
  remove: (folder) => rmdirSync(folder),
  exists: (path) => existsSync(path),
  childrenOf(folder) {
    // The kernel counts inner groups as links, which saves reading the folder.
    if (statSync(folder).nlink === 2) return [];
    const entries = readdirSync(folder, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => `${folder}/${name}`);
  },
  read: (path) => readFileSync(path, 'latin1'),
  write(path, text) {
    const fd = openSync(path, constants.O_WRONLY);
    try {
      writeSync(fd, text);
    } finally {
      closeSync(fd);
    }
  },
};

/** The folders of the control groups that a process belongs to. */
export interface ProcessGroups {
  /** The group of version 2, which has all controllers, or null where that version is not mounted. */
  readonly unified: string | null;
  /** The groups of version 1, by the name of the controller. Several controllers may share a folder. */
  readonly byController: ReadonlyMap<string, string>;
}

interface Mount {
  /** The group that is mounted; in a container this may be its own one. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly options: readonly string[];
}

/** Moves a process into a group, unless it has ended. */
export function moveProcess(files: GroupFiles, pid: number, folder: string): void {
  try {
    files.write(`${folder}/cgroup.procs`, String(pid));
  } catch (error) {
    if (errorCode(error) !== 'ESRCH') throw error;
  }
}

/**
 * Returns the control groups of a process.
 * @param root replaces `/` in tests
 */
export function findGroups(pid: number | 'self', root = '/'): ProcessGroups {
  const mounts = readSystemFile(root, 'proc/self/mountinfo').split('\n').flatMap(parseMount);
  let unified: string | null = null;
  const byController = new Map<string, string>();
  for (const line of readSystemFile(root, `proc/${pid}/cgroup`).split('\n')) {
    const [, hierarchy, controllers = '', path] = /^(\d+):([^:]*):(\/.*)$/.exec(line) ?? [];
    if (path === undefined) continue;
    if (hierarchy === '0') {
      const mount = mounts.find(({ type }) => type === 'cgroup2');
      if (mount !== undefined) unified = join(root, groupFolder(mount, path));
      continue;
    }
    for (const controller of controllers.split(',')) {
      const mount = mounts.find(({ type, options }) => type === 'cgroup' && options.includes(controller));
      if (mount !== undefined) byController.set(controller, join(root, groupFolder(mount, path)));
    }
  }
  return { unified, byController };
}

/** Parses a line of proc_pid_mountinfo(5). Returns an empty list unless the line is a mount of control groups. */
function parseMount(line: string): readonly Mount[] {
  const [left = '', right = ''] = line.split(' - ');
  const [, , , root, point] = left.split(' ');
  const [type, , options = ''] = right.split(' ');
  if (root === undefined || point === undefined || (type !== 'cgroup' && type !== 'cgroup2')) return [];
  return [{ root: unescape(root), point: unescape(point), type, options: options.split(',') }];
}

/** Decodes a path of mountinfo, in which blanks, tabs, line breaks and backslashes are written as octal numbers. */
function unescape(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}

function groupFolder({ root, point }: Mount, path: string): string {
  const inside = root !== '/' && (path === root || path.startsWith(`${root}/`)) ? path.slice(root.length) : path;
  return inside === '/' ? point : join(point, inside);
}
