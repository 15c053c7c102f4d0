import type { Timestamp } from '../base/time.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { whyInfeasible } from '../matching/infeasible.ts';
import { poolsServing } from '../matching/pool-fit.ts';
import { decideScaling } from '../pools/decide.ts';
import type { ClassOutlook } from '../pools/decision.ts';
import { isStarting, type PoolMachine } from '../pools/machine.ts';
import type { Pool, PoolProblem } from '../pools/pool.ts';
import { currentPoolProblem } from '../pools/problem.ts';
import type { ClusterState } from '../state/index.ts';
import { buildPoolInput, waitingClassKey } from './pool-demand.ts';

export const POOL_OUTLOOKS = [
  'unsuitable',
  'held',
  'paused',
  'unmanaged',
  'backingOff',
  'full',
  'notNeeded',
  'open',
] as const;

/** What one pool does for a queued job. */
export interface PoolExplanation {
  readonly name: string;
  /** Why the pool requests no further machine for the job, or `open` if nothing prevents that. */
  readonly outlook: (typeof POOL_OUTLOOKS)[number];
  /** Why the pool's machines are unsuitable. */
  readonly reason?: string;
  /**
   * The number of the pool's machines that have not joined yet, with the request time and the engine's message of the
   * oldest.
   */
  readonly starting?: { readonly machines: number; readonly since: Timestamp; readonly message?: string };
  readonly problem?: PoolProblem;
}

/**
 * Returns what each pool that serves the job's project does for the job.
 * @param queue `blocks` if a pause or a limit keeps the job from starting anywhere
 */
export function explainPools(
  state: ClusterState,
  plan: JobPlan,
  queue: 'blocks' | 'admits',
  now: Timestamp,
): PoolExplanation[] {
  const pools = poolsServing(state.pools.values(), plan.project);
  if (pools.length === 0) return [];
  const machinesOf = Map.groupBy(state.machines.values(), ({ pool }) => pool);
  const decided = decideScaling(buildPoolInput(state, now)).waiting.get(waitingClassKey(state, plan));
  return pools
    .sort((a, b) => a.settings.cost - b.settings.cost || (a.name < b.name ? -1 : 1))
    .map((pool) => {
      const { name } = pool;
      const unsuitable = whyInfeasible([], plan, [pool]);
      if (unsuitable !== null) {
        const { message, field } = unsuitable;
        // The message has the amounts but not the name of the resource, so the field is appended.
        return {
          name,
          outlook: 'unsuitable',
          reason: field?.startsWith('resources.') ? `${message} [${field}]` : message,
        };
      }
      const obstacle = decided?.obstacles.find((one) => one.pool === name);
      if (obstacle?.kind === 'mismatch') return { name, outlook: 'unsuitable', reason: obstacle.message };
      const machines = machinesOf.get(name) ?? [];
      const outlook = queue === 'blocks' || decided?.kind === 'held' ? 'held' : outlookOf(pool, machines, decided, now);
      // Only the manager remembers how ended machines differed from the settings. It would have requested a machine if
      // they suited this job, so the mismatch that it reported is taken as the reason.
      if (outlook === 'open' && machines.length === 0 && pool.mismatch !== undefined)
        return { name, outlook: 'unsuitable', reason: pool.mismatch };
      const problem = currentPoolProblem(pool, machines, now);
      return { name, outlook, ...startingOf(machines), ...(problem !== null && { problem }) };
    });
}

/** @param decided may be missing for a job far back in its class */
function outlookOf(
  { name, state, manager, problem, settings }: Pool,
  machines: readonly PoolMachine[],
  decided: ClassOutlook | undefined,
  now: Timestamp,
): PoolExplanation['outlook'] {
  if (state === 'paused') return 'paused';
  if (manager === null) return 'unmanaged';
  if (problem !== null && problem.retryAt > now) return 'backingOff';
  if (machines.length >= settings.max) return 'full';
  if (decided === undefined || decided.coming.some(({ pool }) => pool === name)) return 'open';
  const obstacle = decided.obstacles.find(({ pool }) => pool === name);
  if (obstacle === undefined) return 'notNeeded';
  return obstacle.kind === 'atMax' ? 'full' : 'open';
}

function startingOf(machines: readonly PoolMachine[]): Pick<PoolExplanation, 'starting'> {
  const starting = machines.filter(isStarting);
  const [oldest] = starting.sort((a, b) => a.requestedAt - b.requestedAt);
  if (oldest === undefined) return {};
  const { requestedAt: since, message } = oldest;
  return { starting: { machines: starting.length, since, ...(message !== undefined && { message }) } };
}
