import { LIMITS } from '../../base/limits.ts';
import type { Timestamp } from '../../base/time.ts';
import type { Job, LiveJob } from '../../jobs/job.ts';
import type { Machine } from '../../pools/machine.ts';
import { amountOf, type Resources } from '../../resources/resources.ts';
import type { ClusterState } from './state.ts';
import type { TableChanges } from './table-changes.ts';

/** Notes at a machine, and for the project of the job, that an attempt has ended there. */
export function countAtMachine(
  changes: TableChanges,
  name: string,
  total: Resources,
  before: LiveJob,
  after: Job,
): void {
  const { machines, poolUse, cluster } = changes.state;
  const machine = machines.get(name);
  const ended = after.past.at(-1);
  // A job that was handed back has no such attempt.
  if (machine === undefined || ended?.attempt !== before.current.attempt) return;
  changes.put(machines, name, { ...machine, attempts: (machine.attempts ?? 0) + 1, lastEndedAt: cluster?.clock ?? 0 });
  const { startedAt, endedAt } = ended;
  const machineMs = shareOf(before.plan.demand, total) * (endedAt - (startedAt ?? endedAt));
  if (machineMs <= 0) return;
  const { pool } = machine;
  const hasRoom = poolUse.size < LIMITS.poolUseRecords || poolUse.has(`${pool} ${before.plan.project}`);
  const project = hasRoom ? before.plan.project : null;
  const key = `${pool} ${project ?? ''}`;
  changes.put(poolUse, key, { pool, project, machineMs: (poolUse.get(key)?.machineMs ?? 0) + machineMs });
}

/** The time since the engine has accepted it. */
export function ageOf({ acceptedAt }: Machine, now: Timestamp): number {
  return Math.max(0, now - (acceptedAt ?? now));
}

/** The time of all machines that each pool ever had, busy or not. `poolUse` has the shares of the projects. */
export function machineMsOfPools({ pools, machines }: ClusterState, now: Timestamp): ReadonlyMap<string, number> {
  const sums = new Map(pools.values().map(({ name, endedMachineMs = 0 }) => [name, endedMachineMs]));
  for (const machine of machines.values()) sums.set(machine.pool, (sums.get(machine.pool) ?? 0) + ageOf(machine, now));
  return sums;
}

function shareOf(demand: Resources, total: Resources): number {
  const part = (wanted: number, of: number): number => (of > 0 ? Math.min(1, wanted / of) : 0);
  return Math.max(
    ...(['cpuMilli', 'memoryBytes', 'gpu', 'diskBytes'] as const).map((name) => part(demand[name], total[name])),
    ...Object.entries(demand.custom).map(([name, wanted]) => part(wanted, amountOf(total.custom, name))),
  );
}
