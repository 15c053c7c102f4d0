import { assert } from './assert.ts';
import type { Index, NodeId, RequestId } from './types.ts';

/** The maximum number of pending reads on one node. Further ones are refused. */
export const MAX_PENDING_READS = 4096;

export type Reader =
  | { readonly kind: 'local'; readonly id: RequestId }
  | { readonly kind: 'remote'; readonly from: NodeId; readonly id: RequestId; readonly session: string };

export interface ConfirmedRead {
  readonly reader: Reader;
  readonly index: Index;
}

interface Round {
  readonly number: number;
  readonly reads: readonly ConfirmedRead[];
}

/**
 * Pending reads of a leader (dissertation §6.4). A read records the commit index, and may be served at that index once
 * a quorum has answered a heartbeat that was sent afterwards. Reads that arrive during a round share the next one.
 */
export class ReadQueue {
  /** Reads that arrived before the leader committed an entry in its term, when it did not know the commit index yet. */
  #early: Reader[] = [];
  #waiting: ConfirmedRead[] = [];
  #rounds: Round[] = [];
  #newestRound = 0;
  #count = 0;

  get newestRound(): number {
    return this.#newestRound;
  }

  get count(): number {
    return this.#count;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get roundUnderWay(): boolean {
    return this.#rounds.length > 0;
  }

  /** @param commitIndex null while the leader has not committed an entry in its term */
  add(reader: Reader, commitIndex: Index | null): 'queued' | 'full' {
    if (this.#count >= MAX_PENDING_READS) return 'full';
    this.#count += 1;
    if (commitIndex === null) this.#early.push(reader);
    else this.#waiting.push({ reader, index: commitIndex });
    return 'queued';
  }

  /** Called when the leader has committed an entry in its term. */
  open(commitIndex: Index): void {
    for (const reader of this.#early) this.#waiting.push({ reader, index: commitIndex });
    this.#early = [];
  }

  /** Starts a round for all waiting reads. The next heartbeats carry it. */
  beginRound(): void {
    assert(this.#waiting.length > 0, 'a round has reads');
    this.#newestRound += 1;
    this.#rounds.push({ number: this.#newestRound, reads: this.#waiting });
    this.#waiting = [];
  }

  /** Returns the reads of this round and all earlier ones, after a quorum has answered it. */
  confirm(round: number): readonly ConfirmedRead[] {
    const confirmed: ConfirmedRead[] = [];
    while (this.#rounds[0] !== undefined && this.#rounds[0].number <= round) {
      confirmed.push(...(this.#rounds.shift()?.reads ?? []));
    }
    this.#count -= confirmed.length;
    return confirmed;
  }

  /** Returns all remaining reads, which are refused when the leader steps down. */
  drain(): readonly Reader[] {
    const readers = [...this.#rounds.flatMap((round) => round.reads), ...this.#waiting].map((read) => read.reader);
    readers.push(...this.#early);
    this.#early = [];
    this.#waiting = [];
    this.#rounds = [];
    this.#count = 0;
    return readers;
  }
}

/** Reads that this node forwarded to its leader and that are not answered yet. */
export class ForwardedReads {
  /** The tick at which each read was forwarded, by id, in ascending order. */
  #asked = new Map<RequestId, number>();

  get count(): number {
    return this.#asked.size;
  }

  /** The tick at which the oldest pending read was forwarded. */
  get oldestTick(): number | undefined {
    return this.#asked.values().next().value;
  }

  add(id: RequestId, tick: number): 'asked' | 'full' {
    if (this.#asked.size >= MAX_PENDING_READS) return 'full';
    this.#asked.set(id, tick);
    return 'asked';
  }

  /** Returns false if the read was answered before, most likely by a refusal. */
  take(id: RequestId): boolean {
    return this.#asked.delete(id);
  }

  askedBefore(tick: number): RequestId[] {
    const late: RequestId[] = [];
    for (const [id, asked] of this.#asked) {
      if (asked >= tick) break;
      late.push(id);
    }
    for (const id of late) this.#asked.delete(id);
    return late;
  }

  drain(): RequestId[] {
    return this.askedBefore(Number.POSITIVE_INFINITY);
  }
}
