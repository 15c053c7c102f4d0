import { assert } from './assert.ts';
import type { Index } from './types.ts';

interface WriteInFlight {
  readonly seq: number;
  /** The log is durable up to here once this write completes; null when the write does not affect the log. */
  claim: Index | null;
}

/**
 * Tracks which part of the log and of the hard state is durable while writes are in flight.
 * Each write covers only the content that it wrote. When entries are truncated, every write in flight covers only the
 * entries before them, even if the same index gets the same term again later. Otherwise the completion of the first
 * write in "write, truncate, write again" would be mistaken for that of the last (the ABA problem).
 */
export class Durability {
  #issued = 0;
  #persisted = 0;
  #inFlight: WriteInFlight[] = [];
  #stableIndex: Index;
  #promiseSeq = 0;

  constructor(stableIndex: Index) {
    this.#stableIndex = stableIndex;
  }

  /** The log is durable up to here, with the same content as in memory. */
  get stableIndex(): Index {
    return this.#stableIndex;
  }

  get issuedSeq(): number {
    return this.#issued;
  }

  get persistedSeq(): number {
    return this.#persisted;
  }

  /** Whether the current term and vote are durable. */
  get promiseIsDurable(): boolean {
    return this.#persisted >= this.#promiseSeq;
  }

  /**
   * Registers a write.
   * @param claim the last index that the write makes durable; null when it has no entries and no snapshot
   */
  issue(claim: Index | null, promise: 'newPromise' | 'samePromise'): number {
    this.#issued += 1;
    this.#inFlight.push({ seq: this.#issued, claim });
    if (promise === 'newPromise') this.#promiseSeq = this.#issued;
    return this.#issued;
  }

  truncated(from: Index): void {
    this.#stableIndex = Math.min(this.#stableIndex, from - 1);
    for (const write of this.#inFlight) if (write.claim !== null) write.claim = Math.min(write.claim, from - 1);
  }

  /** A snapshot replaces the log, so nothing on disk or in flight counts any more. */
  replaced(): void {
    this.#stableIndex = 0;
    for (const write of this.#inFlight) write.claim = null;
  }

  persisted(seq: number): void {
    assert(seq <= this.#issued, 'only a requested write completes');
    this.#persisted = Math.max(this.#persisted, seq);
    let done = 0;
    for (const write of this.#inFlight) {
      if (write.seq > seq) break;
      if (write.claim !== null) this.#stableIndex = Math.max(this.#stableIndex, write.claim);
      done += 1;
    }
    if (done > 0) this.#inFlight.splice(0, done);
  }
}
