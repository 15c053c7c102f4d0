// A start loads every record that is kept in memory, which in a large cluster takes longer than the lease of the
// member's jobs. A member that stops as planned therefore extends that lease first. After a crash the lease stays short,
// because the cluster cannot tell a crash from the loss of the machine.
import { LIMITS } from '../../src/base/limits.ts';
import type { ClusterState } from '../../src/state/index.ts';

/** About three times the time that a slow core needs to load a record, so that a busy machine has enough too. */
const MS_PER_RECORD = 0.15;
/** A state that needs less extra time than this loads within the usual lease. */
const EXTRA_MS_MIN = 3000;

/** Returns by how much a member must extend its lease to load this state, or 0 if the usual lease is enough. */
export function extraLeaseMs({ jobs, tables }: Pick<ClusterState, 'jobs' | 'tables'>): number {
  const records = tables.values().reduce((sum, { size }) => sum + size, jobs.size);
  const extraMs = Math.ceil(records * MS_PER_RECORD);
  return extraMs < EXTRA_MS_MIN ? 0 : Math.min(extraMs, LIMITS.restartLeaseMs);
}
