import { assert } from './assert.ts';
import type { RaftDependencies, RaftOptions, StoredState } from './config.ts';
import { Durability } from './durability.ts';
import type { Effects, PersistRequest, RefusalReason, RoleChange } from './effects.ts';
import type { Leadership } from './leadership.ts';
import { RaftLog } from './log.ts';
import { isVoter } from './membership.ts';
import { Outbox } from './outbox.ts';
import { ForwardedReads, type Reader } from './read-index.ts';
import type { Entry, HardState, Index, Message, NodeId, SnapshotMeta, Term } from './types.ts';

/** Each role has only the fields that it needs. `votes`: true for granted. */
export type RoleState =
  | { readonly role: 'follower'; readonly leader: NodeId | null }
  | { readonly role: 'preCandidate' | 'candidate'; readonly votes: Map<NodeId, boolean> }
  | { readonly role: 'leader'; readonly lead: Leadership };

/**
 * The state that all roles share. It can be changed only through the methods here. The effects of a step are collected
 * in `out`.
 */
export class Core {
  readonly id: NodeId;
  readonly session: string;
  readonly options: RaftOptions;
  readonly log: RaftLog;
  readonly durability: Durability;
  readonly forwardedReads = new ForwardedReads();
  readonly #random: () => number;

  #term: Term;
  #vote: NodeId | null;
  #commitIndex: Index;
  #applied: Index;
  /** The last index that was returned in `Effects.committed`. */
  #handedOut: Index;
  #state: RoleState = { role: 'follower', leader: null };

  tick = 0;
  electionElapsed = 0;
  electionTimeout = 0;
  /**
   * The tick of the last message from a leader of any term. That leader may still hold a lease (dissertation §6.4.1).
   */
  heardTick: number | null = null;
  /** Contacts before this tick do not count for a lease, because the caller's clock had stopped. */
  stalledTick = 0;
  /** The reports of a stalled disk since a write last completed. A node with any must not campaign. */
  diskStalls = 0;
  /** The log is known to match that of this term's leader up to here. */
  verifiedIndex: Index;
  out = new Outbox();

  #issuedHardState: HardState;
  #reported: RoleChange;
  /**
   * Messages that wait for writes of earlier steps. There is one for each peer and kind, since a newer message replaces
   * an older one.
   */
  #delayed = new Map<string, { readonly seq: number; readonly message: Message }>();
  #unfinishedRestore: SnapshotMeta | null;

  constructor(dependencies: RaftDependencies, options: RaftOptions, stored: StoredState) {
    const base = stored.snapshot ?? { index: 0, term: 0, configuration: stored.initial };
    this.id = dependencies.id;
    this.session = dependencies.session;
    this.#random = dependencies.random;
    this.options = options;
    this.log = new RaftLog(base, stored.entries);
    this.durability = new Durability(this.log.lastIndex);
    this.#term = stored.hardState.term;
    this.#vote = stored.hardState.vote;
    this.#commitIndex = Math.max(stored.hardState.commit, base.index, stored.applied);
    this.#applied = stored.applied;
    this.#handedOut = Math.max(stored.applied, base.index);
    this.#unfinishedRestore = stored.applied < base.index ? base : null;
    this.verifiedIndex = this.#commitIndex;
    this.#issuedHardState = stored.hardState;
    this.#reported = this.#roleChange();
    assert(this.#commitIndex <= this.log.lastIndex, 'the stored log contains all committed entries');
    assert(this.log.lastTerm <= this.#term, 'the stored term is at least that of the stored log');
    this.resetElectionTimer();
    // After a restart the node does not know whether it had granted a lease, so it assumes that it had.
    if (options.reads === 'lease') this.heardTick = 0;
  }

  get term(): Term {
    return this.#term;
  }

  get vote(): NodeId | null {
    return this.#vote;
  }

  get commitIndex(): Index {
    return this.#commitIndex;
  }

  get applied(): Index {
    return this.#applied;
  }

  get state(): RoleState {
    return this.#state;
  }

  get leader(): NodeId | null {
    if (this.#state.role === 'leader') return this.id;
    return this.#state.role === 'follower' ? this.#state.leader : null;
  }

  /**
   * Learners and non-members never campaign. A voter that is removed by an uncommitted change may still campaign,
   * because committing the change may require it as the leader (dissertation §4.2.2).
   */
  get mayCampaign(): boolean {
    const { log } = this;
    if (isVoter(log.configuration, this.id)) return true;
    if (log.configurationIndex <= this.#commitIndex) return false;
    return isVoter(log.configurationAt(log.configurationIndex - 1), this.id);
  }

  envelope(to: NodeId): { readonly from: NodeId; readonly to: NodeId; readonly term: Term } {
    return { from: this.id, to, term: this.#term };
  }

  send(message: Message): void {
    this.out.messages.push(message);
  }

  sendWhenDurable(message: Message): void {
    this.out.durableMessages.push(message);
  }

  resetElectionTimer(): void {
    const { electionTicks } = this.options;
    this.electionElapsed = 0;
    this.electionTimeout = electionTicks + Math.floor(this.#random() * electionTicks);
  }

  follow(term: Term, leader: NodeId | null): void {
    assert(term >= this.#term, 'the term never decreases');
    if (term > this.#term) {
      this.#term = term;
      this.#vote = null;
    }
    const before = this.#state;
    this.#state = { role: 'follower', leader };
    this.verifiedIndex = this.#commitIndex;
    this.resetElectionTimer();
    if (before.role === 'leader') this.#refuseReadersOf(before.lead);
    this.#refuseForwardedReads();
  }

  becomePreCandidate(votes: Map<NodeId, boolean>): void {
    assert(this.#state.role !== 'leader', 'a leader does not campaign');
    this.#state = { role: 'preCandidate', votes };
    this.resetElectionTimer();
    this.#refuseForwardedReads();
  }

  becomeCandidate(): void {
    assert(this.#state.role !== 'leader', 'a leader does not campaign');
    this.#term += 1;
    this.#vote = this.id;
    this.#state = { role: 'candidate', votes: new Map() };
    this.resetElectionTimer();
    this.#refuseForwardedReads();
  }

  becomeLeader(lead: Leadership): void {
    assert(this.#state.role === 'candidate', 'only a candidate is elected');
    assert(this.durability.promiseIsDurable, 'a leader has its term and vote on disk');
    this.#state = { role: 'leader', lead };
    this.heardTick = null;
  }

  grantVote(to: NodeId): void {
    assert(this.#vote === null || this.#vote === to, 'a node votes at most once per term');
    this.#vote = to;
  }

  append(entries: readonly Entry[]): void {
    this.log.append(entries);
    for (const entry of entries) this.out.entries.push(entry);
  }

  truncateFrom(index: Index): void {
    assert(this.#state.role === 'follower', 'only a follower truncates: a leader only appends');
    assert(index > this.#commitIndex, 'committed entries are never truncated');
    assert(this.out.entries.length === 0, 'a step truncates before it appends');
    this.log.truncateFrom(index);
    this.durability.truncated(index);
    this.out.truncateFrom = index;
  }

  restore(snapshot: SnapshotMeta): void {
    assert(this.#state.role === 'follower', 'only a follower installs a snapshot');
    assert(snapshot.index > this.#commitIndex, 'a snapshot never moves the state backwards');
    this.log.restore(snapshot);
    this.durability.replaced();
    this.#commitIndex = snapshot.index;
    this.#handedOut = snapshot.index;
    this.verifiedIndex = snapshot.index;
    this.#unfinishedRestore = null;
    this.out.snapshot = snapshot;
    this.out.restore = snapshot;
  }

  commitTo(index: Index): void {
    assert(index <= this.log.lastIndex, 'only entries in the log are committed');
    if (index > this.#commitIndex) this.#commitIndex = index;
  }

  appliedTo(index: Index): void {
    assert(index <= this.#handedOut, 'only entries that were returned as committed are applied');
    if (index > this.#applied) this.#applied = index;
  }

  compact(index: Index): void {
    assert(index <= this.#applied, 'only applied entries are compacted');
    if (index > this.log.baseIndex) this.log.compact(index);
  }

  /** The write may have completed before this report arrives. Then the disk is not stalled. */
  diskStalled(): void {
    if (this.durability.persistedSeq < this.durability.issuedSeq) this.diskStalls += 1;
  }

  persisted(seq: number): void {
    this.durability.persisted(seq);
    this.diskStalls = 0;
    for (const [key, { seq: awaited, message }] of this.#delayed) {
      if (awaited > this.durability.persistedSeq) continue;
      this.#delayed.delete(key);
      this.send(message);
    }
  }

  /** Ends a step, and returns what the caller has to do because of it. */
  takeEffects(): Effects {
    const { out } = this;
    if (this.#unfinishedRestore !== null) {
      out.restore = this.#unfinishedRestore;
      this.#unfinishedRestore = null;
    }
    const request = this.#persistRequest();
    const roleChange = this.#takeRoleChange();
    const committed = this.#takeCommitted();
    assert(this.#applied <= this.#commitIndex && this.#commitIndex <= this.log.lastIndex, 'applied ≤ commit ≤ last');
    this.out = new Outbox();
    return out.effects({ persist: request === null ? [] : [request], committed, roleChange });
  }

  #persistRequest(): PersistRequest | null {
    const { out } = this;
    const promised = this.#term !== this.#issuedHardState.term || this.#vote !== this.#issuedHardState.vote;
    if (!promised && !out.changesLog) {
      for (const message of out.durableMessages) this.#sendOrDelay(message);
      return null;
    }
    const claim = out.snapshot?.index ?? (out.entries.length > 0 ? this.log.lastIndex : null);
    const seq = this.durability.issue(claim, promised ? 'newPromise' : 'samePromise');
    const committedMore = this.#commitIndex > this.#issuedHardState.commit;
    const hardState = { term: this.#term, vote: this.#vote, commit: this.#commitIndex };
    this.#issuedHardState = hardState;
    return {
      seq,
      hardState: promised || committedMore ? hardState : null,
      truncateFrom: out.truncateFrom,
      entries: out.entries,
      snapshot: out.snapshot,
      messages: out.durableMessages,
    };
  }

  /** This step writes nothing, but the message may depend on a write of an earlier step that is not durable yet. */
  #sendOrDelay(message: Message): void {
    const { durability } = this;
    const logIsDurable = message.kind !== 'appendEntriesResponse' || message.index <= durability.stableIndex;
    if (durability.promiseIsDurable && logIsDurable) {
      this.send(message);
      return;
    }
    const key = `${message.kind} ${message.to}`;
    const delayed = this.#delayed.get(key)?.message;
    const saysMore =
      delayed?.kind === 'appendEntriesResponse' &&
      message.kind === 'appendEntriesResponse' &&
      delayed.term === message.term &&
      delayed.index >= message.index;
    if (!saysMore) this.#delayed.set(key, { seq: durability.issuedSeq, message });
  }

  #takeCommitted(): Entry[] {
    if (this.#applied < this.#handedOut) return [];
    const upTo = Math.min(this.#commitIndex, this.durability.stableIndex);
    if (upTo <= this.#handedOut) return [];
    const entries = this.log.slice(this.#handedOut + 1, upTo, this.options.maxApplyBytes);
    this.#handedOut += entries.length;
    return entries;
  }

  #roleChange(): RoleChange {
    return { role: this.#state.role, term: this.#term, leader: this.leader };
  }

  #takeRoleChange(): RoleChange | null {
    const { role, term, leader } = this.#reported;
    if (role === this.#state.role && term === this.#term && leader === this.leader) return null;
    this.#reported = this.#roleChange();
    return this.#reported;
  }

  #refuseForwardedReads(): void {
    for (const id of this.forwardedReads.drain()) this.out.refuse(id, 'notLeader', this.leader);
  }

  #refuseReadersOf(lead: Leadership): void {
    for (const reader of lead.reads.drain()) this.refuseRead(reader, 'notLeader');
  }

  /** Another node receives only the refusal without a reason, since it retries in any case. */
  refuseRead(reader: Reader, reason: RefusalReason): void {
    if (reader.kind === 'local') this.out.refuse(reader.id, reason, this.leader);
    else {
      const { id, session } = reader;
      this.send({ kind: 'readIndexResponse', ...this.envelope(reader.from), id, session, index: null });
    }
  }
}
