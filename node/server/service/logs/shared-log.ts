import { LRUCache } from 'lru-cache';
import type { Semaphore } from '../../../../src/async/semaphore.ts';
import type { LogOffsets, LogPiece } from '../../../runner/index.ts';

/**
 * A position in a log. `emptied` counts how often the job truncated its outputs before it, because the same offsets
 * then hold other bytes.
 */
interface LogCursor extends LogOffsets {
  readonly emptied: number;
}

/** The content at a position of a log, and the next position. */
type LogStep =
  | { readonly kind: 'piece'; readonly piece: LogPiece; readonly next: LogCursor }
  | { readonly kind: 'end' };

/** The steps of all logs, each with the function that removes it from its log. */
export type StepCache = LRUCache<LogStep, () => void>;

/** The memory of a step in addition to its bytes. */
const STEP_BYTES = 512;

/** Limits the size of the steps of all logs together, and evicts the oldest first. */
export function createStepCache(maxBytes: number): StepCache {
  return new LRUCache({
    maxSize: maxBytes,
    sizeCalculation: (_, step) => STEP_BYTES + (step.kind === 'piece' ? step.piece.data.length : 0),
    dispose: (remove) => remove(),
  });
}

export interface SharedLogDependencies {
  readonly open: (from: LogOffsets, signal: AbortSignal) => AsyncIterable<LogPiece>;
  /** Limits how many runs (see `SharedLog`) of all logs are active at once. */
  readonly slots: Semaphore;
  readonly cache: StepCache;
}

type Gone = { readonly kind: 'gone' };

interface Waiter {
  resolve(step: LogStep | Gone): void;
  reject(error: unknown): void;
}

const GONE: Gone = { kind: 'gone' };

/**
 * One log for all its readers at this node. It is fetched in runs: a run is one read of about `runBytes` from the log's
 * source. At most one run is active at each position.
 */
export class SharedLog {
  readonly #dependencies: SharedLogDependencies;
  readonly #attempt: number;
  readonly #runBytes: number;
  readonly #runIdleMs: number;
  readonly #steps = new Map<string, LogStep>();
  /** The runs under way, by the position of their next step. */
  readonly #runs = new Set<string>();
  readonly #waiters = new Map<string, Set<Waiter>>();
  readonly #abandoned = new AbortController();
  #readers = 0;

  constructor(
    dependencies: SharedLogDependencies,
    options: { readonly attempt: number; readonly runBytes: number; readonly runIdleMs: number },
  ) {
    this.#dependencies = dependencies;
    this.#attempt = options.attempt;
    this.#runBytes = options.runBytes;
    this.#runIdleMs = options.runIdleMs;
  }

  enter(): void {
    this.#readers += 1;
  }

  /** Removes a reader. Returns `empty` if that was the last one, after which this object must not be used again. */
  leave(): 'read' | 'empty' {
    this.#readers -= 1;
    if (this.#readers > 0) return 'read';
    this.#abandoned.abort(new Error('this log has no more readers'));
    for (const step of this.#steps.values()) this.#dependencies.cache.delete(step);
    return 'empty';
  }

  /**
   * Waits for the step at this position. Returns `gone` when the signal aborts.
   * @throws the error of the run
   */
  async stepAt(cursor: LogCursor, signal: AbortSignal): Promise<LogStep | Gone> {
    if (signal.aborted) return GONE;
    const key = cursorKey(cursor);
    const known = this.#steps.get(key);
    if (known !== undefined) return known;
    const { promise, resolve, reject } = Promise.withResolvers<LogStep | Gone>();
    const waiter: Waiter = { resolve, reject };
    const waiters = this.#waiters.get(key) ?? new Set();
    this.#waiters.set(key, waiters.add(waiter));
    const leave = (): void => resolve(GONE);
    signal.addEventListener('abort', leave);
    if (!this.#runs.has(key)) void this.#run(cursor);
    try {
      return await promise;
    } finally {
      signal.removeEventListener('abort', leave);
      waiters.delete(waiter);
      if (waiters.size === 0 && this.#waiters.get(key) === waiters) this.#waiters.delete(key);
    }
  }

  async #run(start: LogCursor): Promise<void> {
    const { open, slots } = this.#dependencies;
    const { signal } = this.#abandoned;
    let cursor = start;
    let bytes = 0;
    this.#runs.add(cursorKey(cursor));
    try {
      const release = await slots.acquire(signal);
      // A run that waits for new output frees its slot, and continues without one.
      const idle = setTimeout(release, this.#runIdleMs).unref();
      try {
        for await (const piece of open(cursor, signal)) {
          idle.refresh();
          bytes += piece.data.length;
          const next = cursorAfter(cursor, piece);
          const { stdout, stderr } = next;
          const withNext = { ...piece, next: { attempt: this.#attempt, stdout, stderr } };
          this.#runs.delete(cursorKey(cursor));
          this.#deliver(cursor, { kind: 'piece', piece: withNext, next });
          cursor = next;
          // Stop if another run continues from this position, or has already read it.
          if (this.#runs.has(cursorKey(cursor)) || this.#steps.has(cursorKey(cursor))) return;
          this.#runs.add(cursorKey(cursor));
          if (bytes >= this.#runBytes) break;
        }
      } finally {
        clearTimeout(idle);
        release();
      }
      this.#runs.delete(cursorKey(cursor));
      if (signal.aborted) return;
      if (bytes < this.#runBytes) this.#deliver(cursor, { kind: 'end' });
      else if (this.#waiters.has(cursorKey(cursor))) void this.#run(cursor);
    } catch (error) {
      this.#runs.delete(cursorKey(cursor));
      for (const { reject } of this.#takeWaiters(cursor)) reject(error);
    }
  }

  #deliver(cursor: LogCursor, step: LogStep): void {
    const { cache } = this.#dependencies;
    const key = cursorKey(cursor);
    // Keep the step only if the cache accepted it: the cache refuses a step that exceeds its whole size.
    if (!this.#steps.has(key) && cache.set(step, () => this.#steps.delete(key)).has(step)) this.#steps.set(key, step);
    for (const { resolve } of this.#takeWaiters(cursor)) resolve(step);
  }

  #takeWaiters(cursor: LogCursor): Iterable<Waiter> {
    const waiters = this.#waiters.get(cursorKey(cursor)) ?? new Set();
    this.#waiters.delete(cursorKey(cursor));
    return waiters;
  }
}

function cursorKey({ stdout, stderr, emptied }: LogCursor): string {
  return `${stdout}/${stderr}/${emptied}`;
}

function cursorAfter(cursor: LogCursor, { stream, data, offset }: LogPiece): LogCursor {
  const emptied = cursor.emptied + (offset === cursor[stream] ? 0 : 1);
  return { ...cursor, [stream]: offset + data.length, emptied };
}
