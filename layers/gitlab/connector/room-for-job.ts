import type { NodeId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { GitlabConnection } from '../rules/connection.ts';
import { type JobPlan, planOf } from '../../../src/jobs/plan.ts';
import { couldRun, attemptLimit, takesJobs } from '../../../src/matching/feasibility.ts';
import { poolsFor } from '../../../src/matching/pool-fit.ts';
import { decideScaling } from '../../../src/pools/decide.ts';
import type { ClassOutlook, PoolInput, WaitingClass } from '../../../src/pools/decision.ts';
import { currentPoolProblem } from '../../../src/pools/problem.ts';
import { withOneMore } from '../../../src/queue/use.ts';
import { buildPoolInput, waitingClassKey } from '../../../src/scheduling/index.ts';
import { type ClusterState, machinesOf, queueSettingsOf } from '../../../src/state/index.ts';
import { findLimit, nothingWaitsAhead } from '../../../src/state/placement/index.ts';
import { GitlabTables } from '../state/tables.ts';

/** How long room is reserved for a job that is not submitted yet. Its download of artifacts may take hours. */
const KEPT_MS = 10 * 60_000;

/** Returns the plan that is assumed for a job before the server has sent it. */
export function usualPlanOf({ template, defaultImage: image }: GitlabConnection): JobPlan {
  const isolation = image === undefined ? (template.isolation ?? 'sandbox') : undefined;
  return planOf({ ...template, isolation, image, command: ['true'] });
}

/**
 * Returns whether one more job of this server could start now, or on a machine that a pool would add for it. A job is
 * requested only then, because GitLab counts its timeout from the request on, and gives it to no other runner.
 * @param asking The connections whose requests for a job are under way.
 */
export function hasRoomForJob(
  state: ClusterState,
  connection: GitlabConnection,
  { now, asking }: { readonly now: Timestamp; readonly asking: readonly GitlabConnection[] },
): boolean {
  const plan = usualPlanOf(connection);
  const expected = [...asking, ...sendersOfUnqueued(state, now)].map(usualPlanOf);
  const queued = [...state.of(GitlabTables).gitlab.jobs.values()].flatMap(({ job: id, connection: name }) => {
    const job = state.jobs.get(id);
    return job?.state === 'queued' ? [{ plan: job.plan, isOwn: name === connection.name }] : [];
  });
  if (!isWithinLimits(state, plan, [...expected, ...queued.map((job) => job.plan)])) return false;

  const input = inputOf(state, now);
  const isFirst = nothingWaitsAhead(state, plan);
  const ahead = [
    ...(isFirst ? [] : input.waiting),
    ...expected.map((other, at) => classOf(state, other, `expected ${at}`, now)),
  ];
  const next = classOf(state, plan, 'next', now);
  const pools = next.pools.filter((name) => {
    const pool = state.pools.get(name);
    if (pool === undefined || currentPoolProblem(pool, machinesOf(state, name), now) === null) return true;
    // A pool with a problem counts only if no job waits for it yet. One job is enough to make the pool start a machine,
    // which shows whether the problem is over.
    return !ahead.some((one) => one.jobs > 0 && one.pools.includes(name));
  });
  if (pools.length === 0 && !isFirst && fitsAnyQueuedJob(state)) return false;

  const before = decideScaling({ ...input, waiting: ahead }).waiting;
  const after = decideScaling({ ...input, waiting: [...ahead, { ...next, pools }] }).waiting;
  // The next job is likely to resemble the queued jobs of the same server, so it has no room if one of them has none.
  if (queued.some((job) => job.isOwn && !isServed(before.get(waitingClassKey(state, job.plan))))) return false;
  const outlook = after.get(next.key);
  const used = outlook?.kind === 'coming' ? outlook.coming.map(({ pool }) => pool) : pools;
  const isDisplaced = ({ key, jobs, pools: suitable }: WaitingClass): boolean =>
    jobs > 0 && !isServed(after.get(key)) && (isServed(before.get(key)) || suitable.some((one) => used.includes(one)));
  return isServed(outlook) && !ahead.some(isDisplaced);
}

/** Returns the connection of each received job that will soon be queued. */
function sendersOfUnqueued(state: ClusterState, now: Timestamp): GitlabConnection[] {
  const { jobs } = state;
  const { gitlab } = state.of(GitlabTables);
  return [...gitlab.jobs.values()]
    .filter(({ job, project, receivedAt }) =>
      project === null ? now - receivedAt < KEPT_MS : jobs.get(job)?.state === 'waiting',
    )
    .flatMap(({ connection }) => gitlab.connections.get(connection) ?? []);
}

/** Returns whether a runner could run one of the queued jobs. The others take no room, however long they wait. */
function fitsAnyQueuedJob({ queue, runners }: ClusterState): boolean {
  const usable = runners.values().filter(takesJobs).toArray();
  return queue.queues
    .values()
    .flatMap(({ lanes }) => lanes.values())
    .flatMap(({ classes }) => classes.values())
    .flatMap(({ jobs }) => jobs.head(1))
    .some(({ plan }) => usable.some((runner) => couldRun(runner, plan)));
}

function isWithinLimits(state: ClusterState, plan: JobPlan, ahead: readonly JobPlan[]): boolean {
  const limit = findLimit(state, plan, (use, covers) =>
    ahead.filter(covers).reduce((sum, { demand }) => withOneMore(sum, demand), use),
  );
  return limit === null && queueSettingsOf(state, plan.queue).state !== 'paused';
}

/**
 * Builds the input of the pools' decision, and adds the runners, which `buildPoolInput` omits if there are no pools.
 */
function inputOf(state: ClusterState, now: Timestamp): PoolInput {
  const input = buildPoolInput(state, now);
  if (input.pools.length > 0) return input;
  const runners = state.allocationList
    .filter(({ record }) => takesJobs(record))
    .map(({ record, free, jobs }) => ({ id: record.id, free, attemptsLeft: attemptLimit(record) - jobs.size }));
  return { ...input, runners };
}

function classOf(state: ClusterState, plan: JobPlan, key: string, since: Timestamp): WaitingClass {
  const pools = poolsFor(state.pools.values(), plan).map(({ name }) => name);
  const runsOn = (id: string): boolean => {
    const runner = state.runners.get(id as NodeId);
    return runner !== undefined && couldRun(runner, plan);
  };
  return { key, demand: plan.demand, jobs: 1, since, pools, mismatches: [], runsOn };
}

function isServed(outlook: ClassOutlook | undefined): boolean {
  return outlook?.kind === 'room' || (outlook?.kind === 'coming' && outlook.obstacles.length === 0);
}
