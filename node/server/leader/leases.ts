import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Command } from '../../../src/state/proposal.ts';
import type { RunnerRecord } from '../../../src/state/tables/records.ts';
import type { Replica } from '../replica/replica.ts';
import { AttemptLeases } from './attempt-leases.ts';
import { LEADER_TIMES } from './limits.ts';

/** If a review is later than this, the process was suspended and this node may no longer be the leader. */
const REVIEW_LATE_AFTER_MS = 2 * LEADER_TIMES.reviewMs;

interface Lease {
  readonly incarnation: Incarnation;
  readonly registeredAt: Timestamp;
  readonly renewedAt: number;
  readonly lostAfterMs: number;
  via?: NodeId;
}

/**
 * The leader's side of the runners' leases. Renewals are not written to the log, so a new leader gives every runner the
 * full time again. A runner without a response stops its jobs after `leaseMs`, before the leader declares it lost after
 * `lostAfterMs`. Both are settings of the runner's member, which the state has from level 3 on. Below that, the leader
 * uses its own setting until the first renewal.
 */
export class Leases {
  readonly #replica: Pick<Replica, 'propose' | 'state'>;
  readonly #logger: Logger;
  readonly #lostAfterMs: number;
  readonly #leases = new Map<NodeId, Lease>();
  readonly #attempts = new AttemptLeases();
  #state: 'off' | 'on' = 'off';
  #reviewedAt = 0;
  #lastReview: 'punctual' | 'late' = 'punctual';

  constructor(replica: Pick<Replica, 'propose' | 'state'>, logger: Logger, options: { readonly lostAfterMs: number }) {
    this.#replica = replica;
    this.#logger = logger;
    this.#lostAfterMs = options.lostAfterMs;
  }

  start(): void {
    this.#state = 'on';
    this.#reviewedAt = performance.now();
    this.#lastReview = 'punctual';
    this.restartAfterSuspension();
  }

  stop(): void {
    this.#state = 'off';
  }

  /**
   * Renews a runner's lease. After a suspension, nothing is renewed until a review is on time again, because consensus
   * needs that time to detect that this leader was replaced.
   * @param jobs of a hosted runner, whose attempts have leases too
   * @param lostAfterMs as configured at the runner's member; undefined if its version does not report it
   */
  renew(
    runner: NodeId,
    incarnation: Incarnation,
    jobs: readonly JobId[] = [],
    lostAfterMs?: number,
  ): 'renewed' | 'notLeader' | 'unknown' {
    if (this.#state === 'off' || this.#lastReview === 'late' || this.#isLate(performance.now())) return 'notLeader';
    const record = this.#replica.state.runners.get(runner);
    if (record === undefined || record.incarnation !== incarnation || record.state === 'lost') return 'unknown';
    this.#grant(record, lostAfterMs ?? this.#lostAfterOf(record));
    this.#attempts.renew(jobs, performance.now());
    return 'renewed';
  }

  /** Renews the leases of workers and hosted runners that a member has heard from. */
  renewAll(
    via: NodeId,
    renewals: readonly { runner: NodeId; incarnation: Incarnation; jobs?: readonly JobId[] | undefined }[],
  ): readonly ReturnType<Leases['renew']>[] {
    return renewals.map(({ runner, incarnation, jobs }) => {
      const answer = this.renew(runner, incarnation, jobs);
      const lease = this.#leases.get(runner);
      if (answer === 'renewed' && lease !== undefined) lease.via = via;
      return answer;
    });
  }

  /** The member through which a runner last renewed its lease in a list. */
  memberOf(runner: NodeId): NodeId | null {
    return this.#state === 'off' ? null : (this.#leases.get(runner)?.via ?? null);
  }

  /** Restarts all leases. No runner could renew while the leader itself was suspended. */
  restartAfterSuspension(): void {
    this.#leases.clear();
    this.#attempts.clear();
  }

  async review(): Promise<void> {
    if (this.#state === 'off') return;
    const now = performance.now();
    this.#lastReview = this.#isLate(now) ? 'late' : 'punctual';
    this.#reviewedAt = now;
    for (const record of this.#replica.state.runners.values()) {
      if (record.state === 'lost') continue;
      const lease = this.#leases.get(record.id);
      if (lease?.incarnation !== record.incarnation) {
        this.#grant(record, this.#lostAfterOf(record));
      } else if (lease.registeredAt !== record.registeredAt) {
        // A registration begins a lease too, and the runner process may still have the previous, longer one.
        this.#grant(record, Math.max(lease.lostAfterMs, this.#lostAfterOf(record)));
      } else if (now - lease.renewedAt > lease.lostAfterMs) {
        await this.#lose(record.id, record.incarnation);
      }
    }
    await this.#endSilent(this.#attempts.review(this.#replica.state, now));
  }

  #grant({ id, incarnation, registeredAt }: RunnerRecord, lostAfterMs: number): void {
    this.#leases.set(id, { incarnation, registeredAt, renewedAt: performance.now(), lostAfterMs });
  }

  #lostAfterOf({ hosted, lostAfterMs }: RunnerRecord): number {
    return hosted?.silenceMs ?? lostAfterMs ?? this.#lostAfterMs;
  }

  #isLate(now: number): boolean {
    return now - this.#reviewedAt > REVIEW_LATE_AFTER_MS;
  }

  async #endSilent(ends: readonly Command[]): Promise<void> {
    if (ends.length === 0) return;
    this.#logger.warn({ count: ends.length }, 'hosted runners stopped reporting on jobs; declaring them lost');
    try {
      await this.#replica.propose(SYSTEM, ends);
    } catch (error) {
      this.#logger.warn({ err: error }, 'the loss of these jobs could not be committed; trying again');
    }
  }

  async #lose(runner: NodeId, incarnation: Incarnation): Promise<void> {
    this.#logger.warn({ runner, incarnation }, 'a runner is lost: it did not renew its lease');
    try {
      await this.#replica.propose(SYSTEM, [{ kind: 'loseRunner', runner, incarnation }]);
      this.#leases.delete(runner);
    } catch (error) {
      this.#logger.warn({ runner, err: error }, 'the loss of a runner could not be committed; trying again');
    }
  }
}
