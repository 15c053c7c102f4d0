import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { takesJobs } from '../../matching/feasibility.ts';
import { formatConstraint, RUNNER_LABEL } from '../../resources/constraint.ts';
import { isId, listOf } from '../checks/checks.ts';
import type { ClusterState } from '../tables/state.ts';
import { planOrRefuse } from './plan-or-refuse.ts';
import { someRunnerCouldHold } from './some-runner.ts';

const isRunnerList = listOf(LIMITS.constraints, isId);

/**
 * Turns `avoidRunners` into constraints, provided that a runner which takes jobs now meets them. Deciding this once
 * costs the scheduler nothing, and `explain` shows the result like any other constraint.
 */
export function avoidRunners(state: ClusterState, spec: JobSpec): JobSpec | Refusal {
  if (spec.avoidRunners === undefined) return spec;
  if (!isRunnerList(spec.avoidRunners) || 'code' in planOrRefuse(spec)) {
    return refuse('invalidRequest', 'the spec is malformed');
  }
  const added = spec.avoidRunners.map((id) =>
    formatConstraint({ label: RUNNER_LABEL, operator: 'notIn', values: [id] }),
  );
  const narrowed = { ...spec, constraints: [...new Set([...(spec.constraints ?? []), ...added])] };
  const plan = planOrRefuse(narrowed);
  if ('code' in plan) return plan;
  return someRunnerCouldHold(state, plan, takesJobs) ? narrowed : spec;
}
