// A worker that stops leaves the cluster, and returns as a new one. It may be the only one that can run some jobs, so
// these are still accepted for as long as a restart may take.
import type { Timestamp } from '../../base/time.ts';
import { isolationLabel } from '../../jobs/isolation.ts';
import { clusterHas } from './cluster-level.ts';
import type { ClusterRecord, RestartingWorker, RunnerRecord } from './records.ts';
import type { ClusterState } from './state.ts';

const RESTART_MS = 5 * 60 * 1000;
/**
 * The number of ordinary workers that are remembered, and that of privileged ones. It is small because they are part of
 * the cluster's record, which is written often.
 */
const REMEMBERED_MAX = 16;

export function expectRestart(
  state: ClusterState,
  { total, labels, worker, devices }: RunnerRecord,
  now: Timestamp,
): void {
  const { cluster } = state;
  // Earlier levels remember no worker, and those before `restartingWorkers` only the privileged ones.
  if (cluster === null || !clusterHas(state, 'spec.services.privileged')) return;
  // Workers of managed pools need not be remembered, because the pool declares what its future machines offer.
  if (worker === undefined || state.pools.has(worker.pool)) return;
  const remembersAll = clusterHas(state, 'restartingWorkers');
  const stopped = {
    total,
    labels,
    worker,
    until: now + RESTART_MS,
    ...(remembersAll && devices !== undefined && { devices }),
  };
  if (!remembersAll && !isPrivileged(stopped)) return;
  // Privileged workers have a list of their own, so that no ordinary one displaces them.
  const { same = [], apart = [] } = Object.groupBy(restartingWorkers(cluster, now), (other) =>
    isPrivileged(other) === isPrivileged(stopped) ? 'same' : 'apart',
  );
  const all = [...same.filter((other) => !isReplacedBy(other, stopped, remembersAll)), stopped];
  const kept = all.length > REMEMBERED_MAX ? all.toSpliced(remembersAll ? mostDispensable(all) : 0, 1) : all;
  state.cluster = { ...cluster, restarting: [...apart, ...kept] };
}

/** Remembers what a worker offered before its restart, because it registers before it has probed its isolations. */
export function expectProbes(
  state: ClusterState,
  earlier: RunnerRecord,
  labels: RunnerRecord['labels'],
  now: Timestamp,
): void {
  const lacksLabel = Object.keys(earlier.labels).some((name) => !Object.hasOwn(labels, name));
  if (lacksLabel && clusterHas(state, 'restartingWorkers')) expectRestart(state, earlier, now);
}

function isPrivileged({ labels }: RestartingWorker): boolean {
  return isolationLabel('privileged') in labels;
}

/** The workers of one machine have the same name by default, so from level 6 their labels must be equal too. */
function isReplacedBy(earlier: RestartingWorker, later: RestartingWorker, comparesLabels: boolean): boolean {
  const hasSameName = earlier.worker.name === later.worker.name && earlier.worker.pool === later.worker.pool;
  const hasLabels = Object.entries(earlier.labels).every(([name, value]) => later.labels[name] === value);
  return hasSameName && (hasLabels || !comparesLabels);
}

/** Returns the position of the oldest worker of the largest pool, so that a fleet does not displace a rare machine. */
function mostDispensable(workers: readonly RestartingWorker[]): number {
  const sizes = workers.map(({ worker }) => workers.filter((other) => other.worker.pool === worker.pool).length);
  return sizes.indexOf(Math.max(...sizes));
}

export function restartingWorkers(cluster: ClusterRecord | null, now: Timestamp): readonly RestartingWorker[] {
  return cluster?.restarting?.filter(({ until }) => now < until) ?? [];
}

export function withoutPastRestarts(cluster: ClusterRecord, now: Timestamp): ClusterRecord {
  if (cluster.restarting === undefined || restartingWorkers(cluster, now).length > 0) return cluster;
  const { restarting: _, ...rest } = cluster;
  return rest;
}
