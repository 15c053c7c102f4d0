import { Fault } from '../../../src/base/errors.ts';
import type { ReplicaLimits, ReplicaTimes } from './limits.ts';
import type { Runtime } from './runtime.ts';

export interface ReadPort {
  /** Returns the ID for the next request to the core. */
  nextRequest(): number;
  /** Requests an index that includes everything acknowledged so far. The response may arrive before this returns. */
  request(id: number): void;
  waitForApplied(index: number): Promise<void>;
}

interface Round {
  readonly waiters: { readonly resolve: () => void; readonly reject: (error: Error) => void }[];
  readonly deadline: number;
}

/**
 * Provides linearizable reads (dissertation §6.4). All reads that arrive while one confirmation is in progress share
 * the next one.
 */
export class LinearizableReader {
  readonly #port: ReadPort;
  readonly #runtime: Runtime;
  readonly #limits: ReplicaLimits;
  readonly #times: ReplicaTimes;
  #next: Round | null = null;
  #current: { readonly id: number; readonly round: Round } | null = null;
  /** Rounds whose index is confirmed but not applied yet. */
  readonly #confirmed = new Set<Round>();
  #stopped: Fault | null = null;

  constructor(
    port: ReadPort,
    runtime: Runtime,
    options: { readonly limits: ReplicaLimits; readonly times: ReplicaTimes },
  ) {
    this.#port = port;
    this.#runtime = runtime;
    this.#limits = options.limits;
    this.#times = options.times;
  }

  /** Resolves once this node's state includes everything that any node acknowledged before the call. */
  barrier(): Promise<void> {
    if (this.#stopped !== null) return Promise.reject(this.#stopped);
    this.#next ??= { waiters: [], deadline: this.#runtime.now() + this.#times.readDeadlineMs };
    const round = this.#next;
    if (round.waiters.length >= this.#limits.pendingReads) {
      return Promise.reject(new Fault('overloaded', 'too many reads are waiting for the leader at this node'));
    }
    return new Promise((resolve, reject) => {
      round.waiters.push({ resolve, reject });
      if (this.#current === null) this.#begin();
    });
  }

  readable(id: number, index: number): void {
    if (this.#current?.id !== id) return;
    const { round } = this.#current;
    this.#current = null;
    this.#confirmed.add(round);
    void this.#port.waitForApplied(index).then(() => {
      if (!this.#confirmed.delete(round)) return;
      for (const waiter of round.waiters) waiter.resolve();
    });
    this.#begin();
  }

  /**
   * Handles a read that the core refused, because there is no leader or it cannot confirm an index yet. The read is
   * repeated after a pause until its deadline.
   */
  refused(id: number): void {
    if (this.#current?.id !== id) return;
    const { round } = this.#current;
    this.#current = null;
    if (this.#runtime.now() > round.deadline) {
      this.#fail(round, new Fault('noLeader', 'no leader answered the read in time'));
      this.#begin();
      return;
    }
    if (this.#next !== null) round.waiters.push(...this.#next.waiters);
    this.#next = round;
    this.#runtime.after(this.#times.retryPauseMs, () => {
      if (this.#current === null) this.#begin();
    });
  }

  stop(fault: Fault): void {
    this.#stopped = fault;
    for (const round of [this.#current?.round, this.#next, ...this.#confirmed]) if (round) this.#fail(round, fault);
    this.#confirmed.clear();
    this.#current = null;
    this.#next = null;
  }

  #begin(): void {
    if (this.#next === null || this.#stopped !== null) return;
    const round = this.#next;
    this.#next = null;
    const id = this.#port.nextRequest();
    this.#current = { id, round };
    this.#port.request(id);
  }

  #fail(round: Round, fault: Fault): void {
    for (const waiter of round.waiters) waiter.reject(fault);
  }
}
