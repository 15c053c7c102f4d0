import { fstatSync, lstatSync, readdirSync, readlinkSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { styleText } from 'node:util';

export type Style = 'plain' | 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'inverse';

type OutputStream = Writable & {
  readonly fd?: number;
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
};

/** How often it is checked whether a pipe still has a reader. */
const READER_CHECK_MS = 100;

/**
 * One of the program's two output streams. A closed pipe (`| head`) is not an error: further output is dropped. Any
 * other failure, such as a full disk, is thrown by the next write.
 */
export class Output {
  readonly #stream: OutputStream;
  #closed = false;
  #failure: Error | null = null;

  /** @param name names the stream in error messages */
  constructor(stream: OutputStream, name = 'the output') {
    this.#stream = stream;
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EPIPE') this.#closed = true;
      else this.#failure ??= Object.assign(error, { path: name });
    });
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  /** The width of the terminal; null if this is not one. */
  get columns(): number | null {
    return this.isTerminal ? (this.#stream.columns ?? null) : null;
  }

  /** The height of the terminal; null if this is not one. */
  get rows(): number | null {
    return this.isTerminal ? (this.#stream.rows ?? null) : null;
  }

  /** Whether the reader has closed the stream. */
  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Calls the listener once when the reader closes the stream; on Linux, even while nothing is written. Returns a
   * function that stops the checks.
   */
  onClosed(listener: () => void): () => void {
    const { fd } = this.#stream;
    const reader = fd === undefined ? null : PipeReader.of(fd);
    const timer = setInterval(() => {
      if (!this.#closed && reader?.exists() !== false) return;
      this.#closed = true;
      clearInterval(timer);
      listener();
    }, READER_CHECK_MS).unref();
    return () => clearInterval(timer);
  }

  /** Returns the text unchanged without a terminal, or if NO_COLOR is set. */
  paint(style: Style, text: string): string {
    return style === 'plain' ? text : styleText(style, text, { stream: this.#stream });
  }

  /** Returns a function that removes the listener. */
  onResize(listener: () => void): () => void {
    this.#stream.on('resize', listener);
    return () => void this.#stream.off('resize', listener);
  }

  /** Resolves when more may be written. @throws the system's error when the bytes cannot be written */
  async write(data: string | Uint8Array): Promise<void> {
    this.#throwIfFailed();
    if (this.#closed || this.#stream.write(data)) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const done = () => resolve();
    for (const event of ['drain', 'close', 'error']) this.#stream.once(event, done);
    await promise;
    for (const event of ['drain', 'close', 'error']) this.#stream.off(event, done);
    this.#throwIfFailed();
  }

  line(text: string): Promise<void> {
    return this.write(`${text}\n`);
  }

  /** Resolves when everything is handed to the system. @throws the system's error when it could not be */
  async flush(): Promise<void> {
    this.#throwIfFailed();
    if (this.#closed) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#stream.write('', () => resolve());
    await promise;
    this.#throwIfFailed();
  }

  #throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}

/**
 * The process that reads a pipe, as Linux shows it in /proc. Node reports that a reader has gone only after a write, and
 * a program that has nothing to write would keep the shell waiting.
 */
class PipeReader {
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
