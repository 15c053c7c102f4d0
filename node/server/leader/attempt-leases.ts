import type { JobId } from '../../../src/base/ids.ts';
import type { Job, LiveJob } from '../../../src/jobs/job.ts';
import { type ClusterState, type Command, isLive } from '../../../src/state/index.ts';
import { Expiries } from './expiries.ts';
import { LEADER_LIMITS } from './limits.ts';

interface Lease {
  readonly attempt: number;
  readonly silenceMs: number;
}

/**
 * The leader's side of the leases of attempts at hosted runners. Each attempt has its own lease, because a hosted
 * runner may be alive but have restarted without its jobs, or never have received one. A new leader restarts all
 * leases.
 */
export class AttemptLeases {
  readonly #leases = new Map<JobId, Lease>();
  readonly #expiries = new Expiries<JobId>();

  /** @param now milliseconds of a monotonic clock, as in the other methods */
  renew(jobs: readonly JobId[], now: number): void {
    for (const id of jobs) {
      const lease = this.#leases.get(id);
      if (lease !== undefined) this.#expiries.renew(id, now, lease.silenceMs);
    }
  }

  /** Gives all attempts the full time. */
  restart(state: ClusterState, now: number): void {
    this.#leases.clear();
    this.#expiries.clear();
    for (const { record, jobs } of state.allocations.values()) {
      if (record.hosted === undefined) continue;
      for (const id of jobs) {
        const job = state.jobs.get(id);
        if (job !== undefined) this.changed(state, job, now);
      }
    }
  }

  changed(state: ClusterState, job: Job, now: number): void {
    const silenceMs = isLive(job) ? state.runners.get(job.current.runner)?.hosted?.silenceMs : undefined;
    if (!isLive(job) || silenceMs === undefined) {
      if (this.#leases.delete(job.id)) this.#expiries.delete(job.id);
    } else if (this.#leases.get(job.id)?.attempt !== job.current.attempt) {
      this.#leases.set(job.id, { attempt: job.current.attempt, silenceMs });
      this.#expiries.renew(job.id, now, silenceMs);
    }
  }

  /** Returns, for one proposal, the ends of the attempts on which no runner has reported for too long. */
  review(state: ClusterState, now: number): readonly Command[] {
    return this.#expiries
      .before(now)
      .slice(0, LEADER_LIMITS.lossesPerRound)
      .flatMap(({ key }) => {
        const job = state.jobs.get(key);
        return job !== undefined && isLive(job) ? [endAsLost(job, state.cluster?.clock ?? 0)] : [];
      });
  }
}

/** Returns the command that ends a silent attempt. An attempt that never started does not count as lost. */
function endAsLost({ id, current }: LiveJob, endedAt: number): Command {
  const { attempt, incarnation } = current;
  const lost = { outcome: 'lost', exitCode: null, signal: null, usage: null } as const;
  const key = { kind: 'ended', job: id, attempt, incarnation, endedAt } as const;
  if (current.state === 'running') {
    return { ...key, startedAt: current.startedAt, end: { ...lost, reason: 'its runner stopped reporting on it' } };
  }
  return { ...key, startedAt: null, end: { ...lost, reason: 'its runner did not start it', causedBy: 'preparation' } };
}
