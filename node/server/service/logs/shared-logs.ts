import type { LogEvent } from '../../../../src/api/views/views.ts';
import { Semaphore } from '../../../../src/async/semaphore.ts';
import type { JobId, NodeId } from '../../../../src/base/ids.ts';
import { FairTurns } from '../../../platform/fair-turns.ts';
import type { LogOffsets, LogPiece } from '../../../runner/index.ts';
import { createStepCache, SharedLog, type StepCache } from './shared-log.ts';

/** Identifies the log of one attempt and how it is read. Readers with equal values share a `SharedLog`. */
export interface LogName {
  readonly runner: NodeId;
  /** Set if `runner` is a member to which the log is pushed, so that another member may replace it. */
  readonly canMove?: true;
  readonly job: JobId;
  readonly attempt: number;
  readonly stream: 'stdout' | 'stderr' | 'both';
  readonly follow: boolean;
}

/** Reads from the machine that has the log: all of it if it has less than `maxBytes`, else a part. */
export type OpenLog = (
  log: LogName,
  range: { readonly from: LogOffsets; readonly maxBytes: number },
  signal: AbortSignal,
) => AsyncIterable<LogPiece>;

export const SHARED_LOG_LIMITS = {
  /** The bytes that one run (see `SharedLog`) reads. The next run starts when a reader needs more. */
  runBytes: 1024 * 1024,
  /** The most active runs at this node, not counting those that wait for a job to write. */
  busyRuns: 8,
  runIdleMs: 250,
  /** The total size of pieces of all logs that are kept for slower readers. */
  cacheBytes: 32 * 1024 * 1024,
  /** The pieces, of up to 64 KiB each, that readers get in one turn of the event loop. Writing them takes a few ms. */
  piecesPerTurn: 8,
} as const;

export type SharedLogLimits = { readonly [Name in keyof typeof SHARED_LOG_LIMITS]: number };

/**
 * The logs that are read at this node. A log is fetched and kept once for all its readers. Each reader goes from piece
 * to piece at its own pace; pieces that were dropped meanwhile are fetched again. A reader that pauses keeps only its
 * position.
 */
export class SharedLogs {
  readonly #open: OpenLog;
  readonly #limits: SharedLogLimits;
  readonly #logs = new Map<string, SharedLog>();
  readonly #turns: FairTurns;
  readonly #slots: Semaphore;
  readonly #cache: StepCache;

  constructor(dependencies: { readonly open: OpenLog }, limits: SharedLogLimits = SHARED_LOG_LIMITS) {
    this.#open = dependencies.open;
    this.#limits = limits;
    this.#turns = new FairTurns({ perTurn: limits.piecesPerTurn });
    this.#slots = new Semaphore(limits.busyRuns);
    this.#cache = createStepCache(limits.cacheBytes);
  }

  get cachedBytes(): number {
    return this.#cache.calculatedSize;
  }

  /**
   * Yields a log from these offsets until it ends or the signal aborts. All readers at one position get the same error.
   */
  async *read(name: LogName, from: LogOffsets, signal: AbortSignal): AsyncGenerator<LogEvent, void> {
    const key = `${name.runner}/${name.job}/${name.attempt}/${name.stream}/${name.follow}`;
    const log = this.#enter(key, name);
    try {
      let at = { ...from, emptied: 0 };
      for (;;) {
        const step = await log.stepAt(at, signal);
        if (step.kind !== 'piece') return;
        await this.#turns.waitForTurn();
        yield step.piece;
        at = step.next;
      }
    } finally {
      if (log.leave() === 'empty') this.#logs.delete(key);
    }
  }

  #enter(key: string, name: LogName): SharedLog {
    let log = this.#logs.get(key);
    if (log === undefined) {
      const { runBytes, runIdleMs } = this.#limits;
      const open = (from: LogOffsets, signal: AbortSignal) => this.#open(name, { from, maxBytes: runBytes }, signal);
      const options = { attempt: name.attempt, runBytes, runIdleMs };
      log = new SharedLog({ open, slots: this.#slots, cache: this.#cache }, options);
      this.#logs.set(key, log);
    }
    log.enter();
    return log;
  }
}
