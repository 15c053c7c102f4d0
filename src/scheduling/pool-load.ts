import { matchesAnyName } from '../access/grants.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { poolsFor } from '../matching/pool-fit.ts';
import { POOL_LABEL, type WorkerTerms } from '../matching/worker.ts';
import { matches } from '../resources/constraint.ts';
import type { Resources } from '../resources/resources.ts';
import { type ClusterState, liveJobsOn } from '../state/index.ts';
import { queueReasons } from './explain.ts';

/** Some jobs, and what they request together. */
export type Load = { jobs: number } & { -readonly [Name in 'cpuMilli' | 'memoryBytes' | 'gpu']: Resources[Name] };

/**
 * Returns the demand for each pool, including pools whose workers the cluster does not start. A queued job counts for
 * every pool that could take it, unless a pause or a limit blocks it. The cost depends on the classes of queued
 * jobs, not on the number of jobs.
 */
export function loadOfPools(state: ClusterState): ReadonlyMap<string, Readonly<Record<'queued' | 'running', Load>>> {
  const loads = new Map<string, Record<'queued' | 'running', Load>>();
  const loadOf = (pool: string): Record<'queued' | 'running', Load> => {
    const load = loads.get(pool) ?? { queued: noLoad(), running: noLoad() };
    loads.set(pool, load);
    return load;
  };
  const unmanaged = [...state.tokens.values()].flatMap(({ workers }) =>
    workers === undefined || state.pools.has(workers.pool) ? [] : [workers],
  );
  for (const name of [...state.pools.keys(), ...unmanaged.map(({ pool }) => pool)]) loadOf(name);
  if (loads.size === 0) return loads;
  for (const { plan, size } of queuedClasses(state)) {
    const managed = poolsFor(state.pools.values(), plan).map(({ name }) => name);
    const others = unmanaged.filter((terms) => mayTake(terms, plan)).map(({ pool }) => pool);
    for (const name of new Set([...managed, ...others])) count(loadOf(name).queued, plan.demand, size);
  }
  for (const { id, worker } of state.runners.values()) {
    if (worker === undefined) continue;
    for (const { plan } of liveJobsOn(state, id)) count(loadOf(worker.pool).running, plan.demand, 1);
  }
  return loads;
}

function* queuedClasses(state: ClusterState): Generator<{ readonly plan: JobPlan; readonly size: number }> {
  for (const { lanes } of state.queue.queues.values()) {
    for (const lane of lanes.values()) {
      for (const { jobs } of lane.classes.values()) {
        const plan = jobs.first()?.plan;
        if (plan !== undefined && queueReasons(state, plan, 0).length === 0) yield { plan, size: jobs.size };
      }
    }
  }
}

/**
 * Whether workers of an unmanaged pool may take the job. Their sizes and other labels are unknown while there is no
 * worker, so only the project and the pool's name are compared.
 */
function mayTake({ pool, projects }: WorkerTerms, { project, constraints }: JobPlan): boolean {
  if (projects !== undefined && !matchesAnyName(projects, project)) return false;
  return constraints.every((one) => one.label !== POOL_LABEL || matches(one, { [POOL_LABEL]: pool }));
}

function noLoad(): Load {
  return { jobs: 0, cpuMilli: 0, memoryBytes: 0, gpu: 0 };
}

function count(load: Load, { cpuMilli, memoryBytes, gpu }: Resources, jobs: number): void {
  load.jobs += jobs;
  load.cpuMilli += jobs * cpuMilli;
  load.memoryBytes += jobs * memoryBytes;
  load.gpu += jobs * gpu;
}
