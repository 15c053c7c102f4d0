import type { JobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import type { LiveJob, UnfinishedJob } from '../jobs/job.ts';
import { DEEPER_THAN_ALL_JOBS } from '../jobs/nesting.ts';
import { lendersAmong } from '../state/placement/index.ts';
import { type ClusterState, type Command, isLive } from '../state/index.ts';
import { Deadlocks } from './deadlocks.ts';
import { Loans } from './loans.ts';

/** How long a deadlock must last before jobs are ended. */
export const PATIENCE_MS = 60_000;
/** The maximum number of jobs that one review tries to start, and that it ends. */
const MOST_JOBS = 256;

type Blockers = (job: UnfinishedJob) => Iterable<UnfinishedJob>;

/**
 * Resolves the deadlocks among nested jobs that ordinary borrowing of processors does not prevent. The timers are not
 * replicated, so they restart at a new leader.
 */
export class DeadlockWatch {
  /** Since when each lender has been stuck. */
  #since: ReadonlyMap<JobId, number> = new Map();

  /**
   * Returns the commands for the next step in resolving deadlocks, which starts or ends jobs. Only jobs with
   * `awaitedBy` are ended, because a parent may end without waiting, and then its children run.
   * @param nowMs the time of a monotonic clock
   */
  review(state: ClusterState, nowMs: number): readonly Command[] {
    const declared = new Deadlocks(state, 'declared');
    const since = new Map([...declared.stuck].map(({ id }) => [id, this.#since.get(id) ?? nowMs]));
    this.#since = since;
    const isDue = ({ id }: UnfinishedJob): boolean => nowMs - (since.get(id) ?? nowMs) >= PATIENCE_MS;
    return (
      startBlocker(state, declared) ??
      endNestedJobs(declared, isDue) ??
      startBlocker(state, new Deadlocks(state, 'presumed')) ??
      []
    );
  }
}

/**
 * Starts a queued job that blocks a stuck lender, or returns null if none can start. A nested job may wait for a job
 * that is not nested as deeply, because it depends on that job or that job is queued with a permit. The blocker then
 * borrows as if it were deeper than all others.
 */
function startBlocker(state: ClusterState, deadlocks: Deadlocks): readonly Command[] | null {
  if (deadlocks.stuck.size === 0) return null;
  const loans = new Loans(state, { runners: state.allocationList, assigned: [], reserved: [] });
  // Jobs started in this way may in turn wait for others, and each adds to the load of a runner, so their number is
  // limited for each top-level project.
  const startedByTeam = Map.groupBy(
    lendersAmong(state, state.nested.lenders, Infinity).filter(
      ({ current }) => current.borrowsAt === DEEPER_THAN_ALL_JOBS,
    ),
    ({ plan }) => plan.project.split('/')[0],
  );
  const queued = [...reach(deadlocks.stuck, blockersIn(deadlocks))].filter((job) => job.state === 'queued');
  const firstOfEachPlan = new Map(queued.toReversed().map((one) => [one.plan, one]));
  for (const job of [...firstOfEachPlan.values()].slice(0, MOST_JOBS)) {
    if ((startedByTeam.get(job.plan.project.split('/')[0])?.length ?? 0) >= LIMITS.childDepth) continue;
    const command = loans.borrow(job, DEEPER_THAN_ALL_JOBS);
    if (command !== null) return [command];
  }
  return null;
}

/**
 * Ends the unstarted jobs that the youngest lender of one cycle waits for. Jobs that only wait behind a cycle are
 * spared.
 */
function endNestedJobs(deadlocks: Deadlocks, isDue: (job: UnfinishedJob) => boolean): readonly Command[] | null {
  const first = deadlocks.stuck.values().find(isDue);
  if (first === undefined) return null;
  const unstarted = (lender: LiveJob) => deadlocks.awaitedBy(lender).filter((job) => !isLive(job));
  const lender = cycleBehind(first, blockersIn(deadlocks))
    .filter(isLive)
    .toSorted((a, b) => b.sequence - a.sequence)
    .find((one) => isDue(one) && unstarted(one).some(() => true));
  if (lender === undefined) return null;
  return [...unstarted(lender).take(MOST_JOBS)].map((job) => ({
    kind: 'endDeadlock',
    job: job.id,
    index: job.index,
    reason: `deadlock: ${deadlocks.describe(job)}`,
  }));
}

function blockersIn(deadlocks: Deadlocks): Blockers {
  // Queued jobs with the same plan have the same blockers, so only one job of each plan is followed.
  return (job) => {
    const blockers = deadlocks.blockersOf(job);
    if (!isLive(job)) return blockers;
    return new Map(blockers.toReversed().map((one) => [one.state === 'queued' ? one.plan : one, one])).values();
  };
}

/** Returns a cycle that blocks the given job: a set of jobs that all wait for each other, and for no others. */
function cycleBehind(job: UnfinishedJob, blockersOf: Blockers): readonly UnfinishedJob[] {
  for (let start = job; ;) {
    const ahead = [...reach([start], blockersOf)];
    const edges = ahead.flatMap((from) => Array.from(blockersOf(from), (to) => ({ from, to })));
    const into = Map.groupBy(edges, ({ to }) => to);
    const behind = reach([start], (to) => into.get(to)?.map(({ from }) => from) ?? []);
    const further = ahead.findLast((one) => !behind.has(one));
    if (further === undefined) return ahead;
    start = further;
  }
}

function reach(from: Iterable<UnfinishedJob>, next: Blockers): ReadonlySet<UnfinishedJob> {
  const found = new Set(from);
  for (const job of found) for (const other of next(job)) found.add(other);
  return found;
}
