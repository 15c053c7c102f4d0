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

/** The interval at which a pipe is checked for a reader. */
const READER_CHECK_MS = 100;

/**
 * One of the program's two output streams. A closed pipe (`| head`) is not an error: further output is dropped. Any
 * other failure, such as a full disk, is thrown by the next write.
 */
export class ProgramOutput {
  readonly #stream: OutputStream;
  #closed = false;
  #failure: Error | null = null;

  /** @param name the name of the stream in error messages */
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

  /** The width of the terminal, or null if the stream is not a terminal. */
  get columns(): number | null {
    return this.isTerminal ? (this.#stream.columns ?? null) : null;
  }

  /** The height of the terminal, or null if the stream is not a terminal. */
  get rows(): number | null {
    return this.isTerminal ? (this.#stream.rows ?? null) : null;
  }

  /** Whether the reader has closed the stream. */
  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Calls the listener once when the reader closes the stream. On Linux, this is detected even while nothing is
   * written. Returns a function that stops the checks.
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

  /** Applies a style to the text. The text stays unchanged without a terminal, or if NO_COLOR is set. */
  paint(style: Style, text: string): string {
    return style === 'plain' ? text : styleText(style, text, { stream: this.#stream });
  }

  /** Calls the listener whenever the terminal is resized. Returns a function that removes the listener. */
  onResize(listener: () => void): () => void {
    this.#stream.on('resize', listener);
    return () => void this.#stream.off('resize', listener);
  }

  /**
   * Writes the data, and resolves when more may be written.
   * @throws the system's error if the bytes cannot be written
   */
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

  /**
   * Resolves when all output has been handed to the system.
   * @throws the system's error if a write has failed
   */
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
 * The process that reads a pipe, as Linux shows it in /proc. Node.js reports that the reader is gone only after a
 * write, so a program that has nothing to write would keep the shell waiting.
 */
class PipeReader {
  /** The name of the pipe in /proc, such as `pipe:[4711]`. */
  readonly #pipe: string;
  /** A file descriptor of the reader: `/proc/PID/fd/N`. */
  #found: string;

  private constructor(pipe: string, found: string) {
    this.#pipe = pipe;
    this.#found = found;
  }

  /** Finds the reader of a pipe. Returns null if the file is not a pipe, or if its reader is not visible. */
  static of(fd: number): PipeReader | null {
    if (process.platform !== 'linux' || !fstatSync(fd).isFIFO()) return null;
    const pipe = linkAt(`/proc/self/fd/${fd}`);
    const found = pipe === null ? null : findReader(pipe);
    return pipe === null || found === null ? null : new PipeReader(pipe, found);
  }

  /** Returns whether the pipe still has a reader, which may be another process that has inherited it. */
  exists(): boolean {
    if (linkAt(this.#found) === this.#pipe) return true;
    const next = findReader(this.#pipe);
    this.#found = next ?? this.#found;
    return next !== null;
  }
}

function findReader(pipe: string): string | null {
  const pids = namesIn('/proc').filter((name) => /^\d+$/.test(name));
  // Shells start the programs of a pipeline one after another, so the nearest process ids are searched first.
  const distance = (pid: string): number => Math.abs(Number(pid) - process.pid);
  for (const pid of pids.toSorted((a, b) => distance(a) - distance(b))) {
    for (const fd of namesIn(`/proc/${pid}/fd`)) {
      const path = `/proc/${pid}/fd/${fd}`;
      if (linkAt(path) === pipe && isReadable(path)) return path;
    }
  }
  return null;
}

/** Returns whether a descriptor in /proc is open for reading, which the permissions of its link show. */
function isReadable(path: string): boolean {
  return ((lstatSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o400) !== 0;
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    // The process has ended, or belongs to another user.
    return [];
  }
}

function linkAt(path: string): string | null {
  try {
    return readlinkSync(path);
  } catch {
    // The descriptor has been closed, or this process may not inspect it.
    return null;
  }
}
