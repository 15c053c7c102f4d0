import { type Configuration, isVoter, type MembershipChange, membersOf } from '../../../../raft/index.ts';
import type { Identity } from '../../../../src/access/auth.ts';
import { allows } from '../../../../src/access/grants.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { voterPolicyOf } from '../../../../src/state/cluster/policies.ts';
import type { DesiredRole } from '../../../../src/state/member.ts';
import type { MemberInquiry } from '../../cluster/member-inquiry.ts';
import { marginAfter } from '../../cluster/quorum-margin.ts';
import type { Member } from '../../member/member.ts';
import type { MemberReport } from '../../p2p/dispatch-messages.ts';
import { throwIfRefused } from '../../replica/state-access.ts';

/** `safely`: a change that would leave no majority of live voters is refused. */
export type ChangeMode = 'safely' | 'force';

export interface MemberServiceTimes {
  /** How long to wait for a change before the caller gets `timedOut`, after which it may still happen. */
  readonly changeMs: number;
  readonly transferMs: number;
  readonly pollMs: number;
}

export const MEMBER_SERVICE_TIMES: MemberServiceTimes = { changeMs: 10_000, transferMs: 5_000, pollMs: 20 };

export interface MemberServiceDependencies {
  readonly inquiry: MemberInquiry;
  /** Lets a member hand over its blobs. Returns how many are left, or null when the member cannot be reached. */
  readonly handOver: (id: NodeId) => Promise<number | null>;
  /** Resolves when this node learns that it was removed. */
  readonly removed: Promise<void>;
}

/**
 * Handles the membership changes that users request at any node. The desired role is written to the log, so that the
 * current leader applies it and the next one continues where it stopped. This class checks the request beforehand, and
 * then waits for the change.
 */
export class MemberService {
  readonly #member: Member;
  readonly #dependencies: MemberServiceDependencies;
  readonly #times: MemberServiceTimes;

  constructor(member: Member, dependencies: MemberServiceDependencies, times: MemberServiceTimes) {
    this.#member = member;
    this.#dependencies = dependencies;
    this.#times = times;
  }

  /**
   * @throws Rejection `notFound`, `memberUnreachable`, `memberBehind`, `enoughVoters`, `quorumAtRisk`, `invalidChange`;
   *   Fault `notLeader` just after an election, `timedOut` when the change is accepted but not done yet
   */
  async setRole(
    identity: Identity,
    id: NodeId,
    role: 'voter' | 'learner' | 'automatic',
    mode: ChangeMode,
  ): Promise<void> {
    requireClusterWrite(identity);
    await this.#requireMember(id);
    if (role === 'automatic') return this.#setDesiredRole(identity, id, 'none');
    if (role === 'voter') return this.#promote(identity, id);
    if (this.#configuration.voters.includes(id)) await this.#requireSafe({ kind: 'demote', node: id }, mode);
    await this.#setDesiredRole(identity, id, 'learner');
    if (mode === 'force') await this.#force(id, 'learner');
    await this.#settled(`${id} is still a voter`, () => !isVoter(this.#configuration, id));
  }

  /**
   * Removes a member once its blobs are on other nodes, or at once if forced.
   * @throws as `setRole`
   */
  async remove(identity: Identity, id: NodeId, mode: ChangeMode): Promise<void> {
    requireClusterWrite(identity);
    const { replica, self } = this.#member;
    const { removed } = this.#dependencies;
    await replica.barrier();
    if (!membersOf(this.#configuration).has(id)) return this.#endRemoval(identity, id);
    await this.#requireSafe({ kind: 'remove', node: id }, mode);
    if (mode === 'safely') await this.#requireHandedOver(id);
    const left = this.#leave(identity, id, mode);
    // This node may stop receiving the log before it learns that its removal is done.
    await (id === self ? Promise.race([left, removed]) : left);
  }

  async #requireHandedOver(id: NodeId): Promise<void> {
    const { replica } = this.#member;
    const { inquiry, handOver } = this.#dependencies;
    const deadline = performance.now() + this.#times.changeMs;
    let left = await handOver(id);
    // A member is down only if the leader does not hear from it either.
    while (left === null && isAlive(await inquiry.report(), replica.leader, id)) {
      if (performance.now() > deadline) {
        throw new Fault('peerUnreachable', `${id} still runs, but this node cannot ask it to hand over its blobs`);
      }
      await sleep(this.#times.pollMs);
      left = await handOver(id);
    }
    if (left === null || left === 0) return;
    throw new Fault(
      'timedOut',
      `${id} must hand over its blobs first, and ${left} are not on other nodes yet: try again later, or use --force`,
    );
  }

  async #leave(identity: Identity, id: NodeId, mode: ChangeMode): Promise<void> {
    const { replica, self } = this.#member;
    await this.#setDesiredRole(identity, id, 'leave');
    if (mode === 'force') await this.#force(id, 'none');
    await this.#settled(`${id} is still a member`, () => {
      if (membersOf(this.#configuration).has(id)) return false;
      // A removed node receives no further entries, so it cannot wait for the deletion of its own record.
      return id === self || !replica.state.nodes.has(id);
    });
  }

  /**
   * Resolves once the member is the leader.
   * @throws Rejection `notFound`, `notVoter`, `memberUnreachable`, `memberBehind`; Fault `timedOut`
   */
  async transfer(identity: Identity, to: NodeId): Promise<void> {
    requireClusterWrite(identity);
    await this.#requireMember(to);
    const { replica } = this.#member;
    if (!this.#configuration.voters.includes(to)) {
      throw new Rejection(
        'notVoter',
        `${to} is not a voter, so it cannot become the leader: quorate cluster add ${to}`,
      );
    }
    if (replica.leader === to) return;
    requireReady(await this.#dependencies.inquiry.report(), to);
    await replica.transfer(to);
    await waitFor(
      () => replica.leader === to,
      this.#times.transferMs,
      this.#times.pollMs,
      () => {
        const now = replica.leader === null ? 'no leader is known' : `${replica.leader} is the leader`;
        return `the transfer to ${to} did not complete in time: ${now}`;
      },
    );
  }

  get #configuration(): Configuration {
    return this.#member.replica.consensus.configuration;
  }

  async #promote(identity: Identity, id: NodeId): Promise<void> {
    if (this.#configuration.voters.includes(id)) return this.#setDesiredRole(identity, id, 'none');
    const report = await this.#dependencies.inquiry.report();
    requireReady(report, id);
    this.#requireRoom(report);
    await this.#setDesiredRole(identity, id, 'voter');
    await this.#settled(`${id} is not a voter yet`, () => this.#configuration.voters.includes(id));
  }

  /** Checks that the cluster has room for another voter. There is also room when a dead voter can be replaced. */
  #requireRoom(report: MemberReport): void {
    const { replica } = this.#member;
    const { voters } = this.#configuration;
    const { voters: wanted } = voterPolicyOf(replica.state);
    const living = voters.filter((voter) => isAlive(report, replica.leader, voter));
    if (voters.length < wanted || living.length < voters.length) return;
    const unconfirmed = unconfirmedOf(report, this.#configuration);
    if (unconfirmed.length > 0) throw awaitsResponse(unconfirmed);
    throw new Rejection(
      'enoughVoters',
      `the cluster already has the configured ${voters.length} voters, and all are alive: increase the number (quorate cluster set --voters), or demote one first`,
    );
  }

  async #requireSafe(change: MembershipChange, mode: ChangeMode): Promise<void> {
    const { replica } = this.#member;
    const { inquiry } = this.#dependencies;
    if (mode === 'force') return;
    const report = await inquiry.report();
    const margin = marginAfter(this.#configuration, change, (voter) => isAlive(report, replica.leader, voter));
    if (margin === null) {
      throw new Rejection('invalidChange', 'the last voter cannot be removed or demoted: add another voter first');
    }
    if (margin < 0) {
      throw new Rejection(
        'quorumAtRisk',
        'too many other voters are dead: without this one no majority would be alive, and the cluster would stop; start or remove the dead ones first',
      );
    }
    const unconfirmed = unconfirmedOf(report, this.#configuration);
    const isResponding = (voter: NodeId): boolean =>
      isAlive(report, replica.leader, voter) && !unconfirmed.includes(voter);
    if ((marginAfter(this.#configuration, change, isResponding) ?? -1) < 0) throw awaitsResponse(unconfirmed);
  }

  async #requireMember(id: NodeId): Promise<void> {
    await this.#member.replica.barrier();
    if (!membersOf(this.#configuration).has(id)) throw new Rejection('notFound', `no member has the id ${id}`);
  }

  async #setDesiredRole(identity: Identity, node: NodeId, role: DesiredRole | 'none'): Promise<void> {
    const { replica } = this.#member;
    throwIfRefused(await replica.propose(identity.principal, [{ kind: 'setDesiredRole', node, role }]));
  }

  /** Completes a removal that was interrupted, and deletes the record of a runner that was left. */
  async #endRemoval(identity: Identity, id: NodeId): Promise<void> {
    const { replica } = this.#member;
    if (replica.state.removed.has(id)) return;
    if (!replica.state.nodes.has(id) && !replica.state.runners.has(id)) {
      throw new Rejection('notFound', `no member has the id ${id}`);
    }
    throwIfRefused(await replica.propose(identity.principal, [{ kind: 'forgetNode', node: id }]));
  }

  /** Changes the membership directly. The leader makes safe changes by itself, so a change in progress is no error. */
  async #force(id: NodeId, role: 'learner' | 'none'): Promise<void> {
    try {
      await this.#member.replica.changeMembership(id, role);
    } catch (error) {
      if (!(error instanceof Rejection) || error.code !== 'changeInProgress') throw error;
    }
  }

  #settled(timeoutMessage: string, isDone: () => boolean): Promise<void> {
    return waitFor(isDone, this.#times.changeMs, this.#times.pollMs, () => {
      return `${timeoutMessage}; the request is stored, and the leader applies it as soon as it is safe`;
    });
  }
}

/**
 * Polls until `isDone` returns true.
 * @throws Fault `timedOut`
 */
async function waitFor(
  isDone: () => boolean,
  timeoutMs: number,
  pollMs: number,
  timeoutMessage: () => string,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!isDone()) {
    if (performance.now() > deadline) throw new Fault('timedOut', timeoutMessage());
    await sleep(pollMs);
  }
}

function isAlive(report: MemberReport, leader: NodeId | null, id: NodeId): boolean {
  return id === leader || report.members.some((member) => member.id === id && member.isAlive);
}

/** Returns the voters that may be dead: a new leader reports all as alive until an election timeout has passed. */
function unconfirmedOf(report: MemberReport, configuration: Configuration): NodeId[] {
  return report.members
    .filter((member) => isVoter(configuration, member.id) && member.isAlive && member.heardMsAgo === null)
    .map(({ id }) => id);
}

function awaitsResponse(voters: readonly NodeId[]): Fault {
  return new Fault(
    'notLeader',
    `the leader is new, and does not know yet whether ${voters.join(' and ')} can store its log: try again`,
  );
}

/** @throws Rejection `memberUnreachable`, `memberBehind` */
function requireReady(report: MemberReport, id: NodeId): void {
  const member = report.members.find((reported) => reported.id === id);
  if (member?.isAlive !== true) {
    throw new Rejection('memberUnreachable', `the leader cannot reach ${id}: start it, or check its network`);
  }
  if (member.isCaughtUp) return;
  const progress =
    member.heardMsAgo === null
      ? 'has not confirmed any entry to this leader yet'
      : `is ${report.lastIndex - member.matchIndex} entries behind`;
  throw new Rejection('memberBehind', `${id} ${progress}: try again when it has caught up`);
}

/**
 * Requires the scope `cluster:write` for changes that consensus makes without a command, where `apply` cannot check the
 * principal.
 */
export function requireClusterWrite(identity: Identity): void {
  if (!allows(identity.scopes, 'cluster:write')) {
    throw new Rejection('forbidden', 'this needs the scope cluster:write');
  }
}
