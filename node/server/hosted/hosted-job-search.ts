import type { NodeId } from '../../../src/base/ids.ts';
import { attemptLimit, takesJobs } from '../../../src/matching/feasibility.ts';
import { jobsForHosted } from '../../../src/scheduling/index.ts';
import type { ClusterState } from '../../../src/state/index.ts';

/**
 * How long an unsuccessful search is remembered. A search that has not considered all jobs may find one later without
 * any change.
 */
const REMEMBERED_MS = 1_000;
/** Unsuccessful searches may use at most one part in this many of the thread's time. */
const SHARE_OF_TIME = 5;

/** Finds jobs for hosted runners. While no job fits, runners with the same labels share one search. */
export class HostedJobSearch {
  /** The time of the last unsuccessful search, by kind of runner. */
  readonly #missedAt = new Map<string, number>();
  #spentMs = 0;

  /** Returns the result of `jobsForHosted`, or nothing if a recent search for this kind of runner found no job. */
  next(state: ClusterState, runner: NodeId, limit: number): ReturnType<typeof jobsForHosted> {
    const kind = runnerKindOf(state, runner);
    const now = performance.now();
    const since = kind === null ? undefined : this.#missedAt.get(kind);
    if (since !== undefined && now - since < REMEMBERED_MS) return [];
    const next = jobsForHosted(state, runner, { random: Math.random, limit });
    if (next.length === 0 && kind !== null) {
      this.#missedAt.set(kind, now);
      this.#spentMs += performance.now() - now;
    }
    return next;
  }

  /** Forgets the unsuccessful searches. Call it when another job may fit. */
  forget(): void {
    this.#missedAt.clear();
    this.#spentMs = 0;
  }

  /** How long to wait before `forget`, so that the searches leave time for everything else. */
  get pauseMs(): number {
    return Math.min(REMEMBERED_MS, this.#spentMs * (SHARE_OF_TIME - 1));
  }
}

/**
 * Returns a key that is equal for runners that can run the same jobs, or null if the runner counts its free resources
 * or is full.
 */
export function runnerKindOf({ allocations }: ClusterState, runner: NodeId): string | null {
  const { record, jobs } = allocations.get(runner) ?? {};
  if (record?.hosted?.resources !== 'uncounted' || jobs === undefined) return null;
  if (!takesJobs(record) || jobs.size >= attemptLimit(record)) return null;
  return JSON.stringify(record.labels);
}
