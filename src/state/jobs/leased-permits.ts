import type { LiveJob } from '../../jobs/job.ts';
import type { ChangeSet } from '../tables/change-set.ts';

/** To be called before the attempt is lost, which would let the next job in. */
export function leasePermits(changes: ChangeSet, { id, plan, current }: LiveJob, leaseMs: number): void {
  const { relations, leasedPermits } = changes.state;
  const semaphores = relations.keysOf(plan);
  if (semaphores.length === 0) return;
  const key = `${id} ${current.attempt}`;
  // The id of a purged job can be used again.
  releasePermits(changes, key);
  changes.put(leasedPermits, key, { semaphores, leaseMs, until: changes.now.at + leaseMs });
  relations.countLeased(semaphores, 1);
}

export function releasePermits(changes: ChangeSet, key: string): void {
  const { relations, leasedPermits } = changes.state;
  const permits = leasedPermits.get(key);
  if (permits === undefined) return;
  changes.put(leasedPermits, key, null);
  changes.letThrough(relations.countLeased(permits.semaphores, -1));
}

/** Counts the leases again from now on, after the time of the log was set back. */
export function restartLeases(changes: ChangeSet): void {
  const { leasedPermits } = changes.state;
  for (const [key, permits] of [...leasedPermits].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    changes.put(leasedPermits, key, { ...permits, until: changes.now.at + permits.leaseMs });
}
