import type { LogLine, LogLinesView, LogOutlineView } from '../../src/api/views/log-view.ts';

const CHUNK_LINES = 200;
/** The number of chunks that are cached. More are kept only while they are on the screen. */
const CHUNKS_MAX = 40;
/** The number of concurrent reads. A browser has only six connections to a host for all its tabs. */
const READS_MAX = 2;
const RETRY_MS = 2000;
/** The number of lines at the end of a log that may still grow: the last of stdout and the last of stderr. */
const UNSETTLED_LINES = 2;

type LogState = Pick<LogOutlineView, 'numbering' | 'bytes'>;

interface Chunk extends LogState {
  readonly items: readonly LogLine[];
  /** Whether further output can no longer change the chunk. */
  readonly isSettled: boolean;
}

interface LineCacheDependencies {
  readonly read: (range: { readonly from: number; readonly limit: number }) => Promise<LogLinesView>;
  readonly onChange: () => void;
}

/** Caches the log lines around those on the screen. An outdated line is shown until its replacement has arrived. */
export class LineCache {
  /** The error of the last read, or null if it succeeded. */
  error: unknown = null;
  readonly #dependencies: LineCacheDependencies;
  /** The chunks by their number, with the least recently wanted first. */
  readonly #chunks = new Map<number, Chunk>();
  readonly #reading = new Set<number>();
  #wanted: readonly number[] = [];
  #state: LogState = { numbering: '', bytes: 0 };

  constructor(dependencies: LineCacheDependencies) {
    this.#dependencies = dependencies;
  }

  get(line: number): LogLine | undefined {
    return this.#chunks.get(chunkOf(line))?.items[(line - 1) % CHUNK_LINES];
  }

  /** Sets the lines to load. They replace those of the previous call, so lines that were scrolled past are skipped. */
  want(lines: readonly number[], { numbering, bytes }: LogState = this.#state): void {
    this.#wanted = [...new Set(lines.map(chunkOf))];
    this.#state = { numbering, bytes };
    for (const number of this.#wanted) {
      const chunk = this.#chunks.get(number);
      if (chunk !== undefined && this.#chunks.delete(number)) this.#chunks.set(number, chunk);
    }
    this.#readWanted();
  }

  #readWanted(): void {
    for (const number of this.#wanted) {
      if (this.#reading.size < READS_MAX && !this.#reading.has(number) && !this.#isCurrent(number))
        void this.#read(number);
    }
  }

  #isCurrent(number: number): boolean {
    const chunk = this.#chunks.get(number);
    return chunk?.numbering === this.#state.numbering && (chunk.isSettled || chunk.bytes === this.#state.bytes);
  }

  async #read(number: number): Promise<void> {
    const state = this.#state;
    this.#reading.add(number);
    try {
      const { items, lineCount } = await this.#dependencies.read({
        from: number * CHUNK_LINES + 1,
        limit: CHUNK_LINES,
      });
      const isSettled = (number + 1) * CHUNK_LINES <= lineCount - UNSETTLED_LINES;
      this.#chunks.set(number, { ...state, items, isSettled });
      for (const old of this.#chunks.keys()) {
        if (this.#chunks.size > CHUNKS_MAX && !this.#wanted.includes(old)) this.#chunks.delete(old);
      }
      this.error = null;
    } catch (error) {
      this.error = error;
    }
    this.#dependencies.onChange();
    if (this.error !== null) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    this.#reading.delete(number);
    this.#readWanted();
  }
}

function chunkOf(line: number): number {
  return Math.floor((line - 1) / CHUNK_LINES);
}
