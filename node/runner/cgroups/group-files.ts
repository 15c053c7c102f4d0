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

/** The file system of control groups, or a model of it in tests. All functions throw system errors. */
export interface GroupFiles {
  /** Creates a group. */
  create(folder: string): void;
  /** Removes a group without processes and groups in it. */
  remove(folder: string): void;
  exists(path: string): boolean;
  /** The groups in a group. */
  childrenOf(folder: string): readonly string[];
  /** Opens the file each time: version 1 repeats an old list of processes to those who keep it open. */
  read(path: string): string;
  write(path: string, text: string): void;
}

export const GROUP_FILES: GroupFiles = {
  create: (folder) => mkdirSync(folder),
  remove: (folder) => rmdirSync(folder),
  exists: (path) => existsSync(path),
  childrenOf(folder) {
    // The kernel counts them as links, which saves reading the folder.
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

/** Does nothing if the process has ended. */
export function moveProcess(files: GroupFiles, pid: number, folder: string): void {
  try {
    files.write(`${folder}/cgroup.procs`, String(pid));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
