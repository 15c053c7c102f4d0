import { randomUUID } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import type { LogLine, LogLinesView, LogMatchesView, LogOutlineView } from '../../../../src/api/views/log-view.ts';
import { KeyedLock } from '../../../../src/async/keyed-lock.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { styleAfter } from '../../../../src/base/text-style.ts';
import { FairTurns } from '../../../platform/fair-turns.ts';
import { type LineBlock, LineIndex } from './line-index.ts';
import { isCut, overwrittenText, plainText, shownText, withoutEscapes } from './line-text.ts';
import type { AttemptLog } from './log-service.ts';
import { ChangedLog, linesOf, readBlocks } from './read-blocks.ts';

const LOG_LINE_LIMITS = {
  /** The memory for the indexes of all logs. */
  cacheBytes: 32 * 1024 * 1024,
  /** The most bytes that one request searches. */
  searchBytes: 32 * 1024 * 1024,
  /** The pieces, of up to 64 KiB each, that all requests together work on in one turn of the event loop. */
  piecesPerTurn: 2,
  /** The maximum number of times that a request reads a log which the job keeps truncating. */
  tries: 3,
};

/** The id of the numbering of an ended attempt's lines, which is the same on every node. */
const FINAL = 'final';

interface Range {
  /** The first line. A negative number counts from the end. */
  readonly from: number;
  readonly limit: number;
}

interface Search {
  readonly text: string;
  readonly direction: 'forward' | 'backward';
  readonly from?: number | undefined;
  readonly limit: number;
}

type LogState = Omit<LogLinesView, 'items'>;

/** Reads logs by lines. A log is indexed when it is first asked for, and later requests index only its new output. */
export class LogLines {
  readonly #limits: typeof LOG_LINE_LIMITS;
  readonly #indexes: LRUCache<string, LineIndex>;
  readonly #lock = new KeyedLock<string>((key) => key);
  readonly #turns: FairTurns;

  constructor(limits: Partial<typeof LOG_LINE_LIMITS> = {}) {
    this.#limits = { ...LOG_LINE_LIMITS, ...limits };
    this.#indexes = new LRUCache({ maxSize: this.#limits.cacheBytes, sizeCalculation: (index) => index.memoryBytes });
    this.#turns = new FairTurns({ perTurn: this.#limits.piecesPerTurn });
  }

  outline(log: AttemptLog, signal: AbortSignal): Promise<LogOutlineView> {
    return this.#withIndex(log, signal, ({ offsets, landmarks }, state) => ({
      ...state,
      bytes: offsets.stdout + offsets.stderr,
      sections: landmarks.sections.map((section) => ({ ...section })),
      firstError: landmarks.firstError,
      truncated: log.truncated,
    }));
  }

  range(log: AttemptLog, { from, limit }: Range, signal: AbortSignal): Promise<LogLinesView> {
    return this.#withIndex(log, signal, async (index, state) => {
      const first = Math.max(1, lineAt(from, state));
      const last = first + limit - 1;
      const items: LogLine[] = [];
      for await (const [block, bytes] of readBlocks(log, index.blocksOf(first, last))) {
        await this.#turns.waitForTurn();
        const { stream, at } = block;
        const textOf = linesOf(block, bytes);
        const skipped = bytes.includes('\x1b') ? numbersIn(block, 1, first - 1) : [];
        let inherited = styleAfter(block.style, skipped.map(textOf).join(''));
        for (const line of numbersIn(block, first, last)) {
          const raw = textOf(line);
          const style = styleAfter(inherited, overwrittenText(raw));
          const optional = { ...(style !== '' && { style }), ...(isCut(raw) && { isCut: true }) };
          items.push({ line, stream, at, text: shownText(raw), ...optional });
          inherited = styleAfter(inherited, raw);
        }
      }
      return { ...state, items };
    });
  }

  search(log: AttemptLog, { text, direction, from, limit }: Search, signal: AbortSignal): Promise<LogMatchesView> {
    const wanted = text.toLowerCase();
    const step = direction === 'forward' ? 1 : -1;
    const inOrder = <Item>(items: Item[]): Item[] => (step === 1 ? items : items.toReversed());
    const mayMatch = (raw: string): boolean => withoutEscapes(raw).toLowerCase().includes(wanted);
    return this.#withIndex(log, signal, async (index, state) => {
      const start = lineAt(from ?? step, state);
      const [first, last] = step === 1 ? [start, state.lineCount] : [1, start];
      const lines: number[] = [];
      const after = (line: number): LogMatchesView => {
        const next = line + step;
        return { ...state, lines, next: next < 1 || next > state.lineCount ? null : next };
      };
      let bytesLeft = this.#limits.searchBytes;
      for await (const [block, bytes] of readBlocks(log, inOrder(index.blocksOf(first, last)))) {
        await this.#turns.waitForTurn();
        if (mayMatch(bytes.toString())) {
          const textOf = linesOf(block, bytes);
          for (const line of inOrder(numbersIn(block, first, last))) {
            const raw = textOf(line);
            if (!mayMatch(raw) || !plainText(raw).toLowerCase().includes(wanted)) continue;
            if (lines.push(line) === limit) return after(line);
          }
        }
        bytesLeft -= bytes.length;
        if (bytesLeft <= 0) return after(step === 1 ? block.firstLine + block.lines - 1 : block.firstLine);
      }
      return { ...state, lines, next: null };
    });
  }

  async #withIndex<View>(
    log: AttemptLog,
    signal: AbortSignal,
    use: (index: LineIndex, state: LogState) => View | Promise<View>,
  ): Promise<View> {
    // The interleaving of stdout and stderr is only final once the attempt has ended, so an ended attempt gets a new
    // index.
    const key = `${log.job}/${log.attempt}/${log.hasEnded}/${log.isArchived}`;
    for (let tries = 0; tries < this.#limits.tries; tries += 1) {
      try {
        const index = await this.#lock.run(key, () => this.#update(key, log, signal));
        const { lineCount, numbering } = index;
        return await use(index, { attempt: log.attempt, lineCount, isComplete: log.hasEnded, numbering });
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof ChangedLog)) throw error;
        this.#indexes.delete(key);
      }
    }
    throw new Fault('logUnavailable', 'the job keeps replacing its output: try again, or read the whole log');
  }

  /** Brings the index of a log up to date. What an aborted request has indexed is kept for the next one. */
  async #update(key: string, log: AttemptLog, signal: AbortSignal): Promise<LineIndex> {
    if (!log.hasOutput) return new LineIndex(log.hasEnded ? FINAL : 'empty');
    const index = this.#indexes.get(key) ?? new LineIndex(log.hasEnded ? FINAL : randomUUID());
    if (index.isComplete) return index;
    try {
      for await (const piece of log.read('both', { from: { ...index.offsets }, maxBytes: null })) {
        if (piece.offset !== index.offsets[piece.stream]) throw new ChangedLog();
        await this.#turns.waitForTurn();
        index.add(piece);
      }
      signal.throwIfAborted();
      if (log.hasEnded) index.complete();
      return index;
    } finally {
      // Delete the entry first, because the cache computes the size only of a value that is new to it.
      this.#indexes.delete(key);
      this.#indexes.set(key, index);
    }
  }
}

function lineAt(position: number, { lineCount }: LogState): number {
  return position < 0 ? lineCount + 1 + position : position;
}

function numbersIn({ firstLine, lines }: LineBlock, first: number, last: number): number[] {
  const from = Math.max(first, firstLine);
  return Array.from({ length: Math.min(last + 1, firstLine + lines) - from }, (_, i) => from + i);
}
