import type { Registry } from 'prom-client';
import { MACHINE_STATES } from '../../../../src/pools/machine.ts';
import { machineAgeMs, PROBLEM_KINDS } from '../../../../src/pools/pool.ts';
import { alertOf } from '../../../../src/pools/problem.ts';
import { loadOfPools } from '../../../../src/scheduling/index.ts';
import { type ClusterState, lastBackupsOf } from '../../../../src/state/index.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { collectedMetrics, oncePerScrape, type MetricSample } from '../../observability/collected-metrics.ts';

const POOL_LOADS = [
  { name: 'quorate_pool_jobs', what: 'Jobs', field: 'jobs', perUnit: 1 },
  { name: 'quorate_pool_requested_cpus', what: 'Processors of the jobs', field: 'cpuMilli', perUnit: 1000 },
  { name: 'quorate_pool_requested_memory_bytes', what: 'Memory of the jobs', field: 'memoryBytes', perUnit: 1 },
  { name: 'quorate_pool_requested_gpus', what: 'GPUs of the jobs', field: 'gpu', perUnit: 1 },
] as const;

/**
 * Registers the metrics that are computed from the replicated state at each scrape, and so are the same at every node.
 */
export function registerStateMetrics(registry: Registry, state: () => ClusterState): void {
  registerScheduleMetrics(registry, state);
  registerPoolMetrics(registry, state);
  registerClusterMetrics(registry, state);
}

function registerClusterMetrics(registry: Registry, state: () => ClusterState): void {
  const { gauge } = collectedMetrics(registry);
  gauge('quorate_cluster_level', 'The level of the cluster.', () => levelOf(state()));
  gauge(
    'quorate_backup_last_success_timestamp_seconds',
    'When the last backup succeeded; 0 if none has. One without content counts only if no complete ones are made.',
    () => (lastBackupsOf(state()).success?.at ?? 0) / 1000,
  );
  gauge(
    'quorate_backup_last_failure_timestamp_seconds',
    'When the last backup failed; 0 if none has.',
    () => (lastBackupsOf(state()).failure?.at ?? 0) / 1000,
  );
}

function registerScheduleMetrics(registry: Registry, state: () => ClusterState): void {
  const { gaugeBy } = collectedMetrics(registry);
  gaugeBy('state', 'quorate_schedules', 'Schedules, by state.', () => {
    const counts = { active: 0, paused: 0, over: 0 };
    for (const { timing } of state().schedules.values()) {
      counts[timing.state === 'paused' || timing.state === 'over' ? timing.state : 'active'] += 1;
    }
    return Object.entries(counts);
  });
  gaugeBy(
    'outcome',
    'quorate_schedule_firings',
    'Firings of existing schedules since their creation, by outcome.',
    () => {
      const sums = { fired: 0, skipped: 0, missed: 0, refused: 0 };
      for (const { counts } of state().schedules.values()) {
        sums.fired += counts.fired;
        sums.skipped += counts.skipped;
        sums.missed += counts.missed;
        sums.refused += counts.refused;
      }
      return Object.entries(sums);
    },
  );
}

function registerPoolMetrics(registry: Registry, state: () => ClusterState): void {
  const { gauges, counters } = collectedMetrics(registry);
  const currentLoads = oncePerScrape(() => loadOfPools(state()));
  for (const { name, what, field, perUnit } of POOL_LOADS) {
    gauges(name, ['pool', 'state'], `${what} that are queued for a pool, or running on its workers.`, () =>
      [...currentLoads()].flatMap(([pool, load]) =>
        Object.entries(load).map(([jobState, amounts]): MetricSample => [[pool, jobState], amounts[field] / perUnit]),
      ),
    );
  }
  gauges('quorate_pool_machines', ['pool', 'state'], 'Machines of a managed pool, by state.', () =>
    machineCounts(state()),
  );
  gauges(
    'quorate_pool_problem',
    ['pool', 'kind'],
    '1 while a managed pool has a problem of this kind, otherwise 0.',
    () => problems(state(), Date.now()),
  );
  counters(
    'quorate_pool_machine_seconds_total',
    ['pool'],
    'Time of the machines of a managed pool, including starting and idle ones.',
    () => machineSeconds(state(), Date.now()),
  );
  counters(
    'quorate_pool_used_machine_seconds_total',
    ['pool', 'project'],
    'Time of the ended attempts in a managed pool, each multiplied by the share of its machine that it requested.',
    () =>
      state()
        .poolUse.values()
        .map(({ pool, project, machineMs }) => [[pool, project ?? ''], machineMs / 1000]),
  );
}

function* machineCounts({ pools, machines }: ClusterState): Generator<MetricSample> {
  for (const pool of pools.keys()) for (const state of MACHINE_STATES) yield [[pool, state], 0];
  for (const { pool, state } of machines.values()) yield [[pool, state], 1];
}

function* problems({ pools, machines }: ClusterState, now: number): Generator<MetricSample> {
  const byPool = Map.groupBy(machines.values(), ({ pool }) => pool);
  for (const pool of pools.values()) {
    const found = alertOf(pool, byPool.get(pool.name) ?? [], now);
    for (const kind of PROBLEM_KINDS) yield [[pool.name, kind], Number(found === kind)];
  }
}

function* machineSeconds({ pools, machines }: ClusterState, now: number): Generator<MetricSample> {
  for (const { name, endedMachineMs = 0 } of pools.values()) yield [[name], endedMachineMs / 1000];
  for (const machine of machines.values()) yield [[machine.pool], machineAgeMs(machine, now) / 1000];
}
