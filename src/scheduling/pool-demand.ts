import type { NodeId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';
import type { QueuedJob } from '../jobs/job.ts';
import { depthOf } from '../jobs/nesting.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { isLevelConstraint } from '../jobs/worker-level.ts';
import { couldRun, demandsByResource, attemptLimit, takesJobs } from '../matching/feasibility.ts';
import { poolsFor } from '../matching/pool-fit.ts';
import { isSuspect, meetsPrecautions } from '../matching/precaution.ts';
import { hasTimeFor, servesProject } from '../matching/worker.ts';
import { multiplyResources } from '../pools/decide.ts';
import type { MachineInput, PoolInput, RunnerRoom, WaitingClass } from '../pools/decision.ts';
import type { PoolMachine } from '../pools/machine.ts';
import { classKey } from '../queue/job-classes.ts';
import { orderKey } from '../queue/order-key.ts';
import { addUse, useOfOne, withOneLess, withOneMore } from '../queue/use.ts';
import { matches, RUNNER_LABEL } from '../resources/constraint.ts';
import { subtract } from '../resources/resources.ts';
import {
  type Allocation,
  type ClusterState,
  liveJobsOn,
  mayGrow,
  type RunnerRecord,
  queueSettingsOf,
} from '../state/index.ts';
import { lendersAmong, clusterHasLending } from '../state/placement/index.ts';
import { LimitsInRound } from './limits-in-round.ts';
import { lendProcessors } from './loans.ts';
import { PoolHistory } from './pool-history.ts';

/**
 * The number of jobs of a class whose timeouts are read. Later jobs are assumed to have the timeout of the last one
 * read.
 */
const TIMED_JOBS = 256;
/** A machine must outlast a job by this much when it joins, because the job is not placed in the same instant. */
const PLACING_MS = 1000;

interface Borrower {
  readonly job: QueuedJob;
  readonly runner: NodeId;
}

type Room = RunnerRoom & { readonly jobs: number };

/** Queued jobs of one lane, class, timeout and depth. The depth matters because it decides what a job may borrow. */
interface QueuedGroup {
  /**
   * The job that represents the group. It may be of another depth, if no job of this depth was among those that were
   * read.
   */
  readonly first: QueuedJob;
  readonly depth: number;
  size: number;
}

/**
 * Builds the input of `decideScaling`. The cost depends on the machines and on the classes of queued jobs, not on the
 * number of jobs.
 * @param history a manager passes the same object in each round, and this call updates it. Without it, nothing is known
 *   about the durations of jobs or about machines that have ended.
 */
export function buildPoolInput(state: ClusterState, now: Timestamp, history = new PoolHistory()): PoolInput {
  history.observe(state, now);
  const pools = [...state.pools.values()];
  if (pools.length === 0) return { now, pools, machines: [], runners: [], waiting: [] };
  // The leader is about to assign these jobs, so they count as running.
  const borrowers = findBorrowers(state);
  const byRunner = Map.groupBy(borrowers, ({ runner }) => runner);
  const roomAt = (allocation: Allocation): Room => roomAfterLoans(allocation, byRunner.get(allocation.record.id) ?? []);
  const limits = new LimitsInRound(state);
  for (const { job } of borrowers) limits.count(job.plan, job.plan.demand, withOneMore);
  const machines = [...state.machines.values()].map((machine) => toMachineInput(state, machine, roomAt, now));
  const inPools = new Set(machines.map(({ runner }) => runner?.id));
  const runners = state.allocationList.filter(({ record }) => takesJobs(record) && !inPools.has(record.id)).map(roomAt);
  const usable = [...runners, ...machines.flatMap(({ runner }) => (runner?.condition === 'usable' ? [runner] : []))];
  const waiting = new Map<string, WaitingClass>();
  const sampled = timeoutsMatter(state) ? TIMED_JOBS : 1;
  const borrowingJobs = borrowers.map(({ job }) => job);
  for (const group of queuedGroups(state, sampled, borrowingJobs)) {
    const { plan, queuedAt } = group.first;
    const { suitable, mismatches } = choosePools(state, history, plan);
    const runsOn = (id: string): boolean => {
      const at = state.allocations.get(id as NodeId);
      return (
        at !== undefined && couldRun(at.record, plan) && hasTimeFor(at.record, plan, now) && meetsPrecautions(at, plan)
      );
    };
    // Jobs that can run nowhere at present must not use up the limits of the others.
    const canRun =
      pools.some((pool) => suitable.includes(pool.name) && pool.manager !== null && mayGrow(pool, now)) ||
      usable.some(({ id }) => runsOn(id));
    const isPaused = queueSettingsOf(state, plan.queue).state === 'paused';
    const jobs = isPaused ? 0 : admit(state, canRun ? limits : new LimitsInRound(state), group);
    const pace = history.paceOf(plan);
    const key = waitingClassKey(state, plan);
    const same = waiting.get(key);
    waiting.set(key, {
      key,
      demand: plan.demand,
      jobs: jobs + (same?.jobs ?? 0),
      since: same?.since ?? queuedAt,
      pools: suitable,
      mismatches,
      runsOn,
      ...(isSuspect(plan) && { isApart: true }),
      ...(pace && { pace }),
    });
  }
  return { now, pools, machines, runners, waiting: [...waiting.values()], edits: history.edits };
}

/**
 * Returns the key of a queued job in `ScalingDecision.waiting`. The key may be missing there for a job far back in its
 * class.
 */
export function waitingClassKey(state: ClusterState, plan: JobPlan): string {
  return `${plan.queue}\n${plan.project}\n${timeoutsMatter(state) ? plan.timeoutMs : ''}\n${classKey(plan)}`;
}

function timeoutsMatter({ pools, runnerIndex }: ClusterState): boolean {
  return runnerIndex.hasEnds || pools.values().some(({ settings }) => settings.lifetimeMs !== undefined);
}

function findBorrowers(state: ClusterState): Borrower[] {
  return lendProcessors(state, { runners: state.allocationList, assigned: [], reserved: [] }).flatMap((loan) => {
    const job = state.jobs.get(loan.job);
    return job?.state === 'queued' ? [{ job, runner: loan.placement.runner }] : [];
  });
}

function roomAfterLoans({ record, free, jobs: own }: Allocation, borrowers: readonly Borrower[]): Room {
  const left = borrowers.reduce((rest, { job }) => subtract(rest, job.plan.demand), free);
  // Loans make the free processors negative, which does not keep out jobs that need none.
  const room = left.cpuMilli < 0 ? { ...left, cpuMilli: 0 } : left;
  const jobs = own.size + borrowers.length;
  return { id: record.id, free: room, attemptsLeft: attemptLimit(record) - jobs, jobs };
}

function toMachineInput(
  state: ClusterState,
  machine: PoolMachine,
  roomAt: (allocation: Allocation) => Room,
  now: Timestamp,
): MachineInput {
  const allocation = machine.worker === undefined ? undefined : state.allocations.get(machine.worker);
  if (allocation === undefined) return machine;
  const { record } = allocation;
  const idleSince = machine.lastEndedAt ?? machine.joinedAt ?? now;
  const isOwnDrain = record.state === 'draining' && record.worker?.drainedByPool === true;
  const isUsable = takesJobs(isOwnDrain ? { ...record, state: 'ready' } : record);
  const usability = isUsable ? 'usable' : 'unusable';
  const condition = record.worker?.jobsLeft === 0 ? 'usedUp' : usability;
  const runner = { ...roomAt(allocation), idleSince, condition } as const;
  if (machine.revision === state.pools.get(machine.pool)?.revision) return { ...machine, runner };
  const busySince = Math.min(...liveJobsOn(state, record.id).map(({ current }) => current.assignedAt));
  return { ...machine, runner: { ...runner, busySince } };
}

/** Counts as many of these equal jobs against `limits` as the limits allow, and returns their number. */
function admit(state: ClusterState, limits: LimitsInRound, { first, depth, size }: QueuedGroup): number {
  const { plan } = first;
  const { demand } = plan;
  const one = useOfOne(demand);
  const count = (jobs: number): void =>
    limits.count(plan, demand, (use) =>
      addUse(use, {
        running: jobs,
        taken: multiplyResources(demand, jobs),
        extraCpuMilli: one.extraCpuMilli * jobs,
        extraMemoryBytes: one.extraMemoryBytes * jobs,
      }),
    );
  const lenders = depth > 0 && clusterHasLending(state) ? lendersAmong(state, state.nested.lenders, depth) : [];
  // Lenders keep their memory, so only the rest of their demand is taken off the limits.
  const loans = lenders.map((lender) => ({ owner: lender.plan, lent: { ...lender.plan.demand, memoryBytes: 0 } }));
  for (const { owner, lent } of loans) limits.count(owner, lent, withOneLess);
  let admitted = 0;
  // A binary search finds the number without counting each job.
  for (let step = 2 ** Math.floor(Math.log2(size)); step >= 1; step /= 2) {
    if (admitted + step > size) continue;
    count(step - 1);
    const isAllowed = limits.inTheWay(plan, demand) === null;
    count(isAllowed ? 1 : 1 - step);
    if (isAllowed) admitted += step;
  }
  for (const { owner, lent } of loans) limits.count(owner, lent, withOneMore);
  return admitted;
}

function choosePools(
  state: ClusterState,
  history: PoolHistory,
  plan: JobPlan,
): { readonly suitable: string[]; readonly mismatches: WaitingClass['mismatches'] } {
  const suitable: string[] = [];
  const mismatches: WaitingClass['mismatches'][number][] = [];
  for (const { name } of poolsFor(state.pools.values(), plan)) {
    const offers = history.offersOf(name);
    const isTaken = offers.some((offer) => whyUnlike(offer, plan) === null);
    const why = isTaken || offers[0] === undefined ? null : whyUnlike(offers[0], plan);
    if (why === null) suitable.push(name);
    else mismatches.push({ pool: name, message: `its machines differ from its settings: ${why}` });
  }
  return { suitable, mismatches };
}

/**
 * Returns why a new machine like the given runner would not take the job, or null if it would. Other projects can read
 * the text, so it describes only the machine.
 */
function whyUnlike({ total, labels, worker, registeredAt }: RunnerRecord, plan: JobPlan): string | null {
  if (!servesProject({ worker }, plan.project)) return 'their token is not for all projects of the pool';
  const unmet = plan.constraints.find((one) => one.label !== RUNNER_LABEL && !matches(one, labels));
  if (unmet !== undefined) {
    if (isLevelConstraint(unmet)) return 'their workers are too old for a job: upgrade the program that they start';
    const { label } = unmet;
    return Object.hasOwn(labels, label)
      ? `they have the label ${label}=${labels[label]}`
      : `they lack the label ${label}`;
  }
  for (const { field, wanted, of, perUnit } of demandsByResource(plan)) {
    if (wanted > of(total)) return `they offer only ${of(total) / perUnit} of ${field}`;
  }
  const lifeMs = (worker?.endsAt ?? Infinity) - registeredAt;
  if (plan.timeoutMs === null || plan.timeoutMs + PLACING_MS <= lifeMs) return null;
  return `they end ${Math.floor(lifeMs / 1000)}s after they join, which is before the timeout of a job`;
}

/**
 * Returns the groups of queued jobs, in the order in which they get what their limits allow.
 * @param sampled how many jobs of a class are read for their timeouts. The later ones count as the last of them.
 * @param without nested jobs to leave out
 */
function queuedGroups(state: ClusterState, sampled: number, without: readonly QueuedJob[]): QueuedGroup[] {
  const leftOut = Map.groupBy(without, (job) => `${depthOf(job)} ${demandKey(job)}`);
  const groups: QueuedGroup[] = [];
  const nested = new Map<string, number>();
  for (const run of state.nested.pending.values()) {
    const first = run.values().next().value;
    if (first?.state !== 'queued') continue;
    const depth = depthOf(first);
    const key = demandKey(first);
    nested.set(key, (nested.get(key) ?? 0) + run.size);
    const gone = leftOut.get(`${depth} ${key}`) ?? [];
    const rest = run.values().filter((job): job is QueuedJob => job.state === 'queued' && !gone.includes(job));
    groups.push(...groupByTimeout([...rest.take(sampled)], depth, run.size - gone.length));
  }
  for (const { lanes } of state.queue.queues.values()) {
    for (const { jobs } of lanes.values().flatMap((lane) => lane.classes.values())) {
      const head = jobs.head(sampled);
      const size = jobs.size - (head[0] === undefined ? 0 : (nested.get(demandKey(head[0])) ?? 0));
      const own = head.filter((job) => depthOf(job) === 0);
      if (size > 0) groups.push(...groupByTimeout(own.length > 0 ? own : head.slice(-1), 0, size));
    }
  }
  return groups.toSorted((a, b) => orderKey(a.first) - orderKey(b.first) || b.depth - a.depth);
}

function demandKey({ plan }: QueuedJob): string {
  return `${plan.queue}\n${plan.project}\n${classKey(plan)}`;
}

function groupByTimeout(head: readonly QueuedJob[], depth: number, size: number): QueuedGroup[] {
  const groups = new Map<number | null, QueuedGroup>();
  for (const [at, job] of head.entries()) {
    const group = groups.get(job.plan.timeoutMs) ?? { first: job, depth, size: 0 };
    group.size += at === head.length - 1 ? size - at : 1;
    groups.set(job.plan.timeoutMs, group);
  }
  return [...groups.values()];
}
