import type { JobId } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { type ClusterState, isLive } from '../../../src/state/tables/state.ts';

interface Heard {
  readonly attempt: number;
  readonly at: number;
}

/**
 * The leader's side of the attempts at hosted runners, each of which has a lease of its own: such a runner may have
 * been restarted without its jobs, or may never have received one. As with runners, a new leader gives each the full
 * time.
 */
export class AttemptLeases {
  #heard = new Map<JobId, Heard>();

  /** @param now milliseconds of a monotonic clock, as in the other methods */
  renew(jobs: readonly JobId[], now: number): void {
    for (const id of jobs) {
      const heard = this.#heard.get(id);
      if (heard !== undefined) this.#heard.set(id, { ...heard, at: now });
    }
  }

  clear(): void {
    this.#heard.clear();
  }

  /** @returns the ends of the attempts on which no runner has reported for too long */
  review(state: ClusterState, now: number): readonly Command[] {
    const heard = new Map<JobId, Heard>();
    const ends: Command[] = [];
    for (const { id: runner, hosted } of state.runners.values()) {
      if (hosted === undefined) continue;
      for (const id of state.allocations.get(runner)?.jobs ?? []) {
        const job = state.jobs.get(id);
        if (job === undefined || !isLive(job)) continue;
        const { attempt } = job.current;
        const known = this.#heard.get(id);
        const last = known?.attempt === attempt ? known : { attempt, at: now };
        heard.set(id, last);
        if (now - last.at > hosted.silenceMs) ends.push(endOf(job, state.cluster?.clock ?? 0));
      }
    }
    this.#heard = heard;
    return ends;
  }
}

/** An attempt that never started does not count as lost. */
function endOf({ id, current }: LiveJob, endedAt: number): Command {
  const { attempt, incarnation } = current;
  const lost = { outcome: 'lost', exitCode: null, signal: null, usage: null } as const;
  const key = { kind: 'ended', job: id, attempt, incarnation, endedAt } as const;
  if (current.state === 'running') {
    return { ...key, startedAt: current.startedAt, end: { ...lost, reason: 'its runner stopped reporting on it' } };
  }
  return { ...key, startedAt: null, end: { ...lost, reason: 'its runner did not start it', causedBy: 'preparation' } };
}
