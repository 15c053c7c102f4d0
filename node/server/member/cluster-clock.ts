import { SET_BACK_FROM_MS } from '../../../src/state/member.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Runtime } from '../replica/runtime.ts';

/** Clocks that differ by no more than this count as equal. */
const TOLERANCE_MS = 1_000;
/** The speed of the cluster's clock while it is ahead of the voters' clocks, so that they catch up with it. */
const SLOWED = 0.9;
/** Comparisons that are older than this are ignored. */
const FRESH_MS = 15_000;

interface ClockOffsets {
  readonly at: number;
  /** The number of voters, this node included. */
  readonly voters: number;
  /** The times of other voters' clocks, minus the monotonic time of this node. */
  readonly others: readonly number[];
  /** The time of this node's clock, minus its monotonic time. */
  readonly own: number;
}

/**
 * The time that a leader writes to the log, and by which it decides what is due. It is the leader's system time as long
 * as most voters agree with that, and otherwise the time that most voters have reached. It never stops, and goes back
 * only through `correct` or `continueFrom`. While it is ahead, it advances slightly slower than the monotonic clock.
 */
export class ClusterClock {
  readonly #runtime: Pick<Runtime, 'now' | 'date'>;
  #comparison: ClockOffsets | null = null;
  #last = { at: 0, since: 0 };

  constructor(runtime: Pick<Runtime, 'now' | 'date'>) {
    this.#runtime = runtime;
  }

  now(): Timestamp {
    const since = this.#runtime.now();
    const continued = this.#last.at + (since - this.#last.since) * SLOWED;
    this.#last = { at: Math.max(continued, this.#agreed(since)), since };
    return Math.floor(this.#last.at);
  }

  /**
   * Returns the time as `now` does, but never ahead of the voters' clocks. Use it for retention, so that nothing is
   * deleted early while the time of the log is ahead.
   */
  reached(): Timestamp {
    const now = this.now();
    const agreed = this.#agreed(this.#last.since);
    return Math.min(now, agreed === -Infinity ? this.#runtime.date() : agreed);
  }

  /** Whether the clocks were compared lately. */
  get isCompared(): boolean {
    return this.#clocks(this.#runtime.now()).length > 0;
  }

  compare(comparison: Omit<ClockOffsets, 'at' | 'own'>): void {
    const at = this.#runtime.now();
    this.#comparison = { ...comparison, at, own: this.#runtime.date() - at };
  }

  /**
   * Continues from the time of the log, when this node begins to lead.
   * @param logged the time of the last entry, or null if there is none
   */
  continueFrom(logged: Timestamp | null): void {
    this.#last = { at: logged ?? this.#runtime.date(), since: this.#runtime.now() };
  }

  /** Sets the time back if the clocks of most voters show that it is far ahead. */
  correct(): void {
    const now = this.now();
    const since = this.#last.since;
    const clocks = this.#clocks(since);
    const behind = clocks.filter((clock) => now - clock > SET_BACK_FROM_MS).length;
    if (behind * 2 > Math.max(clocks.length, this.#comparison?.voters ?? Infinity)) {
      this.#last = { at: this.#agreed(since), since };
    }
  }

  /**
   * Returns the latest time that most of the known clocks have reached. That is -Infinity until the clocks were
   * compared, because a new leader whose clock is wrong must not write its time to the log.
   */
  #agreed(since: number): Timestamp {
    const clocks = this.#clocks(since);
    const reached = clocks[(clocks.length - 1) >> 1] ?? -Infinity;
    const own = this.#runtime.date();
    return Math.abs(own - reached) <= TOLERANCE_MS ? own : reached;
  }

  /**
   * Returns what the clocks of this node and of the others show now, in ascending order. The list is empty without a
   * recent comparison.
   */
  #clocks(since: number): readonly Timestamp[] {
    if (this.#comparison === null || since - this.#comparison.at > FRESH_MS) return [];
    const { others, own } = this.#comparison;
    const date = this.#runtime.date();
    // The monotonic clock stops while the machine is suspended, which makes the stored offsets wrong. So discard them
    // if the system clock has jumped against the monotonic clock.
    if (others.length > 0 && Math.abs(date - since - own) > TOLERANCE_MS) return [];
    return [date, ...others.map((offset) => offset + since)].toSorted((a, b) => a - b);
  }
}
