import { isCount, isId, isName, isNewJobId, isTime, listOf, oneOf, orNull, shape } from '../../base/checks.ts';
import { Rejection } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { ownCopy } from '../../base/own-copy.ts';
import { exactSize } from '../../base/units.ts';
import { getsSandboxForReuse, isolationOf } from '../../jobs/isolation.ts';
import type { Job } from '../../jobs/job.ts';
import { DEFAULT_NAME, type JobPlan, planOf, sharePlan } from '../../jobs/plan.ts';
import type { QueueLimits } from '../../jobs/queue-settings.ts';
import { dependsOnMachine } from '../../jobs/reusable-job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { couldRun, takesJobs, type JobRequirements } from '../../matching/feasibility.ts';
import { type Infeasible, whyInfeasible } from '../../matching/infeasible.ts';
import { outlasts } from '../../matching/pool-fit.ts';
import { limitInTheWay, NO_USE } from '../../queue/use.ts';
import { formatConstraint, RUNNER_LABEL } from '../../resources/constraint.ts';
import { findInProjectOrAbove } from '../placement/project-limits.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { RunnerRecord } from '../tables/records.ts';
import { restartingWorkers } from '../tables/restarting-workers.ts';
import { checkSecrets } from '../tables/secrets.ts';
import { type ClusterState, queueSettingsOf } from '../tables/state.ts';
import { isResources, OUTCOMES } from './field-checks.ts';

const PROCESS_WITHOUT_SYSTEM = refuse(
  'invalidRequest',
  'reuse.system: a plain process can read anything on its machine, so give a name for what it uses there (--reuse-system), or use a sandbox or an image',
  'reuse.system',
);

/** Completes the spec of a new job and derives its plan. It refuses a job that could never run. */
export function planSubmission(
  state: ClusterState,
  given: JobSpec,
  now: Timestamp,
): Pick<Job, 'spec' | 'plan'> | Refusal {
  const isolated = isolateForQueue(state, getsSandboxForReuse(given) ? { ...given, isolation: 'sandbox' } : given);
  if (isRefusal(isolated)) return isolated;
  if (isolated.reuse !== undefined && isolated.isolation === 'process' && dependsOnMachine(isolated))
    return PROCESS_WITHOUT_SYSTEM;
  const spec = avoidRunners(state, isolated);
  if (isRefusal(spec)) return spec;
  const plan = planOrRefuse(spec);
  if (isRefusal(plan)) return plan;
  const unknownSecret = checkSecrets(state, plan.project, spec);
  if (unknownSecret !== null) return unknownSecret;
  const infeasible =
    spec.infeasible === 'refuse' ? (whyNoMachine(state, plan, now) ?? demandOverLimit(state, plan)) : null;
  if (infeasible !== null) return refuse('infeasible', infeasible.message, infeasible.field ?? undefined);
  return { spec: ownCopy(spec), plan };
}

/**
 * Returns the spec with the isolation that the job's queue sets for jobs that choose none. Refuses an isolation that
 * the queue does not allow.
 */
export function isolateForQueue(state: ClusterState, spec: JobSpec): JobSpec | Refusal {
  const queue = spec.queue ?? DEFAULT_NAME;
  const { isolation: allowed } = queueSettingsOf(state, queue);
  if (allowed === undefined) return spec;
  const chosen = isolationOf(spec);
  if (chosen === null) {
    const isolation = allowed.find((way) => way !== 'image');
    if (isolation !== undefined) return { ...spec, isolation };
    return refuse('forbidden', `image: the queue ${queue} allows only jobs with an image`, 'image');
  }
  if (allowed.includes(chosen)) return spec;
  const field = chosen === 'image' ? 'image' : 'isolation';
  return refuse('forbidden', `${field}: the queue ${queue} allows only ${allowed.join(', ')}`, field);
}

const isRunnerList = listOf(LIMITS.constraints, isId);

/**
 * Turns `avoidRunners` into constraints, provided that a runner which takes jobs now meets them. Deciding this once
 * costs the scheduler nothing, and `explain` shows the result like any other constraint.
 */
function avoidRunners(state: ClusterState, spec: JobSpec): JobSpec | Refusal {
  if (spec.avoidRunners === undefined) return spec;
  if (!isRunnerList(spec.avoidRunners) || isRefusal(planOrRefuse(spec))) {
    return refuse('invalidRequest', 'the spec is malformed');
  }
  const added = spec.avoidRunners.map((id) =>
    formatConstraint({ label: RUNNER_LABEL, operator: 'notIn', values: [id] }),
  );
  const narrowed = { ...spec, constraints: [...new Set([...(spec.constraints ?? []), ...added])] };
  const plan = planOrRefuse(narrowed);
  if (isRefusal(plan)) return plan;
  return someRunnerCouldRun(state, plan, takesJobs) ? narrowed : spec;
}

const isTimeOrNull = orNull(isTime);
const isNameOrNull = orNull(isName);
const isJobIdOrNull = orNull(isNewJobId);
const isDependencies = listOf(
  LIMITS.dependencies,
  shape({ job: isNewJobId, on: oneOf('succeeded', 'failed', 'finished') }),
);
const isOutcomes = listOf(OUTCOMES.length, oneOf(...OUTCOMES));

/**
 * Returns the plan of a spec. The API validates specs, and a malformed one in the log is refused by every replica
 * alike.
 */
export function planOrRefuse(spec: JobSpec): JobPlan | Refusal {
  try {
    const plan = planOf(spec);
    if (isValidPlan(plan)) return sharePlan(plan);
  } catch (error) {
    // Any other error means that the spec has the wrong shape, which is refused below.
    if (error instanceof Rejection) return refuse('invalidRequest', error.message);
  }
  return refuse('invalidRequest', 'the spec is malformed');
}

/** Returns whether the sums, keys and times that are computed from a plan are integers within their range. */
function isValidPlan(plan: JobPlan): boolean {
  const { priority, retry, timeoutMs, idleTimeoutMs, queueTimeoutMs, notBefore } = plan;
  return (
    isCount(priority) &&
    priority <= LIMITS.priorityMax &&
    isName(plan.project) &&
    isName(plan.queue) &&
    isResources(plan.demand) &&
    isTimeOrNull(timeoutMs) &&
    isTimeOrNull(idleTimeoutMs) &&
    isTimeOrNull(queueTimeoutMs) &&
    isTimeOrNull(notBefore) &&
    isTime(plan.retentionMs) &&
    isDependencies(plan.dependsOn) &&
    isJobIdOrNull(plan.parent) &&
    (plan.awaitedBy === undefined || isNewJobId(plan.awaitedBy)) &&
    isJobIdOrNull(plan.group) &&
    isNameOrNull(plan.resourceGroup) &&
    isCount(retry.max) &&
    isCount(retry.lostMax) &&
    isOutcomes(retry.on) &&
    (retry.exitCodes === null || Array.isArray(retry.exitCodes)) &&
    isTime(retry.backoff.initialMs) &&
    isTime(retry.backoff.factor) &&
    isTime(retry.backoff.maxMs)
  );
}

/** Returns why no runner or pool could ever run a job, or null if one could. */
export function whyNoMachine(state: ClusterState, plan: JobPlan, now: Timestamp): Infeasible | null {
  const isInTime = !clusterHas(state, 'lifetimeMargin') || state.pools.values().every((pool) => outlasts(pool, plan));
  if (isInTime && someRunnerCouldRun(state, plan)) return null;
  if (restartingWorkers(state.cluster, now).some((worker) => couldRun(worker, plan))) return null;
  return whyInfeasible(state.runners.values(), plan, state.pools.values(), (feature) => clusterHas(state, feature));
}

/**
 * The number of runners up to which all are simply compared. It is also the number of matches that are remembered in a
 * larger cluster.
 */
const FEW = 32;

/**
 * Returns whether any runner meets the condition and could run a job with these requirements if it were idle. The cache
 * of earlier matches only decides where the search begins, so all replicas get the same answer.
 */
export function someRunnerCouldRun(
  { runners, runnerIndex, recentlyFound }: ClusterState,
  wanted: JobRequirements,
  condition: (runner: RunnerRecord) => boolean = () => true,
): boolean {
  const isSuitable = (runner: RunnerRecord | undefined): boolean =>
    runner !== undefined && condition(runner) && couldRun(runner, wanted);
  if (runners.size <= FEW) return runners.values().some(isSuitable);
  if (recentlyFound.some((id) => isSuitable(runners.get(id)))) return true;
  if (runnerIndex.labelled(wanted, FEW)?.some(({ record }) => isSuitable(record)) === true) return true;
  const found = runners.values().find(isSuitable);
  if (found !== undefined && recentlyFound.unshift(found.id) > FEW) recentlyFound.pop();
  return found !== undefined;
}

const UNITS = {
  cpuMilli: { field: 'resources.cpu', what: 'processors', perUnit: 1000 },
  memoryBytes: { field: 'resources.memory', what: 'bytes of memory', perUnit: 1 },
} as const;

/**
 * Returns the limit of its queue or project that keeps a job from starting even if nothing else runs, or null if there
 * is none.
 */
export function demandOverLimit(state: ClusterState, { queue, project, demand }: JobPlan): Infeasible | null {
  if (!clusterHas(state, 'demandWithinLimits')) return null;
  function over(limits: QueueLimits, whose: string): Infeasible | null {
    // A limit of 0 running jobs is only a pause, so that limit is ignored.
    const found = limitInTheWay(NO_USE, { ...limits, running: null }, demand, 'requested');
    if (found === null || found.limit === 'running') return null;
    const { field, what, perUnit } = UNITS[found.limit];
    if (found.limit === 'memoryBytes' && clusterHas(state, 'sizesInRefusals')) {
      const sizes = `${exactSize(found.wanted)} of memory, and ${whose} may use at most ${exactSize(found.most)}`;
      return { message: `the job requests ${sizes}`, field };
    }
    const wanted = found.wanted / perUnit;
    const most = found.most / perUnit;
    return { message: `the job requests ${wanted} ${what}, and ${whose} may use at most ${most}`, field };
  }
  const { limits, projectLimits } = queueSettingsOf(state, queue);
  return (
    over(limits, `the queue ${queue}`) ??
    over(projectLimits, `each project in the queue ${queue}`) ??
    findInProjectOrAbove(state, project, (name, ofProject) => over(ofProject, `the project ${name}`))
  );
}
