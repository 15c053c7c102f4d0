import { assert } from '../../base/errors.ts';
import type { JobId } from '../../base/ids.ts';
import { isUnmet, type UnfinishedJob } from '../../jobs/job.ts';
import { followUpKey } from '../tables/follow-up-key.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * After a load, removes the dependencies that were met since the records of the waiting jobs were written. Whether a
 * job was notified of an end follows from its sequence, because the follow-up of an end visits the dependents in that
 * order, and a job that was revived since has a later sequence than all that depended on it before.
 */
export function dropMetDependencies(state: ClusterState): void {
  const { jobs, relations } = state;
  const met = new Map<JobId, Set<JobId>>();
  for (const on of relations.awaited()) {
    const isNotified = notifiedOf(state, on);
    if (isNotified === null) continue;
    for (const id of relations.dependentsOf(on).values()) {
      const job = jobs.get(id);
      if (job === undefined || !isNotified(job)) continue;
      const ends = met.get(id) ?? new Set();
      met.set(id, ends.add(on));
    }
  }
  for (const [id, ends] of met) {
    const before = jobs.get(id);
    assert(before !== undefined && isUnmet(before), 'a job that waits for others is in memory');
    const after = { ...before, missing: before.missing.filter((on) => !ends.has(on)) };
    assert(after.missing.length > 0, 'a job whose dependencies are all met was written as such');
    jobs.set(id, after);
    relations.meet(before, after);
  }
}

/** Which dependents were notified of an end of this job; null: none of them. */
function notifiedOf({ jobs, followUps }: ClusterState, on: JobId): ((dependent: UnfinishedJob) => boolean) | null {
  const live = jobs.get(on);
  if (live !== undefined) return (live.revivals ?? 0) === 0 ? null : ({ sequence }) => sequence < live.sequence;
  const followUp = followUps.get(followUpKey('dependents', on));
  if (followUp?.kind !== 'dependents') return () => true;
  const { since = 0, after = 0 } = followUp;
  return ({ sequence }) => sequence < since || sequence <= after;
}
