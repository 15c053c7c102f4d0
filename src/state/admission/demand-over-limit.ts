import type { JobPlan } from '../../jobs/plan.ts';
import type { QueueLimits } from '../../jobs/queue-settings.ts';
import type { Infeasible } from '../../matching/infeasible.ts';
import { limitInTheWay, NO_USE } from '../../queue/use.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { findAbove } from '../placement/project-limits.ts';
import { type ClusterState, settingsOf } from '../tables/state.ts';

const UNITS = {
  cpuMilli: { field: 'resources.cpu', what: 'processors', perUnit: 1000 },
  memoryBytes: { field: 'resources.memory', what: 'bytes of memory', perUnit: 1 },
} as const;

/** Why a limit of its queue or project keeps a job from starting, even if nothing else runs; null: none does. */
export function demandOverLimit(state: ClusterState, { queue, project, demand }: JobPlan): Infeasible | null {
  if (!clusterHas(state, 'demandWithinLimits')) return null;
  function over(limits: QueueLimits, whose: string): Infeasible | null {
    // A limit of no running jobs is a pause.
    const found = limitInTheWay(NO_USE, { ...limits, running: null }, demand, 'requested');
    if (found === null || found.limit === 'running') return null;
    const { field, what, perUnit } = UNITS[found.limit];
    const [wanted, most] = [found.wanted / perUnit, found.most / perUnit];
    return { message: `the job requests ${wanted} ${what}, and ${whose} may use at most ${most}`, field };
  }
  const { limits, projectLimits } = settingsOf(state, queue);
  return (
    over(limits, `the queue ${queue}`) ??
    over(projectLimits, `each project in the queue ${queue}`) ??
    findAbove(state, project, (name, ofProject) => over(ofProject, `the project ${name}`))
  );
}
