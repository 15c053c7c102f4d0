import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type LoseRunnerCommand, LOST_PER_COMMAND } from '../../../src/state/member.ts';
import type { ChangeEvent, RunnerRecord } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { Renewal } from '../p2p/dispatch-messages.ts';
import type { Replica } from '../replica/replica.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';
import { AttemptLeases } from './attempt-leases.ts';
import { Expiries } from './expiries.ts';
import { LEADER_LIMITS, LEADER_TIMES } from './limits.ts';

// Overview: leases, lost attempts and their permits.
//
// The cluster cannot distinguish a dead machine from one that is cut off, and must repeat the jobs of both. Leases make
// a machine that is cut off stop its attempts before they are repeated elsewhere.
//
// 1. A runner registers with the incarnation of its runner process (`node/worker/attempts/runner-host.ts`), which
//    begins its first lease. `lease-renewal.ts`, in the same folder, then renews it five times per `leaseMs`. A member
//    asks the leader directly, and a worker asks through its member (`lease-batcher.ts`).
// 2. The node passes each renewal to the runner process (`node/runner/connection/lease.ts`). When the lease expires,
//    that process ends all its attempts as `lost`, with a grace period of `LEASE_GRACE_MS` (`node/runner/runner.ts`).
// 3. After `lostAfterMs` without a renewal, `Leases` proposes `loseRunner` (`src/state/commands/runners.ts`).
// 4. `src/state/jobs/lost-attempts.ts` ends the runner's attempts as `lost`, and `src/jobs/retry.ts` decides which jobs
//    get another attempt. If there are many, they return to the queue at a limited rate.
// 5. A runner that returns gets the answer `unknown` to its renewal, and registers again.
//
// Hosted runners also have a lease for each attempt (`attempt-leases.ts`). The lease of a cluster's only member never
// expires, because no other member could declare it lost. Some of the rules below apply only from the cluster level
// that introduced them.
//
// Invariants:
// - The runner counts `leaseMs` from when it sent its request, and the leader counts the longer `lostAfterMs` from when
//   it granted the request. So the lease expires on the machine first. Neither side uses the wall clock.
// - Once the leader has decided on a loss, it does not renew that lease while the loss may still be committed.
// - A loss is proposed only in the term in which it was decided. It names the incarnation and the registration, so it
//   cannot affect a runner that has registered again.
// - A runner that is removed may not know that yet. Its jobs are therefore queued again only after its `lostAfterMs`,
//   and its attempts hold their permits for that time (`leasedPermits`). This wait is omitted if the runner was already
//   lost or has left by itself, and when a recovery removes the other members.
// - A job whose runners keep being lost is not repeated for ever, because it may be the cause (`LIMITS.runnersLost`).
//
// If the leader dies, the next one gives every runner the full time again, because renewals are not in the log. If a
// node's process dies, its runner process continues the attempts until the lease expires. If a runner process dies, the
// next one kills the remaining processes (`node/runner/attempts/recover.ts`) and registers a new incarnation. That ends
// the earlier attempts as `lost` at once, except those whose outcome was stored and is still to be reported.

/** If a review is later than this, the process was suspended and this node may no longer be the leader. */
const REVIEW_LATE_AFTER_MS = 2 * LEADER_TIMES.reviewMs;
/** The maximum number of lost runners that a log line names. */
const NAMED_LOSSES = 10;

interface Lease {
  readonly incarnation: Incarnation;
  readonly registeredAt: Timestamp;
  readonly lostAfterMs: number;
  /** The member that last renewed the lease through `renewAll`. */
  via: NodeId | null;
}

interface ListedRenewal {
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
  readonly jobs?: readonly JobId[] | undefined;
}

/**
 * The leader's side of the runners' leases. Renewals are not written to the log, so a new leader gives every runner the
 * full time again. A runner without a response stops its jobs after `leaseMs`, before the leader declares it lost after
 * `lostAfterMs`. Both are settings of the runner's member, which the state has from level 3 on. Below that, the leader
 * uses its own setting until the first renewal.
 *
 * A review visits only the runners whose records have changed or whose leases have expired.
 */
export class Leases {
  readonly #replica: Pick<Replica, 'propose' | 'state'>;
  readonly #logger: Logger;
  readonly #lostAfterMs: number;
  readonly #clock: Pick<Runtime, 'now'>;
  readonly #leases = new Map<NodeId, Lease>();
  readonly #expiries = new Expiries<NodeId>();
  readonly #attempts = new AttemptLeases();
  /** Runners whose records have changed since the last review. */
  readonly #changed = new Set<NodeId>();
  /** Losses that are decided and not yet known to be committed. A proposal that failed may still take effect. */
  readonly #losses = new Map<NodeId, LoseRunnerCommand>();
  #state: 'off' | 'on' = 'off';
  #isProposing = false;
  #reviewedAt = 0;
  #lastReview: 'punctual' | 'late' = 'punctual';

  constructor(
    replica: Pick<Replica, 'propose' | 'state'>,
    logger: Logger,
    options: { readonly lostAfterMs: number },
    clock: Pick<Runtime, 'now'> = SYSTEM_RUNTIME,
  ) {
    this.#replica = replica;
    this.#logger = logger;
    this.#lostAfterMs = options.lostAfterMs;
    this.#clock = clock;
  }

  start(): void {
    this.#state = 'on';
    this.#reviewedAt = this.#clock.now();
    this.#lastReview = 'punctual';
    this.restartAfterSuspension();
  }

  stop(): void {
    this.#state = 'off';
    this.#losses.clear();
  }

  /**
   * Renews a runner's lease. After a suspension, nothing is renewed until a review is on time again, because consensus
   * needs that time to detect that this leader was replaced.
   * @param jobs the jobs of a hosted runner, whose attempts have leases too
   * @param lostAfterMs the setting of the runner's member, or undefined if its version does not report it
   */
  renew(runner: NodeId, incarnation: Incarnation, jobs: readonly JobId[] = [], lostAfterMs?: number): Renewal {
    const now = this.#clock.now();
    if (this.#state === 'off' || this.#lastReview === 'late' || this.#isLate(now)) return 'notLeader';
    const record = this.#replica.state.runners.get(runner);
    if (record === undefined || record.incarnation !== incarnation || record.state === 'lost') return 'unknown';
    // The answer is not `unknown` yet, because the runner would register again, possibly before its loss is committed.
    if (this.#losses.get(runner)?.incarnation === incarnation) return 'notLeader';
    this.#grant(record, lostAfterMs ?? this.#lostAfterOf(record));
    this.#attempts.renew(jobs, now);
    return 'renewed';
  }

  /** Renews the leases of workers and hosted runners that a member has heard from. */
  renewAll(via: NodeId, renewals: readonly ListedRenewal[]): readonly Renewal[] {
    return renewals.map(({ runner, incarnation, jobs }) => {
      if (this.#replica.state.nodes.has(runner)) return 'unknown';
      const answer = this.renew(runner, incarnation, jobs);
      const lease = this.#leases.get(runner);
      if (answer === 'renewed' && lease !== undefined) lease.via = via;
      return answer;
    });
  }

  /** Returns the member through which a runner last renewed its lease with `renewAll`, or null if none is known. */
  memberOf(runner: NodeId): NodeId | null {
    return this.#state === 'off' ? null : (this.#leases.get(runner)?.via ?? null);
  }

  /** Follows the changes of runners and jobs. Call it with everything that the leader applies. */
  changed(events: readonly ChangeEvent[]): void {
    if (this.#state === 'off') return;
    const now = this.#clock.now();
    for (const event of events) {
      if (event.kind === 'runner') this.#changed.add(event.id);
      else if (event.kind === 'job') this.#attempts.changed(this.#replica.state, event.job, now);
    }
  }

  /** Restarts all leases. No runner could renew while the leader itself was suspended. */
  restartAfterSuspension(): void {
    const { state } = this.#replica;
    this.#leases.clear();
    this.#expiries.clear();
    for (const id of state.runners.keys()) this.#changed.add(id);
    this.#attempts.restart(state, this.#clock.now());
  }

  async review(): Promise<void> {
    if (this.#state === 'off') return;
    const now = this.#clock.now();
    this.#lastReview = this.#isLate(now) ? 'late' : 'punctual';
    this.#reviewedAt = now;
    for (const id of this.#changed) this.#follow(id);
    this.#changed.clear();
    if (this.#isProposing || this.#decideLosses(now) === 'gathering') return;
    this.#isProposing = true;
    try {
      while (this.#losses.size > 0) await this.#proposeLosses();
      await this.#endSilentAttempts(now);
    } catch (error) {
      this.#logger.warn({ err: error }, 'the loss of runners or jobs could not be committed');
    } finally {
      this.#isProposing = false;
    }
  }

  #follow(id: NodeId): void {
    const record = this.#replica.state.runners.get(id);
    const lease = this.#leases.get(id);
    if (record === undefined || record.state === 'lost') {
      this.#forget(id);
    } else if (lease?.incarnation !== record.incarnation) {
      this.#grant(record, this.#lostAfterOf(record));
    } else if (lease.registeredAt !== record.registeredAt) {
      // A registration begins a lease too, and the runner process may still have the previous, longer one.
      this.#grant(record, Math.max(lease.lostAfterMs, this.#lostAfterOf(record)));
    }
  }

  #grant({ id, incarnation, registeredAt }: RunnerRecord, lostAfterMs: number): void {
    this.#leases.set(id, { incarnation, registeredAt, lostAfterMs, via: this.memberOf(id) });
    this.#expiries.renew(id, this.#clock.now(), lostAfterMs);
  }

  #forget(id: NodeId): void {
    this.#leases.delete(id);
    this.#expiries.delete(id);
  }

  #lostAfterOf({ hosted, lostAfterMs }: RunnerRecord): number {
    return hosted?.silenceMs ?? lostAfterMs ?? this.#lostAfterMs;
  }

  #isLate(now: number): boolean {
    return now - this.#reviewedAt > REVIEW_LATE_AFTER_MS;
  }

  /**
   * Decides that the runners with expired leases are lost. Runners that disappear together last renewed at different
   * times, so while further leases are about to expire, the decision waits for them, unless it concerns a member.
   */
  #decideLosses(now: number): 'decided' | 'gathering' {
    const expiring = this.#expiries.before(now + LEADER_TIMES.reviewMs);
    const expired = expiring.filter(({ at }) => at < now);
    if (expired.length === 0) return 'decided';
    const { nodes } = this.#replica.state;
    const mayWait = expired.every(({ key, at }) => now - at < LEADER_TIMES.lossGatherMs && !nodes.has(key));
    if (mayWait && expiring.length > expired.length) return 'gathering';
    for (const { key: runner } of expired) {
      const lease = this.#leases.get(runner);
      if (lease !== undefined) this.#losses.set(runner, this.#lossOf(runner, lease));
      this.#forget(runner);
    }
    const ids = expired.map(({ key }) => key);
    const level = ids.every((id) => this.#replica.state.runners.get(id)?.stopped !== undefined) ? 'info' : 'warn';
    const fields = { count: ids.length, runners: ids.slice(0, NAMED_LOSSES) };
    this.#logger[level](fields, 'runners are lost: they did not renew their leases');
    return 'decided';
  }

  #lossOf(runner: NodeId, { incarnation, registeredAt }: Lease): LoseRunnerCommand {
    const namesRegistration = clusterHas(this.#replica.state, 'lossOfRegistration');
    return { kind: 'loseRunner', runner, incarnation, ...(namesRegistration && { registeredAt }) };
  }

  /** Proposes as many losses as one entry can apply without delaying others. */
  async #proposeLosses(): Promise<void> {
    const batch: LoseRunnerCommand[] = [];
    let attempts = 0;
    for (const loss of this.#losses.values()) {
      attempts += this.#replica.state.allocations.get(loss.runner)?.jobs.size ?? 0;
      if (batch.length >= LEADER_LIMITS.lossesPerRound || (batch.length > 0 && attempts > LOST_PER_COMMAND)) break;
      batch.push(loss);
    }
    // The proposal is limited to this term, because the next leader may renew these leases.
    await this.#replica.propose(SYSTEM, batch, 'thisTerm');
    for (const { runner } of batch) {
      this.#losses.delete(runner);
      this.#changed.add(runner);
    }
  }

  async #endSilentAttempts(now: number): Promise<void> {
    const ends = this.#state === 'on' ? this.#attempts.review(this.#replica.state, now) : [];
    if (ends.length === 0) return;
    this.#logger.warn({ count: ends.length }, 'hosted runners stopped reporting on jobs; declaring them lost');
    await this.#replica.propose(SYSTEM, ends, 'thisTerm');
  }
}
