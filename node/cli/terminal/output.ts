import type { Writable } from 'node:stream';
import { styleText } from 'node:util';
import { PipeReader } from './pipe-reader.ts';

export type Style = 'plain' | 'bold' | 'dim' | 'red' | 'yellow' | 'inverse';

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
