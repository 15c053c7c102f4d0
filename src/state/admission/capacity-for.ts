import { type Refusal, refuse } from '../../base/refusal.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { demandsOf } from '../../matching/demands.ts';
import { accepts, maxAttemptsOf } from '../../matching/feasibility.ts';
import { whyInfeasible } from '../../matching/infeasible.ts';
import { hasTimeFor } from '../../matching/worker.ts';
import { type Caller, permit } from '../access/permissions.ts';
import { projectOfSpec } from '../access/projects.ts';
import type { ClusterState } from '../tables/state.ts';
import { demandOverLimit } from './demand-over-limit.ts';
import { isolateChild, isolateForQueue } from './isolation.ts';
import { limitJob } from './limited-jobs.ts';
import { planOrRefuse } from './plan-or-refuse.ts';

export interface PlatformCapacity {
  readonly os: string;
  readonly arch: string;
  readonly runners: number;
  /** How many such jobs they hold together when they are idle. */
  readonly jobs: number;
}

const RULE = {
  kind: 'submit',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_: ClusterState, spec: JobSpec) => [projectOfSpec(spec)],
} as const;

/**
 * The ready runners of members and workers that could run a job of this caller, with the largest platform first. The job gets the
 * isolation and the constraints that the limits of the caller and of its queue would add.
 */
export function capacityFor(state: ClusterState, caller: Caller, given: JobSpec): PlatformCapacity[] | Refusal {
  const limited = permit(state, caller, RULE, given, 'founded') ?? limitJob(caller, given);
  if ('code' in limited) return limited;
  const parent = caller.kind === 'job' ? caller.job.spec : null;
  const child =
    parent === null ? limited.spec : isolateChild({ ...parent, isolation: isolationOf(parent) }, limited.spec);
  const spec = 'code' in child ? child : isolateForQueue(state, child);
  if ('code' in spec) return spec;
  const plan = planOrRefuse(spec);
  if ('code' in plan) return plan;
  const infeasible = whyInfeasible(state.runners.values(), plan) ?? demandOverLimit(state, plan);
  if (infeasible !== null) return refuse('infeasible', infeasible.message, infeasible.field ?? undefined);
  const demands = demandsOf(plan).filter(({ wanted }) => wanted > 0);
  const platforms = new Map<string, PlatformCapacity>();
  for (const runner of state.runners.values()) {
    if (runner.hosted !== undefined || !accepts(runner, plan) || !hasTimeFor(runner, plan, state.cluster?.clock ?? 0))
      continue;
    const fitting = demands.map(({ of, wanted }) => Math.floor(of(runner.total) / wanted));
    const held = Math.min(maxAttemptsOf(runner), ...fitting);
    const { os = '', arch = '' } = runner.labels;
    const { runners = 0, jobs = 0 } = platforms.get(`${os} ${arch}`) ?? {};
    if (held > 0) platforms.set(`${os} ${arch}`, { os, arch, runners: runners + 1, jobs: jobs + held });
  }
  return [...platforms.values()].sort((a, b) => b.jobs - a.jobs);
}
