import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { isolationOf } from '../../jobs/isolation.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { accepts, demandsOf, maxAttemptsOf } from '../../matching/feasibility.ts';
import { whyInfeasible } from '../../matching/infeasible.ts';
import { declaredBy } from '../../matching/pool-fit.ts';
import { hasTimeFor } from '../../matching/worker.ts';
import { type Caller, permit } from '../access/permissions.ts';
import { projectOfSpec } from '../access/projects.ts';
import type { ClusterState } from '../tables/state.ts';
import { demandOverLimit } from './demand-over-limit.ts';
import { isolateChild, isolateForQueue } from './isolation.ts';
import { limitJob } from './limited-jobs.ts';
import { planOrRefuse } from './plan-or-refuse.ts';
import { mayGrow, type PoolRoom, roomInPools } from './pool-room.ts';

export interface PlatformCapacity {
  readonly os: string;
  readonly arch: string;
  readonly runners: number;
  /** How many such jobs they and the machines of `pools` hold together when they are idle. */
  readonly jobs: number;
  /** Absent: no pool can add a machine. */
  readonly pools?: readonly PoolRoom[];
}

const RULE = {
  kind: 'submit',
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_: ClusterState, spec: JobSpec) => [projectOfSpec(spec)],
} as const;

/**
 * The ready runners of members and workers that could run a job of this caller, and the machines that pools can add,
 * with the largest platform first. The job gets the isolation and the constraints that the limits of the caller and of
 * its queue would add.
 */
export function capacityFor(
  state: ClusterState,
  caller: Caller,
  given: JobSpec,
  now: Timestamp = state.cluster?.clock ?? 0,
): PlatformCapacity[] | Refusal {
  const limited = permit(state, caller, RULE, given, 'founded') ?? limitJob(caller, given);
  if ('code' in limited) return limited;
  const parent = caller.kind === 'job' ? caller.job.spec : null;
  const child =
    parent === null ? limited.spec : isolateChild({ ...parent, isolation: isolationOf(parent) }, limited.spec);
  const spec = 'code' in child ? child : isolateForQueue(state, child);
  if ('code' in spec) return spec;
  const plan = planOrRefuse(spec);
  if ('code' in plan) return plan;
  const infeasible = whyInfeasible(state.runners.values(), plan, state.pools.values()) ?? demandOverLimit(state, plan);
  if (infeasible !== null) return refuse('infeasible', infeasible.message, infeasible.field ?? undefined);
  const demands = demandsOf(plan).filter(({ wanted }) => wanted > 0);
  const platforms = new Map<string, PlatformCapacity>();
  for (const runner of state.runners.values()) {
    if (runner.hosted !== undefined || !accepts(runner, plan) || !hasTimeFor(runner, plan, now)) continue;
    const fitting = demands.map(({ of, wanted }) => Math.floor(of(runner.total) / wanted));
    const held = Math.min(maxAttemptsOf(runner), ...fitting);
    const { os = '', arch = '' } = runner.labels;
    const { runners = 0, jobs = 0 } = platforms.get(`${os} ${arch}`) ?? {};
    if (held > 0) platforms.set(`${os} ${arch}`, { os, arch, runners: runners + 1, jobs: jobs + held });
  }
  const rooms = roomInPools(state, plan);
  const growing = rooms.filter(({ pool }) => mayGrow(pool, now));
  // A pool that cannot grow at present must not draw a caller away from a platform that works.
  for (const room of growing.length > 0 || platforms.size > 0 ? growing : rooms) {
    const { os = '', arch = '' } = declaredBy(room.pool).labels;
    const { runners = 0, jobs = 0, pools = [] } = platforms.get(`${os} ${arch}`) ?? {};
    platforms.set(`${os} ${arch}`, { os, arch, runners, jobs: jobs + room.jobs, pools: [...pools, room] });
  }
  return [...platforms.values()].sort((a, b) => b.jobs - a.jobs);
}
