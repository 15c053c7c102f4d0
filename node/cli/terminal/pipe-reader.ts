import { fstatSync, lstatSync, readdirSync, readlinkSync } from 'node:fs';

/**
 * The process that reads a pipe, as Linux shows it in /proc. Node reports that a reader has gone only after a write, and
 * a program that has nothing to write would keep the shell waiting.
 */
export class PipeReader {
  /** For example `pipe:[4711]`. */
  readonly #pipe: string;
  /** A file descriptor of the reader: `/proc/PID/fd/N`. */
  #found: string;

  private constructor(pipe: string, found: string) {
    this.#pipe = pipe;
    this.#found = found;
  }

  /** @returns null when the file is not a pipe, or when its reader is not visible to this process */
  static of(fd: number): PipeReader | null {
    if (process.platform !== 'linux' || !fstatSync(fd).isFIFO()) return null;
    const pipe = linkAt(`/proc/self/fd/${fd}`);
    const found = pipe === null ? null : findReader(pipe);
    return pipe === null || found === null ? null : new PipeReader(pipe, found);
  }

  /** Whether the pipe still has a reader; another process may have inherited it. */
  exists(): boolean {
    if (linkAt(this.#found) === this.#pipe) return true;
    const next = findReader(this.#pipe);
    this.#found = next ?? this.#found;
    return next !== null;
  }
}

function findReader(pipe: string): string | null {
  const pids = namesIn('/proc').filter((name) => /^\d+$/.test(name));
  // Shells start the programs of a pipeline one after another.
  const distance = (pid: string): number => Math.abs(Number(pid) - process.pid);
  for (const pid of pids.toSorted((a, b) => distance(a) - distance(b))) {
    for (const fd of namesIn(`/proc/${pid}/fd`)) {
      const path = `/proc/${pid}/fd/${fd}`;
      if (linkAt(path) === pipe && isReadable(path)) return path;
    }
  }
  return null;
}

/** The permissions of the link are those with which the file was opened. */
function isReadable(path: string): boolean {
  return ((lstatSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o400) !== 0;
}

/** None for a process that has ended or belongs to another user. */
function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

function linkAt(path: string): string | null {
  try {
    return readlinkSync(path);
  } catch {
    return null;
  }
}
