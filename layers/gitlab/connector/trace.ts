import { crc32 } from 'node:zlib';
import { sleepOrAbort } from '../../../src/async/sleep.ts';

/** The largest piece of a log in one request. GitLab accepts at most a mebibyte. */
const PIECE_BYTES = 512 * 1024;

/** How often a server may reject the offset of one piece. */
const MISPLACED_MAX = 5;

/** The response to a piece: the server accepted it, or expects the next one at `size`. */
export type PieceAnswer = { readonly kind: 'accepted' } | { readonly kind: 'misplaced'; readonly size: number };

/** The server has lost a part of the log that was sent before, so the log has to be read again. */
export class LogLost extends Error {}

/**
 * Sends a job's log, which GitLab calls its trace. GitLab reports only how many bytes it has. So a node that takes over
 * writes the log of the current attempt from its beginning, and this class skips the bytes that GitLab already has.
 */
export class Trace {
  readonly #send: (start: number, bytes: Uint8Array) => Promise<PieceAnswer>;
  /** The number of bytes that GitLab has, as far as this node knows. */
  #known = 0;
  /** The offset in GitLab's log at which the log that is being written begins. */
  #start = 0;
  /** The offset in GitLab's log of the next byte that is written. */
  #end = 0;
  #checksum = 0;

  constructor(send: (start: number, bytes: Uint8Array) => Promise<PieceAnswer>) {
    this.#send = send;
  }

  /** Declares that the next write is the beginning of a log, which has the offset `start` in GitLab's log. */
  restart(start: number): void {
    this.#start = start;
    this.#end = start;
    this.#checksum = 0;
    this.#known = Math.max(this.#known, start);
  }

  /** Records that GitLab has lost the whole log. */
  reset(): void {
    this.#known = 0;
  }

  get known(): number {
    return this.#known;
  }

  get end(): number {
    return this.#end;
  }

  /** The checksum and size of the log for the final report, or null if this node does not know all of the log. */
  get sum(): { readonly checksum: string; readonly bytesize: number } | null {
    if (this.#start > 0) return null;
    return { checksum: `crc32:${this.#checksum.toString(16).padStart(8, '0')}`, bytesize: this.#end };
  }

  /**
   * Writes the next bytes of the log, and sends those that GitLab lacks.
   * @throws LogLost
   */
  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) await this.#writePiece(bytes.subarray(at, at + PIECE_BYTES));
  }

  async #writePiece(bytes: Uint8Array): Promise<void> {
    const start = this.#end;
    this.#end += bytes.length;
    this.#checksum = crc32(bytes, this.#checksum);
    for (let tries = 0; this.#known < this.#end; tries += 1) {
      if (this.#known < start || tries > MISPLACED_MAX) throw new LogLost();
      const from = this.#known;
      const answer = await this.#send(from, bytes.subarray(from - start));
      this.#known = answer.kind === 'accepted' ? this.#end : answer.size;
      if (answer.kind === 'misplaced' && answer.size === from) throw new LogLost();
    }
  }

  /**
   * Adds a line after whatever GitLab has, for when the log that was written cannot be read to its end.
   * @throws LogLost
   */
  async append(bytes: Uint8Array): Promise<void> {
    for (let tries = 0; tries <= MISPLACED_MAX; tries += 1) {
      const from = this.#known;
      const answer = await this.#send(from, bytes);
      if (answer.kind === 'accepted') return this.restart(from + bytes.length);
      this.#known = answer.size;
      if (answer.size === from) break;
    }
    throw new LogLost();
  }
}

/**
 * Combines the chunks that arrive within a pause, until they reach `maxBytes`. Yields an empty array after a pause in
 * which nothing has arrived.
 */
export async function* batchLogChunks(
  source: AsyncIterable<Uint8Array>,
  { maxBytes, pauseMs }: { readonly maxBytes: number; readonly pauseMs: () => number },
): AsyncGenerator<Uint8Array, void> {
  const iterator = source[Symbol.asyncIterator]();
  let next = iterator.next();
  // The promise may reject before it is awaited below, which must not count as an unhandled rejection.
  next.catch(() => undefined);
  try {
    for (;;) {
      const buffered: Uint8Array[] = [];
      let size = 0;
      const over = new AbortController();
      const due = sleepOrAbort(pauseMs(), { signal: over.signal }).then(() => null);
      try {
        while (size < maxBytes) {
          const got = await Promise.race([next, due]);
          if (got === null) break;
          if (got.done === true) {
            if (size > 0) yield Buffer.concat(buffered);
            return;
          }
          buffered.push(got.value);
          size += got.value.length;
          next = iterator.next();
          // The error is not lost: it is thrown where the promise is awaited.
          next.catch(() => undefined);
        }
      } finally {
        over.abort();
      }
      yield Buffer.concat(buffered);
    }
  } finally {
    // This is not awaited, because a log that is followed returns only once something is written.
    iterator.return?.().catch(() => undefined);
  }
}
