import type { Timestamp } from '../../base/time.ts';
import { isolationLabel } from '../../jobs/isolation.ts';
import { clusterHas } from './cluster-level.ts';
import type { ClusterRecord, RestartingWorker, RunnerRecord } from './records.ts';
import type { ClusterState } from './state.ts';

/**
 * A worker that stops leaves the cluster, and returns as a new one. A project often has only one privileged worker, so
 * its jobs are still accepted for as long as a restart may take.
 */

const RESTART_MS = 5 * 60 * 1000;
/**
 * The number of workers that are remembered. It is small because they are part of the cluster's record, which is
 * written often.
 */
const REMEMBERED_MAX = 16;

export function expectRestart(state: ClusterState, { total, labels, worker }: RunnerRecord, now: Timestamp): void {
  const { cluster } = state;
  if (cluster === null || !clusterHas(state, 'spec.services.privileged')) return;
  // Workers of managed pools need not be remembered, because the pool declares what its future machines offer.
  if (worker === undefined || state.pools.has(worker.pool) || !(isolationLabel('privileged') in labels)) return;
  const others = restartingWorkers(cluster, now).filter(
    ({ worker: { name, pool } }) => name !== worker.name || pool !== worker.pool,
  );
  const restarting = [...others, { total, labels, worker, until: now + RESTART_MS }].slice(-REMEMBERED_MAX);
  state.cluster = { ...cluster, restarting };
}

export function restartingWorkers(cluster: ClusterRecord | null, now: Timestamp): readonly RestartingWorker[] {
  return cluster?.restarting?.filter(({ until }) => now < until) ?? [];
}

export function withoutPastRestarts(cluster: ClusterRecord, now: Timestamp): ClusterRecord {
  if (cluster.restarting === undefined || restartingWorkers(cluster, now).length > 0) return cluster;
  const { restarting: _, ...rest } = cluster;
  return rest;
}
