import type { Logger } from 'pino';
import {
  type Configuration,
  type Entry,
  type Index,
  type MembershipChange,
  membersOf,
  type RaftOptions,
  type Refusal,
  type RequestId,
  type RoleChange,
  type SnapshotMeta,
  type Term,
} from '../../../raft/index.ts';
import type { Principal } from '../../../src/access/auth.ts';
import { Fault, Rejection, unreachable } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { ChangeEvent, ClusterState, Command, CommandResult } from '../../../src/state/index.ts';
import { neededLevel, proposedPrincipal } from '../../../src/state/member.ts';
import type { StateLayer } from '../../../src/state/layer.ts';
import { refuseBelowLevel } from '../../../src/state/tables/cluster-level.ts';
import type { TimingConfig } from '../config/config.ts';
import type { RaftPosition } from '../p2p/log-position.ts';
import type { PeerNetwork } from '../p2p/network.ts';
import type { LogStore, SnapshotInbox, StateStore } from '../storage/ports.ts';
import { Applier, loadState } from './applier.ts';
import { Compactor } from './compactor.ts';
import { CONTROL, type ControlAnswer, type ControlRequest } from './control-messages.ts';
import { ForwardedPrincipals } from './forwarded-principals.ts';
import type { ReplicaLimits, ReplicaTimes } from './limits.ts';
import { Proposer, type ProposalValidity } from './proposer.ts';
import { RaftLoop } from './raft-loop.ts';
import { LinearizableReader } from './reader.ts';
import type { Runtime } from './runtime.ts';
import { SnapshotTransfer } from './snapshot-transfer.ts';
import { StateDigests } from './state-digests.ts';

export interface ReplicaDependencies {
  readonly self: NodeId;
  /** Identifies this run of the node; different after each restart. */
  readonly session: string;
  readonly layers: readonly StateLayer[];
  readonly log: LogStore;
  readonly store: StateStore;
  readonly inbox: SnapshotInbox;
  readonly network: PeerNetwork;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export interface ReplicaOptions {
  readonly timing: TimingConfig;
  readonly raft: RaftOptions;
  /**
   * The membership of a node that has no log yet: the node itself when it creates a cluster, empty when it joins one.
   */
  readonly initial: Configuration;
  readonly limits: ReplicaLimits;
  readonly times: ReplicaTimes;
}

export interface ReplicaListener {
  changed(events: readonly ChangeEvent[], index: Index): void;
  configuration(configuration: Configuration): void;
  roleChanged(change: RoleChange): void;
  /** Called when a snapshot has replaced the whole state. Everything derived from the state must be rebuilt. */
  restored(): void;
  fatal(error: unknown): void;
}

/** Filters this node's commands before they are proposed, using information that is not in the replicated state. */
export interface ProposalGate {
  /** @returns a result for each command: its own refusal, or what `propose` returned for it */
  pass(
    principal: Principal,
    commands: readonly Command[],
    propose: (admitted: readonly Command[]) => Promise<readonly CommandResult[]>,
  ): Promise<readonly CommandResult[]>;
}

/**
 * Connects consensus and the domain: commands become entries, committed entries are applied, and reads wait for a
 * confirmed index. To consensus an entry is bytes; to the domain the log is a sequence of commands.
 */
export class Replica {
  /** Digests of the state in the database, to compare it with that of other members. */
  readonly digests: StateDigests;
  /** Lets the leader verify the principals of forwarded proposals. */
  readonly principals: ForwardedPrincipals;
  readonly #dependencies: ReplicaDependencies;
  readonly #times: ReplicaTimes;
  readonly #listener: ReplicaListener;
  readonly #applier: Applier;
  readonly #loop: RaftLoop;
  readonly #proposer: Proposer;
  readonly #reader: LinearizableReader;
  readonly #compactor: Compactor;
  readonly #snapshots: SnapshotTransfer;
  readonly #changes = new Map<RequestId, PromiseWithResolvers<void>>();
  #gate: ProposalGate | null = null;
  #stopped = false;

  private constructor(
    dependencies: ReplicaDependencies,
    options: ReplicaOptions,
    listener: ReplicaListener,
    state: ClusterState,
  ) {
    const { runtime } = dependencies;
    const { limits, times } = options;
    this.#dependencies = dependencies;
    this.#times = times;
    this.#listener = listener;
    this.digests = new StateDigests(dependencies.logger);
    this.#applier = new Applier(
      state,
      dependencies.store,
      {
        results: (results) => this.#proposer.results(results),
        changed: (events, index) => listener.changed(events, index),
        applied: (index) => this.#loop.step({ kind: 'applied', index }),
        configuration: (entry) => listener.configuration(entry.configuration),
        compare: (store, index, from) => this.digests.begin(store, index, from),
        fatal: (error) => this.#fatal(error),
      },
      runtime,
      limits,
    );
    this.#loop = new RaftLoop(
      dependencies,
      {
        timing: options.timing,
        raft: options.raft,
        stored: { ...dependencies.log.loaded, applied: this.#applier.applied, initial: options.initial },
      },
      {
        committed: (entries) => this.#committed(entries),
        accepted: (id) => this.#proposer.accepted(id),
        refused: (refusal) => this.#refused(refusal),
        readable: (id, index) => this.#reader.readable(id, index),
        snapshotWanted: (to, term) => void this.#snapshots.offer(to, term),
        restore: (meta) => this.#restore(meta),
        roleChanged: (change) => this.#roleChanged(change),
        persisted: () => this.#proposer.persisted(),
        fatal: (error) => this.#fatal(error),
      },
    );
    dependencies.log.forgetEntries();
    this.principals = new ForwardedPrincipals({
      logger: dependencies.logger,
      state: () => this.state,
      catchUp: () => this.#applier.waitFor(this.#loop.core.commitIndex),
    });
    this.#proposer = new Proposer(
      {
        leader: () => this.leader,
        isLeader: () => this.isLeader,
        persistInFlight: () => this.#loop.persistInFlight,
        nextRequest: () => this.#loop.nextRequest(),
        append: (id, data) => this.#loop.step({ kind: 'propose', id, data }),
        forward: (to, proposals) => this.#forward(to, proposals),
      },
      runtime,
      { origin: dependencies.session, limits, times },
    );
    this.#reader = new LinearizableReader(
      {
        nextRequest: () => this.#loop.nextRequest(),
        request: (id) => this.#loop.step({ kind: 'read', id }),
        waitForApplied: (index) => this.#applier.waitFor(index),
      },
      runtime,
      { limits, times },
    );
    const parts = { loop: this.#loop, applier: this.#applier };
    this.#snapshots = new SnapshotTransfer({ ...dependencies, ...parts }, times);
    this.#compactor = new Compactor(
      { ...parts, log: dependencies.log, snapshots: this.#snapshots, fatal: (error) => this.#fatal(error) },
      limits,
    );
  }

  static async open(
    dependencies: ReplicaDependencies,
    options: ReplicaOptions,
    listener: ReplicaListener,
  ): Promise<Replica> {
    return new Replica(dependencies, options, listener, await loadState(dependencies.store, dependencies.layers));
  }

  start(): void {
    this.#dependencies.network.handle('control', (from, body) => this.#answer(from, CONTROL.decode(body)));
    this.#loop.start();
  }

  get state(): ClusterState {
    return this.#applier.state;
  }

  get applier(): Pick<Applier, 'read' | 'applied'> {
    return this.#applier;
  }

  get consensus(): RaftLoop['core'] {
    return this.#loop.core;
  }

  /**
   * The position that this node reports to other members for `CopyCheck`. The applied index serves as
   * `RaftPromises.index`, because a node applies only entries that are committed and on its own disk.
   */
  get position(): RaftPosition {
    const { ballot, core } = this.#loop;
    const { session } = this.#dependencies;
    return { session, term: ballot.term, vote: ballot.vote, index: this.#applier.applied, lastIndex: core.lastIndex };
  }

  get leader(): NodeId | null {
    return this.#loop.core.leader;
  }

  get isLeader(): boolean {
    return this.#loop.core.role === 'leader';
  }

  get pendingProposals(): number {
    return this.#proposer.pendingCount;
  }

  /**
   * Proposes commands as `Proposer.propose` does. A command that older members may not know never reaches the log.
   * @throws Rejection `needsUpgrade`
   */
  propose(
    principal: Principal,
    commands: readonly Command[],
    validity?: ProposalValidity,
  ): Promise<readonly CommandResult[]> {
    for (const command of commands) {
      const tooNew = refuseBelowLevel(neededLevel(this.state, command), this.state);
      if (tooNew !== null) return Promise.reject(new Rejection(tooNew.code, tooNew.message));
    }
    const propose = (admitted: readonly Command[]): Promise<readonly CommandResult[]> =>
      this.#proposer.propose(proposedPrincipal(this.state, principal), admitted, validity);
    return this.#gate === null ? propose(commands) : this.#gate.pass(principal, commands, propose);
  }

  /** Makes all further proposals of this node pass the gate. */
  setGate(gate: ProposalGate): void {
    this.#gate = gate;
  }

  /** Resolves once this node's state includes everything that any node acknowledged before the call. */
  barrier(): Promise<void> {
    return this.#reader.barrier();
  }

  /**
   * Asks the leader to change a node's role or to remove the node. Resolves once the change is committed.
   * @throws Rejection `invalidChange`, `changeInProgress`; Fault `noLeader`, `notLeader`, `peerUnreachable`, and
   *   `timedOut` when the outcome is unknown
   */
  async changeMembership(node: NodeId, role: 'voter' | 'learner' | 'none'): Promise<void> {
    await this.#requestAtLeader({ kind: 'changeMembership', node, role });
  }

  /**
   * Makes any membership change that the core supports. Only the leader may call this.
   * @throws as `changeMembership`
   */
  async change(change: MembershipChange): Promise<void> {
    await this.#changeHere(change);
  }

  /** Asks the leader to transfer leadership to a voter. Resolves before the transfer, which may still fail. */
  async transfer(to: NodeId): Promise<void> {
    await this.#requestAtLeader({ kind: 'transfer', to });
  }

  /** Returns the members that another member knows, including itself, with their addresses. */
  async askMembers(of: NodeId): Promise<ReadonlyMap<NodeId, readonly string[]>> {
    const answer = await this.#request(of, { kind: 'members' }, this.#times.forwardTimeoutMs);
    return new Map(answer.kind === 'members' ? answer.members : []);
  }

  /** Returns the snapshot's bytes for a follower that the leader asked to fetch them. */
  snapshotBytes(): AsyncIterable<Uint8Array> {
    return this.#snapshots.bytes();
  }

  async close(): Promise<void> {
    this.#stopped = true;
    this.digests.stop();
    const fault = new Fault('stopping', 'this node is stopping');
    this.#loop.stop();
    this.#proposer.stop(fault);
    this.#reader.stop(fault);
    for (const change of this.#changes.values()) change.reject(fault);
    await this.#compactor.settled();
    await this.#applier.close();
    await this.#dependencies.log.close();
  }

  #committed(entries: readonly Entry[]): void {
    this.#applier.apply(entries);
    this.#compactor.consider();
  }

  #roleChanged(change: RoleChange): void {
    this.#proposer.roleChanged();
    this.#listener.roleChanged(change);
    if (change.leader !== null) queueMicrotask(() => this.#proposer.leaderChanged());
  }

  #refused(refusal: Refusal): void {
    this.#proposer.refused(refusal);
    this.#reader.refused(refusal.id);
    this.#changes.get(refusal.id)?.reject(refusalError(refusal));
  }

  async #restore(meta: SnapshotMeta): Promise<void> {
    const { runtime, logger } = this.#dependencies;
    const began = runtime.now();
    await this.#applier.replace(meta, () => this.#snapshots.install(meta));
    const ms = Math.round(runtime.now() - began);
    logger.info({ index: meta.index, ms }, 'installed a snapshot');
    this.#listener.restored();
  }

  #fatal(error: unknown): void {
    if (!this.#stopped) this.#listener.fatal(error);
  }

  async #forward(to: NodeId, proposals: readonly Uint8Array[]): Promise<'taken' | 'refused'> {
    const tokens = this.principals.tokensOf(proposals);
    const answer = await this.#request(to, { kind: 'propose', proposals, tokens }, this.#times.forwardTimeoutMs);
    return answer.kind === 'taken' ? 'taken' : 'refused';
  }

  async #requestAtLeader(request: ControlRequest): Promise<ControlAnswer> {
    const leader = this.leader;
    if (leader === null) throw new Fault('noLeader', 'no leader is known at this node');
    if (leader === this.#dependencies.self) return this.#handle(leader, request);
    return this.#request(leader, request, this.#times.proposalDeadlineMs);
  }

  async #request(to: NodeId, request: ControlRequest, timeoutMs: number): Promise<ControlAnswer> {
    const answer = await this.#dependencies.network.request(to, 'control', CONTROL.encode(request), { timeoutMs });
    return CONTROL.decodeAnswer(request.kind, answer);
  }

  async #answer(from: NodeId, request: ControlRequest): Promise<Uint8Array> {
    return CONTROL.encodeAnswer(request.kind, await this.#handle(from, request));
  }

  async #handle(from: NodeId, request: ControlRequest): Promise<ControlAnswer> {
    switch (request.kind) {
      case 'propose':
        return { kind: this.#proposer.takeForwarded(await this.principals.check(from, request)) };
      case 'changeMembership':
        return { kind: 'changed', index: await this.#setRole(request.node, request.role) };
      case 'transfer':
        this.#loop.step({ kind: 'transfer', to: request.to });
        return { kind: 'taken' };
      case 'members':
        return { kind: 'members', members: this.#members() };
      case 'fetchSnapshot':
        await this.#snapshots.fetch(from, request.term);
        return { kind: 'fetched' };
      default:
        return unreachable(request);
    }
  }

  #members(): (readonly [NodeId, readonly string[]])[] {
    const ids = membersOf(this.#loop.core.configuration);
    return [...ids].map((id) => [id, this.state.nodes.get(id)?.addresses ?? []]);
  }

  async #setRole(node: NodeId, role: 'voter' | 'learner' | 'none'): Promise<Index> {
    const change = membershipChange(this.#loop.core.configuration, node, role);
    return change === null ? this.#applier.applied : this.#changeHere(change);
  }

  async #changeHere(change: MembershipChange): Promise<Index> {
    const id = this.#loop.nextRequest();
    const answer = Promise.withResolvers<void>();
    this.#changes.set(id, answer);
    const deadline = this.#dependencies.runtime.after(this.#times.changeDeadlineMs, () =>
      answer.reject(changeTimedOut()),
    );
    try {
      this.#loop.step({ kind: 'changeMembership', id, change });
      const { lastIndex: index, term } = this.#loop.core;
      void this.#applier.waitFor(index).then(answer.resolve);
      await answer.promise;
      this.#expectOurs(index, term);
      return index;
    } finally {
      deadline.stop();
      this.#changes.delete(id);
    }
  }

  /** Checks that the entry at `index` is still the one of `term`: a new leader may have replaced the last entries. */
  #expectOurs(index: Index, term: Term): void {
    const { core } = this.#loop;
    if (core.term === term) return;
    if (index < core.firstIndex) throw changeTimedOut();
    if (core.termAt(index) !== term) {
      throw new Fault(
        'notLeader',
        'another leader took over before the membership change was committed: it was not made; try again',
      );
    }
  }
}

function changeTimedOut(): Fault {
  return new Fault('timedOut', 'the membership change was not committed in time; it may still be made');
}

function roleIn({ voters, learners }: Configuration, node: NodeId): 'voter' | 'learner' | 'none' {
  if (voters.includes(node)) return 'voter';
  return learners.includes(node) ? 'learner' : 'none';
}

/** Returns the change that gives the node this role, or null if it has the role already. */
function membershipChange(
  configuration: Configuration,
  node: NodeId,
  role: 'voter' | 'learner' | 'none',
): MembershipChange | null {
  const current = roleIn(configuration, node);
  if (current === role) return null;
  if (role === 'none') return { kind: 'remove', node };
  if (role === 'voter') return { kind: 'promote', node };
  return { kind: current === 'voter' ? 'demote' : 'addLearner', node };
}

function refusalError(refusal: Refusal): Error {
  switch (refusal.reason) {
    case 'invalidChange':
      return new Rejection(
        'invalidChange',
        'this membership change is not possible: a voter must remain, and the node must be known',
      );
    case 'changeInProgress':
      return new Rejection('changeInProgress', 'another membership change is in progress; try again');
    case 'noCommitInTerm':
    case 'leadershipTransfer':
    case 'uncommittedLimit':
    case 'readLimit':
    case 'notLeader':
      return new Fault('notLeader', 'the leader could not accept the request; try again');
  }
}
