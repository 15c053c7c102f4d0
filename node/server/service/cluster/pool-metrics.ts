import type { Registry } from 'prom-client';
import { MACHINE_STATES } from '../../../../src/pools/machine.ts';
import { ageOf, PROBLEM_KINDS } from '../../../../src/pools/pool.ts';
import { alertOf } from '../../../../src/pools/problem.ts';
import { loadOfPools } from '../../../../src/scheduling/pool-load.ts';
import type { ClusterState } from '../../../../src/state/tables/state.ts';
import { collectedMetrics, oncePerScrape, type Sample } from '../../observability/collected-metrics.ts';

const LOADS = [
  { name: 'quorate_pool_jobs', what: 'Jobs', field: 'jobs', perUnit: 1 },
  { name: 'quorate_pool_requested_cpus', what: 'Processors of the jobs', field: 'cpuMilli', perUnit: 1000 },
  { name: 'quorate_pool_requested_memory_bytes', what: 'Memory of the jobs', field: 'memoryBytes', perUnit: 1 },
  { name: 'quorate_pool_requested_gpus', what: 'GPUs of the jobs', field: 'gpu', perUnit: 1 },
] as const;

/** All values are computed from the state at each scrape. */
export function registerPoolMetrics(registry: Registry, state: () => ClusterState): void {
  const { gauges, counters } = collectedMetrics(registry);
  const currentLoads = oncePerScrape(() => loadOfPools(state()));
  for (const { name, what, field, perUnit } of LOADS) {
    gauges(name, ['pool', 'state'], `${what} that are queued for a pool, or running on its workers.`, () =>
      [...currentLoads()].flatMap(([pool, load]) =>
        Object.entries(load).map(([jobState, amounts]): Sample => [[pool, jobState], amounts[field] / perUnit]),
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

function* machineCounts({ pools, machines }: ClusterState): Generator<Sample> {
  for (const pool of pools.keys()) for (const state of MACHINE_STATES) yield [[pool, state], 0];
  for (const { pool, state } of machines.values()) yield [[pool, state], 1];
}

function* problems({ pools, machines }: ClusterState, now: number): Generator<Sample> {
  const byPool = Map.groupBy(machines.values(), ({ pool }) => pool);
  for (const pool of pools.values()) {
    const found = alertOf(pool, byPool.get(pool.name) ?? [], now);
    for (const kind of PROBLEM_KINDS) yield [[pool.name, kind], Number(found === kind)];
  }
}

function* machineSeconds({ pools, machines }: ClusterState, now: number): Generator<Sample> {
  for (const { name, endedMachineMs = 0 } of pools.values()) yield [[name], endedMachineMs / 1000];
  for (const machine of machines.values()) yield [[machine.pool], ageOf(machine, now) / 1000];
}
