import { assert, unreachable } from './assert.ts';
import { countOwnVote, mayCampaignAtOnce, startElection } from './candidate.ts';
import type { RaftDependencies, RaftOptions, StoredState } from './config.ts';
import { Core } from './core.ts';
import type { Effects, Input } from './effects.ts';
import {
  changeMembership,
  stepDownIfDiskStalled,
  isCaughtUp,
  propose,
  settleLeader,
  tickLeader,
  transfer,
} from './leader.ts';
import { isOnlyVoter } from './membership.ts';
import type { ProgressState } from './progress.ts';
import { expireForwardedReads, read } from './reading.ts';
import { receive } from './receive.ts';
import { handleSnapshotResult, handleUnreachable, isRecentlyActive } from './replication.ts';
import type { Configuration, Index, NodeId, Role, SnapshotMeta, Term } from './types.ts';
import { hasActiveLeader } from './voting.ts';

/** The replication progress of one other member, as known to the leader. */
export interface PeerProgress {
  readonly peer: NodeId;
  /** The peer has durably stored all entries up to here. */
  readonly matchIndex: Index;
  readonly nextIndex: Index;
  readonly state: ProgressState;
  /** Whether the peer responded within the last election timeout. */
  readonly recentActive: boolean;
  /** The number of unanswered appends. */
  readonly inflight: number;
  /** Whether the peer is up to date enough to become a voter. */
  readonly caughtUp: boolean;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly leader: NodeId | null;
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  readonly stableIndex: Index;
  readonly commitIndex: Index;
  readonly applied: Index;
  readonly logBytes: number;
  readonly uncommittedBytes: number;
  readonly pendingReads: number;
  readonly transferringTo: NodeId | null;
  /** The number of invalid messages since the start. */
  readonly droppedMessages: number;
  readonly configuration: Configuration;
  readonly progress: readonly PeerProgress[];
}

/**
 * The consensus core of one node: a state machine without I/O, clock or randomness of its own. Each input is one
 * `step`, which returns everything that the caller has to do. Nothing happens between steps.
 */
export class Raft {
  readonly #core: Core;
  #droppedMessages = 0;

  constructor(dependencies: RaftDependencies, options: RaftOptions, stored: StoredState) {
    this.#core = new Core(dependencies, options, stored);
  }

  /**
   * Never throws because of a message from another node. An AssertionError means that an invariant of this node is
   * broken.
   */
  step(input: Input): Effects {
    this.#take(input);
    const { state } = this.#core;
    if (state.role === 'leader') settleLeader(this.#core, state.lead);
    return this.#core.takeEffects();
  }

  get id(): NodeId {
    return this.#core.id;
  }

  get role(): Role {
    return this.#core.state.role;
  }

  get term(): Term {
    return this.#core.term;
  }

  get leader(): NodeId | null {
    return this.#core.leader;
  }

  get commitIndex(): Index {
    return this.#core.commitIndex;
  }

  get applied(): Index {
    return this.#core.applied;
  }

  get lastIndex(): Index {
    return this.#core.log.lastIndex;
  }

  get firstIndex(): Index {
    return this.#core.log.firstIndex;
  }

  /** The log is durable up to here, with the same content as in memory. */
  get stableIndex(): Index {
    return this.#core.durability.stableIndex;
  }

  /** The size of the entries in memory. */
  get logBytes(): number {
    return this.#core.log.bytes;
  }

  /** The current configuration: the latest one in the log, committed or not. */
  get configuration(): Configuration {
    return this.#core.log.configuration;
  }

  /**
   * The size of the uncommitted entries in the log of this leader, including those of earlier leaders; 0 for other
   * roles.
   */
  get uncommittedBytes(): number {
    const { state } = this.#core;
    return state.role === 'leader' ? state.lead.uncommittedBytes : 0;
  }

  /** Whether this node has heard from a leader, or as the leader from a quorum, within an election timeout. */
  get hasActiveLeader(): boolean {
    return hasActiveLeader(this.#core);
  }

  /** The ticks since the election timer was reset, for example by a message of the leader. */
  get electionElapsed(): number {
    return this.#core.electionElapsed;
  }

  /**
   * For how many of the next ticks nothing has to be done, unless there is another input before. A leader that loses
   * its quorum may step down up to a heartbeat later.
   */
  get quietTicks(): number {
    const core = this.#core;
    const { state, options } = core;
    // The committed entries that were on disk at the start are returned by the first step.
    if (core.tick === 0) return 0;
    if (state.role === 'leader') {
      const { peers, heartbeatElapsed } = state.lead;
      return peers.size === 0 ? Number.POSITIVE_INFINITY : options.heartbeatTicks - heartbeatElapsed - 1;
    }
    if (isOnlyVoter(core.log.configuration, core.id)) return 0;
    const oldestRead = core.forwardedReads.oldestTick ?? Number.POSITIVE_INFINITY;
    return Math.min(core.electionTimeout - core.electionElapsed - 1, oldestRead + options.electionTicks - core.tick);
  }

  /** Returns the term of an entry, or null if the entry is compacted or does not exist yet. */
  termAt(index: Index): Term | null {
    return this.#core.log.termAt(index);
  }

  /** The metadata for a snapshot or a compaction at `index`, which must not be before the last compaction. */
  snapshotMeta(index: Index): SnapshotMeta {
    const { log, applied } = this.#core;
    const term = log.termAt(index);
    assert(term !== null && index <= applied, 'a snapshot is taken at an applied index that is still in the log');
    return { index, term, configuration: log.configurationAt(index) };
  }

  /** Returns the progress of each peer. The list is empty unless this node is the leader. */
  progress(): readonly PeerProgress[] {
    const { state } = this.#core;
    if (state.role !== 'leader') return [];
    const { lead } = state;
    return Array.from(lead.peers, ([peer, progress]) => ({
      peer,
      matchIndex: progress.matchIndex,
      nextIndex: progress.nextIndex,
      state: progress.state,
      recentActive: isRecentlyActive(this.#core, progress),
      inflight: progress.inflight,
      caughtUp: isCaughtUp(this.#core, lead, progress),
    }));
  }

  /** Plain data for metrics and tests. */
  status(): RaftStatus {
    const { id, term, vote, leader, commitIndex, applied, durability, log, state, forwardedReads } = this.#core;
    const lead = state.role === 'leader' ? state.lead : null;
    return {
      id,
      role: state.role,
      term,
      vote,
      leader,
      commitIndex,
      applied,
      firstIndex: log.firstIndex,
      lastIndex: log.lastIndex,
      stableIndex: durability.stableIndex,
      logBytes: log.bytes,
      uncommittedBytes: this.uncommittedBytes,
      pendingReads: (lead?.reads.count ?? 0) + forwardedReads.count,
      transferringTo: lead?.transfer?.to ?? null,
      droppedMessages: this.#droppedMessages,
      configuration: log.configuration,
      progress: this.progress(),
    };
  }

  #take(input: Input): void {
    const core = this.#core;
    switch (input.kind) {
      case 'tick':
        this.#tick();
        return;
      case 'stalled':
        core.stalledTick = core.tick + 1;
        return;
      case 'message':
        if (receive(core, input.message) === 'dropped') this.#droppedMessages += 1;
        return;
      case 'read':
        read(core, input.id);
        return;
      case 'persisted':
        core.persisted(input.seq);
        countOwnVote(core);
        return;
      case 'applied':
        core.appliedTo(input.index);
        return;
      case 'compact':
        core.compact(input.index);
        return;
      case 'diskStalled':
        core.diskStalled();
        if (core.state.role === 'leader') stepDownIfDiskStalled(core, core.state.lead);
        return;
      case 'propose':
      case 'changeMembership':
      case 'transfer':
      case 'unreachable':
      case 'snapshotResult':
        this.#takeAsLeader(input);
        return;
      default:
        unreachable(input);
    }
  }

  /** Handles inputs that only a leader can process. */
  #takeAsLeader(
    input: Extract<Input, { kind: 'propose' | 'changeMembership' | 'transfer' | 'unreachable' | 'snapshotResult' }>,
  ): void {
    const core = this.#core;
    if (core.state.role !== 'leader') {
      if (input.kind === 'propose' || input.kind === 'changeMembership')
        core.out.refuse(input.id, 'notLeader', core.leader);
      return;
    }
    const { lead } = core.state;
    switch (input.kind) {
      case 'propose':
        propose(core, lead, input.id, input.data);
        return;
      case 'changeMembership':
        changeMembership(core, lead, input.id, input.change);
        return;
      case 'transfer':
        transfer(core, lead, input.to);
        return;
      case 'unreachable':
        handleUnreachable(lead, input.peer);
        return;
      case 'snapshotResult':
        handleSnapshotResult(core, lead, input.peer, input.result);
        return;
      default:
        unreachable(input);
    }
  }

  #tick(): void {
    const core = this.#core;
    core.tick += 1;
    if (core.state.role === 'leader') {
      tickLeader(core, core.state.lead);
      return;
    }
    expireForwardedReads(core);
    core.electionElapsed += 1;
    if (mayCampaignAtOnce(core) || core.electionElapsed >= core.electionTimeout) startElection(core);
  }
}
