import type { Refusal } from '../../../raft/index.ts';
import type { Principal } from '../../../src/access/auth.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { assert, Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { encodeProposal, packEntry, type ProposalResults } from '../../../src/state/member.ts';
import type { Command, CommandResult } from '../../../src/state/index.ts';
import type { ReplicaLimits, ReplicaTimes } from './limits.ts';
import type { Runtime, Timer } from './runtime.ts';

/** The parts of consensus and of the network that the proposer uses. */
export interface ProposalPort {
  /** Returns the leader as this node knows it. */
  leader(): NodeId | null;
  isLeader(): boolean;
  /** Whether a sync of this node's log is in progress. Proposals wait and share the next one. */
  persistInFlight(): boolean;
  /** Returns the ID for the next request to the core. */
  nextRequest(): number;
  /** Appends one entry. A refusal is reported to `Proposer.refused`, possibly before this returns. */
  append(id: number, entry: Uint8Array): void;
  /** Sends encoded proposals to another node, which accepts them if it is the leader. */
  forward(to: NodeId, proposals: readonly Uint8Array[]): Promise<'taken' | 'refused'>;
}

export interface ProposerOptions {
  /** Identifies this node's proposals; different after each restart. */
  readonly origin: string;
  readonly limits: ReplicaLimits;
  readonly times: ReplicaTimes;
}

/**
 * The terms in which a proposal may take effect. `thisTerm` is for a decision that follows from what only this leader
 * knows. Such a proposal is never sent to another leader, so it takes effect before the first entry of the next one, or
 * not at all.
 */
export type ProposalValidity = 'anyTerm' | 'thisTerm';

interface Pending {
  readonly validity: ProposalValidity;
  readonly bytes: Uint8Array;
  readonly deadline: number;
  /** When the proposal fails if it could not be sent to any leader. */
  readonly leaderlessUntil: number;
  sends: number;
  /**
   * When the proposal is sent again if there is no result. Infinity while it is in the log and this node is the leader.
   */
  repeatAt: number;
  readonly resolve: (results: readonly CommandResult[]) => void;
  readonly reject: (error: Error) => void;
}

interface Waiting {
  readonly sequence: number | null;
  readonly bytes: Uint8Array;
}

/**
 * Appends commands to the log and returns to each caller the results of applying them. Callers share entries: proposals
 * that arrive during a sync or a forwarded request are sent together afterwards. A proposal whose leader may have
 * failed is proposed again. That is safe because a repeated proposal is applied only once.
 */
export class Proposer {
  readonly #port: ProposalPort;
  readonly #runtime: Runtime;
  readonly #origin: string;
  readonly #limits: ReplicaLimits;
  readonly #times: ReplicaTimes;
  readonly #pending = new Map<number, Pending>();
  #pendingBytes = 0;
  #sequence = 0;
  /** Encoded proposals of this and other nodes that wait to be sent. `sequence` is null for those of other nodes. */
  #waiting: Waiting[] = [];
  #flushQueued = false;
  /** Whether waiting proposals are delayed for a pause, because an entry was refused or no leader is known. */
  #pausing = false;
  /** Batches that are being forwarded to the current leader. Those sent to a previous leader are not waited for. */
  #forwards = new Set<object>();
  readonly #appended = new Map<number, Waiting[]>();
  /** The timer for repeats and deadlines, which runs only while proposals are pending. */
  #timer: Timer | null = null;
  #stopped: Fault | null = null;

  constructor(port: ProposalPort, runtime: Runtime, options: ProposerOptions) {
    this.#port = port;
    this.#runtime = runtime;
    this.#origin = options.origin;
    this.#limits = options.limits;
    this.#times = options.times;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  /**
   * Proposes commands, and returns one result for each once this node has applied them.
   * @throws Rejection `tooLarge`; Fault `overloaded`; `noLeader` when the proposal could not be sent to any leader;
   *   `timedOut` when no result arrived in time, so that the outcome is unknown; `notLeader`, also with an unknown
   *   outcome, for `thisTerm`
   */
  propose(
    principal: Principal,
    commands: readonly Command[],
    validity: ProposalValidity = 'anyTerm',
  ): Promise<readonly CommandResult[]> {
    if (this.#stopped !== null) return Promise.reject(this.#stopped);
    if (validity === 'thisTerm' && !this.#port.isLeader()) return Promise.reject(termIsOver());
    this.#sequence += 1;
    const sequence = this.#sequence;
    const bytes = encodeProposal({ principal, origin: this.#origin, sequence, commands });
    if (bytes.length > this.#limits.proposalBytes) {
      const limit = { name: 'proposalBytes', value: this.#limits.proposalBytes };
      return Promise.reject(new Rejection('tooLarge', 'the request does not fit into one entry of the log', { limit }));
    }
    if (
      this.#pending.size >= this.#limits.pendingProposals ||
      this.#pendingBytes + bytes.length > this.#limits.pendingProposalBytes
    ) {
      return Promise.reject(new Fault('overloaded', 'too many submissions are waiting for the leader at this node'));
    }
    return new Promise((resolve, reject) => {
      const now = this.#runtime.now();
      const deadline = now + this.#times.proposalDeadlineMs;
      const leaderlessUntil = now + this.#times.leaderlessMs;
      const sends = 0;
      this.#pending.set(sequence, {
        validity,
        bytes,
        deadline,
        leaderlessUntil,
        sends,
        repeatAt: Infinity,
        resolve,
        reject,
      });
      this.#pendingBytes += bytes.length;
      this.#timer ??= this.#runtime.every(this.#times.reproposeMs / 4, () => this.#retryLate());
      this.#waiting.push({ sequence, bytes });
      this.#queueFlush();
    });
  }

  /** Accepts proposals that another node forwarded, if this node is the leader. */
  takeForwarded(proposals: readonly Uint8Array[]): 'taken' | 'refused' {
    if (this.#stopped !== null || !this.#port.isLeader()) return 'refused';
    if (this.#waiting.length > this.#limits.pendingProposals) return 'refused';
    for (const bytes of proposals) this.#waiting.push({ sequence: null, bytes });
    // The other node has already batched these proposals, so they are flushed at once.
    if (!this.#pausing) this.#flush();
    return 'taken';
  }

  /** Receives the results of every node's proposals from the applier. */
  results(outcome: ProposalResults): void {
    if (outcome.origin !== this.#origin) return;
    const pending = this.#pending.get(outcome.sequence);
    if (pending === undefined) return;
    this.#drop(outcome.sequence, pending);
    pending.resolve(outcome.results);
  }

  /**
   * Notes that an entry is in this leader's log. Its proposals are not sent again, because copies would only fill the
   * log.
   */
  accepted(id: number): void {
    for (const item of this.#appended.get(id) ?? []) {
      const pending = this.#pendingOf(item);
      if (pending !== undefined) pending.repeatAt = Infinity;
    }
    this.#appended.delete(id);
  }

  /**
   * Handles an entry that the core refused. This node's proposals are sent again; other nodes repeat theirs themselves.
   */
  refused(refusal: Refusal): void {
    const batch = this.#appended.get(refusal.id);
    if (batch === undefined) return;
    this.#appended.delete(refusal.id);
    this.#putBack(batch);
    this.#pause();
  }

  /**
   * Fails the proposals that were valid only in the previous term. It is called when this node has a new role or term.
   */
  roleChanged(): void {
    for (const [sequence, pending] of this.#pending) {
      if (pending.validity === 'anyTerm') continue;
      this.#drop(sequence, pending);
      this.#waiting = this.#waiting.filter((item) => item.sequence !== sequence);
      pending.reject(termIsOver());
    }
  }

  /**
   * Sends every proposal without a result again, because a new leader may lack entries that the previous one accepted.
   */
  leaderChanged(): void {
    this.#forwards = new Set();
    this.#pausing = false;
    const queued = new Set(this.#waiting.map((item) => item.sequence));
    for (const [sequence, pending] of this.#pending) {
      if (!queued.has(sequence)) this.#waiting.push({ sequence, bytes: pending.bytes });
    }
    this.#queueFlush();
  }

  /** Sends the proposals that waited for a sync of the local log, which has now finished. */
  persisted(): void {
    if (this.#waiting.length > 0) this.#queueFlush();
  }

  stop(fault: Fault): void {
    this.#stopped = fault;
    this.#timer?.stop();
    for (const [sequence, pending] of this.#pending) {
      this.#drop(sequence, pending);
      pending.reject(fault);
    }
  }

  #drop(sequence: number, pending: Pending): void {
    this.#pending.delete(sequence);
    this.#pendingBytes -= pending.bytes.length;
  }

  #pause(): void {
    if (this.#pausing) return;
    this.#pausing = true;
    this.#runtime.after(this.#times.retryPauseMs, () => {
      this.#pausing = false;
      if (this.#waiting.length > 0) this.#queueFlush();
    });
  }

  #queueFlush(): void {
    if (this.#flushQueued || this.#pausing) return;
    this.#flushQueued = true;
    this.#runtime.soon(() => {
      this.#flushQueued = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#stopped !== null || this.#waiting.length === 0) return;
    const leader = this.#port.leader();
    if (this.#port.isLeader()) {
      if (!this.#port.persistInFlight() || this.#entryIsFull()) this.#append();
    } else if (leader === null) {
      this.#pause();
    } else if (this.#forwards.size === 0 || this.#entryIsFull()) {
      void this.#forward(leader);
    }
  }

  #entryIsFull(): boolean {
    if (this.#waiting.length >= this.#limits.entryProposals) return true;
    let bytes = 0;
    for (const item of this.#waiting) {
      bytes += item.bytes.length;
      if (bytes >= this.#limits.entryBytes) return true;
    }
    return false;
  }

  /** Removes the proposals for one entry from the queue: as many as fit, and at least one of any size. */
  #takeEntry(): Waiting[] {
    let bytes = 0;
    let count = 0;
    for (const item of this.#waiting) {
      bytes += item.bytes.length;
      if (count > 0 && (bytes > this.#limits.entryBytes || count >= this.#limits.entryProposals)) break;
      count += 1;
    }
    const batch = this.#waiting.splice(0, count);
    const now = this.#runtime.now();
    for (const item of batch) {
      const pending = this.#pendingOf(item);
      if (pending === undefined) continue;
      pending.repeatAt =
        now + backoffMs(pending.sends, { minMs: this.#times.reproposeMs, maxMs: this.#times.reproposeMaxMs });
      pending.sends += 1;
    }
    return batch;
  }

  #pendingOf({ sequence }: Waiting): Pending | undefined {
    return sequence === null ? undefined : this.#pending.get(sequence);
  }

  #append(): void {
    const batch = this.#takeEntry();
    assert(batch.length > 0, 'an entry holds at least one proposal');
    const entry = packEntry(
      this.#runtime.date(),
      batch.map((item) => item.bytes),
    );
    const id = this.#port.nextRequest();
    this.#appended.set(id, batch);
    this.#port.append(id, entry);
    if (this.#waiting.length > 0) this.#queueFlush();
  }

  async #forward(leader: NodeId): Promise<void> {
    const batch = this.#takeEntry();
    const underWay = this.#forwards;
    underWay.add(batch);
    let answer: 'taken' | 'refused';
    try {
      answer = await this.#port.forward(
        leader,
        batch.map((item) => item.bytes),
      );
    } catch {
      // The outcome is unknown, and sending again is safe because a repeated proposal is applied only once.
      answer = 'refused';
    }
    underWay.delete(batch);
    if (underWay !== this.#forwards) return;
    if (answer === 'refused') {
      this.#putBack(batch);
      this.#pause();
    } else if (this.#waiting.length > 0) this.#queueFlush();
  }

  /** Returns this node's proposals of a refused batch to the queue, except those that are queued again already. */
  #putBack(batch: readonly Waiting[]): void {
    const queued = new Set(this.#waiting.map((item) => item.sequence));
    this.#waiting.unshift(...batch.filter((item) => this.#pendingOf(item) !== undefined && !queued.has(item.sequence)));
  }

  #retryLate(): void {
    if (this.#pending.size === 0) {
      this.#timer?.stop();
      this.#timer = null;
    }
    const now = this.#runtime.now();
    const queued = new Set(this.#waiting.map((item) => item.sequence));
    for (const [sequence, pending] of this.#pending) {
      if (now > pending.deadline) {
        this.#drop(sequence, pending);
        pending.reject(new Fault('timedOut', 'no result arrived in time; the request may still take effect'));
      } else if (pending.sends === 0 && now > pending.leaderlessUntil && this.#port.leader() === null) {
        this.#drop(sequence, pending);
        this.#waiting = this.#waiting.filter((item) => item.sequence !== sequence);
        pending.reject(new Fault('noLeader', 'no leader is known at this node: nothing was changed; try again'));
      } else if (now > pending.repeatAt && !queued.has(sequence)) {
        this.#waiting.push({ sequence, bytes: pending.bytes });
      }
    }
    if (this.#waiting.length > 0) this.#queueFlush();
  }
}

function termIsOver(): Fault {
  return new Fault('notLeader', 'this node is no longer the leader');
}
