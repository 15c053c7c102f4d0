import { SYSTEM } from '../../../src/access/auth.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { cancelGraceMsOf } from '../../../src/jobs/plan.ts';
import type { EndedCommand } from '../../../src/state/member.ts';
import { type ClusterState, isLive } from '../../../src/state/index.ts';
import { attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { Member } from '../member/member.ts';
import { LEADER_LIMITS, LEADER_TIMES } from './limits.ts';

/**
 * Ends the attempts that workers hold long after they had to stop them. The leader measures `workerOverdueMs` itself,
 * so that neither a jump of the cluster's clock nor a time without a leader shortens it.
 */
export class OverdueAttempts {
  readonly #member: Member;
  /** When this leader first found each attempt overdue. */
  #since = new Map<string, number>();
  /** The time of the next review, which is infinite while this node is not the leader. */
  #nextReviewAt = Infinity;

  constructor(member: Member) {
    this.#member = member;
  }

  start(): void {
    this.#nextReviewAt = this.#member.monotonicNow() + LEADER_TIMES.overdueReviewMs;
  }

  stop(): void {
    this.#nextReviewAt = Infinity;
    this.#since.clear();
  }

  /** Ends the overdue attempts. It may be called often, because it searches only every `overdueReviewMs`. */
  async review(): Promise<void> {
    const { replica, logger } = this.#member;
    const now = this.#member.monotonicNow();
    if (now < this.#nextReviewAt) return;
    this.#nextReviewAt = now + LEADER_TIMES.overdueReviewMs;
    const ends = this.#findEnds(now);
    if (ends.length === 0) return;
    logger.warn({ count: ends.length }, 'workers hold jobs that they had to stop; ending these attempts');
    try {
      while (ends.length > 0) await replica.propose(SYSTEM, ends.splice(0, LEADER_LIMITS.lossesPerRound), 'thisTerm');
    } catch (error) {
      logger.warn({ err: error }, 'the end of overdue attempts could not be committed');
    }
  }

  #findEnds(now: number): EndedCommand[] {
    const at = this.#member.clock.now();
    const before = this.#since;
    this.#since = new Map();
    const ends: EndedCommand[] = [];
    for (const job of jobsOnWorkers(this.#member.replica.state)) {
      const outcome = overdueOutcome(job, at);
      if (outcome === null) continue;
      const name = attemptName({ job: job.id, attempt: job.current.attempt });
      const since = before.get(name) ?? now;
      this.#since.set(name, since);
      if (now - since >= LIMITS.workerOverdueMs) ends.push(endAsOverdue(job, outcome, at));
    }
    return ends;
  }
}

function* jobsOnWorkers({ allocations, jobs }: ClusterState): Generator<LiveJob> {
  for (const allocation of allocations.values()) {
    if (allocation.record.worker === undefined) continue;
    for (const id of allocation.jobs) {
      const job = jobs.get(id);
      if (job !== undefined && isLive(job)) yield job;
    }
  }
}

/** Returns how the attempt should have ended by now, or null if it may still run. */
function overdueOutcome(job: LiveJob, at: Timestamp): 'cancelled' | 'timedOut' | null {
  const { cancel, preempt, current, plan, spec } = job;
  if (cancel !== null && at >= cancel.at + (cancelGraceMsOf(spec) ?? 0)) return 'cancelled';
  if (current.state === 'running' && at >= current.startedAt + (plan.timeoutMs ?? Infinity)) return 'timedOut';
  return preempt === undefined ? null : 'cancelled';
}

function endAsOverdue({ id, current }: LiveJob, outcome: 'cancelled' | 'timedOut', endedAt: Timestamp): EndedCommand {
  const { attempt, runner, incarnation } = current;
  const after = outcome === 'timedOut' ? 'its timeout' : 'the request to stop it';
  const reason = `its worker did not report its end in time after ${after} (workerOverdueMs)`;
  const end = { outcome, exitCode: null, signal: null, reason, usage: null };
  const startedAt = current.state === 'running' ? current.startedAt : null;
  return { kind: 'ended', job: id, attempt, runner, incarnation, startedAt, endedAt, end };
}
