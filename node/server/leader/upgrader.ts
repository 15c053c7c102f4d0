import { membersOf } from '../../../raft/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { isWorkerBelow } from '../../../src/jobs/worker-level.ts';
import { upgradePolicyOf } from '../../../src/state/cluster/policies.ts';
import { LATEST_LEVEL, levelOf, levelOfVersion, refuseBelowLevel } from '../../../src/state/tables/cluster-level.ts';
import type { Member } from '../member/member.ts';
import type { LevelRequest } from '../p2p/dispatch-messages.ts';
import { throwIfRefused } from '../replica/state-access.ts';

const RETRY_MS = 60_000;

/**
 * Checks whether a member, or this node, supports data of that level, or commits it to that level: from then on, an
 * older program refuses to open its data folder.
 * @returns why the member cannot do that, or null if it can
 */
export type PrepareLevel = (member: NodeId, level: number, mode: LevelRequest) => Promise<string | null>;

/**
 * Raises the level of the cluster once every member supports a higher one, and either a user asks for it or the time of
 * the upgrade policy has passed. An unreachable member counts as too old, because it may return with an older program.
 * The time of the policy begins only when no worker is too old, because such workers would no longer get all jobs.
 */
export class Upgrader {
  readonly #member: Member;
  /** Whether this leader has heard from a member within an election timeout. */
  readonly #isAlive: (member: NodeId) => boolean;
  readonly #prepare: PrepareLevel;
  /**
   * The level that all support, and since when. It is null while this node does not lead, or while some member or
   * worker supports no higher level.
   */
  #ready: { readonly level: number; readonly since: number } | null = null;
  #state: 'stopped' | 'waiting' | 'raising' = 'stopped';
  /** After a failure, the leader tries again by itself only after this time. */
  #retryAt = 0;

  constructor(member: Member, isAlive: (member: NodeId) => boolean, prepare: PrepareLevel) {
    this.#member = member;
    this.#isAlive = isAlive;
    this.#prepare = prepare;
  }

  start(): void {
    if (this.#state === 'stopped') this.#state = 'waiting';
  }

  stop(): void {
    this.#state = 'stopped';
    this.#ready = null;
  }

  /** Milliseconds until the level is raised without a request; null when that is not planned. */
  get dueInMs(): number | null {
    const { after } = upgradePolicyOf(this.#member.replica.state);
    if (this.#ready === null || after === 'never') return null;
    return Math.max(0, this.#ready.since + after - this.#member.monotonicNow());
  }

  async review(): Promise<void> {
    if (this.#state !== 'waiting') return;
    const level = this.#supported();
    const { state } = this.#member.replica;
    const isBlocked = level <= levelOf(state) || state.runners.values().some((runner) => isWorkerBelow(level, runner));
    if (isBlocked) this.#ready = null;
    else if (this.#ready?.level !== level) this.#ready = { level, since: this.#member.monotonicNow() };
    if (this.dueInMs !== 0 || this.#member.monotonicNow() < this.#retryAt) return;
    try {
      await this.raise();
    } catch (error) {
      this.#retryAt = this.#member.monotonicNow() + RETRY_MS;
      this.#member.logger.warn({ err: error }, 'the level of the cluster could not be raised; trying again');
    }
  }

  /**
   * Raises the level as far as all members support it. Does nothing when that is done.
   * @throws Rejection `needsUpgrade`, `memberUnreachable`, `changeInProgress`; Fault `notLeader` and as `propose`
   */
  async raise(): Promise<void> {
    const { replica, logger } = this.#member;
    if (this.#state === 'stopped') throw new Fault('notLeader', 'this node is not the leader; try again');
    if (this.#state === 'raising') throw new Rejection('changeInProgress', 'the cluster is already being upgraded');
    const before = levelOf(replica.state);
    if (before === LATEST_LEVEL) return;
    this.#requireAll();
    const level = this.#supported();
    if (level <= before) throw this.#tooOld(before + 1);
    this.#state = 'raising';
    try {
      const members = this.#members();
      // A member that has prepared can no longer be downgraded, so check all members before any prepares.
      await this.#prepareAll(members, level, 'check');
      await this.#prepareAll(members, level, 'prepare');
      // A member that was added meanwhile has not prepared. The next review asks it, too.
      if (this.#members().some((member) => !members.includes(member))) return;
      throwIfRefused(await replica.propose(SYSTEM, [{ kind: 'raiseLevel', level }]));
      logger.info({ before, level }, 'raised the level of the cluster');
    } finally {
      // A new leader may have been elected meanwhile.
      if (this.#isRaising()) this.#state = 'waiting';
    }
  }

  /** @throws Rejection `needsUpgrade` with the reason of each member that is not ready */
  async #prepareAll(members: readonly NodeId[], level: number, mode: LevelRequest): Promise<void> {
    const reasons = await Promise.all(members.map((member) => this.#prepare(member, level, mode)));
    const missing = members.flatMap((member, i) => (reasons[i] === null ? [] : [`${member} ${reasons[i]}`]));
    if (missing.length > 0) throw new Rejection('needsUpgrade', `not all members are ready: ${missing.join('; ')}`);
  }

  #isRaising(): boolean {
    return this.#state === 'raising';
  }

  #members(): readonly NodeId[] {
    return [...membersOf(this.#member.replica.consensus.configuration)];
  }

  /** Returns the highest level that every member supports. */
  #supported(): number {
    const { nodes } = this.#member.replica.state;
    const levels = this.#members().map((member) => {
      const node = nodes.get(member);
      return node === undefined || !this.#isAlive(member) ? 1 : levelOfVersion(node.version);
    });
    return Math.min(LATEST_LEVEL, ...levels);
  }

  /** @throws Rejection `memberUnreachable` */
  #requireAll(): void {
    const unreachable = this.#members().filter((member) => !this.#isAlive(member));
    if (unreachable.length === 0) return;
    throw new Rejection(
      'memberUnreachable',
      `an upgrade needs all members, and these are unreachable: ${unreachable.join(', ')}; start or remove them`,
    );
  }

  #tooOld(level: number): Rejection {
    const { state } = this.#member.replica;
    return new Rejection('needsUpgrade', refuseBelowLevel(level, state)?.message ?? 'some members are too old');
  }
}
