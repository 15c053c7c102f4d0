import TinyQueue from 'tinyqueue';
import type { JobId, NodeId } from '../base/ids.ts';
import type { LiveJob, QueuedJob, WaitingJob } from '../jobs/job.ts';
import { attemptOf } from '../jobs/lifecycle.ts';
import { depthOf } from '../jobs/nesting.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { takesJobs } from '../matching/feasibility.ts';
import { countNeighbour, isSuspect, meetsPrecautions, type Neighbours } from '../matching/precaution.ts';
import { hasTimeFor } from '../matching/worker.ts';
import { orderKey } from '../queue/order-key.ts';
import { pathOfShare } from '../queue/share-account.ts';
import { dominantShare, NO_USE, type ResourceUse, withOneMore } from '../queue/use.ts';
import { subtract } from '../resources/resources.ts';
import {
  type Allocation,
  type ClusterState,
  type Command,
  isLive,
  projectSettingsOf,
  queueSettingsOf,
  someRunnerCouldRun,
} from '../state/index.ts';
import {
  acceptsLoan,
  ancestorsOf,
  asHost,
  type UseCounter,
  findLimit,
  fitsWithLoan,
  hostsOf,
  lendersAmong,
  clusterHasLending,
  permitsWithLoans,
  type RunnerVacancy,
  withoutLent,
} from '../state/placement/index.ts';
import { DevicesInRound } from './devices-in-round.ts';
import { COMPARE_ALL_UP_TO } from './rank.ts';

type Assign = Extract<Command, { kind: 'assign' }>;
export type LendPermit = Extract<Command, { kind: 'lendPermit' }>;

/** The maximum number of loans in one call, and of comparisons with runners and lenders. */
const MOST_LOANS = 128;
const MAX_CHECKS = 200_000;
/** Examining one of many runners costs as much as this many comparisons. */
const RUNNER_CHECKS = 5;
/**
 * The weight of one step in a runner's rank. It exceeds any difference in free `cpuMilli`, so the rank decides first.
 */
const BETWEEN_RANKS = 2 ** 40;

export interface LoanOptions {
  /** The runners to consider: `allocationList`, or a few hosted ones. */
  readonly runners: readonly Allocation[];
  /** The ordinary assignments of the same round. */
  readonly assigned: readonly Assign[];
  /** The runners that are reserved for large jobs. */
  readonly reserved: readonly Allocation[];
}

/**
 * The next job of a list in `NestedJobs.pending`, with the share of its top-level project when it was last compared.
 */
interface Candidate {
  readonly job: QueuedJob;
  readonly rest: Iterator<QueuedJob | WaitingJob, undefined>;
  readonly share: number;
}

function hasBorrowers(state: ClusterState): boolean {
  return state.nested.lenders.size > 0 && state.nested.pending.size > 0 && clusterHasLending(state);
}

/**
 * Lets nested jobs for which a round found no room borrow processors, in the order of priority, share and age.
 * @returns the assignments of the jobs that can borrow enough
 */
export function lendProcessors(state: ClusterState, options: LoanOptions): Assign[] {
  if (!hasBorrowers(state)) return [];
  const loans = new Loans(state, options);
  const assigned = new Set(options.assigned.map(({ job }) => job));
  const candidates = new TinyQueue<Candidate>([], compareCandidates);
  function offerNext(rest: Candidate['rest']): void {
    let job = rest.next().value;
    while (job !== undefined && assigned.has(job.id)) job = rest.next().value;
    if (job?.state === 'queued') candidates.push({ job, rest, share: loans.shareOf(job.plan) });
  }
  for (const run of state.nested.pending.values()) offerNext(run.values());
  const commands: Assign[] = [];
  while (commands.length < MOST_LOANS && loans.checks < MAX_CHECKS) {
    const first = candidates.pop();
    if (first === undefined) break;
    const share = loans.shareOf(first.job.plan);
    if (share > first.share) {
      candidates.push({ ...first, share });
      continue;
    }
    const command = loans.borrow(first.job, depthOf(first.job));
    if (command === null) continue;
    commands.push(command);
    assigned.add(command.job);
    offerNext(first.rest);
  }
  return [...commands, ...loans.borrowAtHosts(assigned).take(MOST_LOANS - commands.length)];
}

/**
 * Admits nested jobs to groups whose permits are held by lenders. In one call, each group admits jobs of only one
 * depth.
 */
export function lendPermits(state: ClusterState): LendPermit[] {
  if (!hasBorrowers(state)) return [];
  const commands: LendPermit[] = [];
  const served = new Set<JobPlan['group']>();
  for (const run of state.nested.pending.values()) {
    const first = run.values().next().value;
    if (first?.state !== 'waiting' || served.has(first.plan.group)) continue;
    const permits = Math.min(permitsWithLoans(state, first), MOST_LOANS - commands.length);
    if (permits <= 0) continue;
    served.add(first.plan.group);
    for (const { id } of run.values().take(permits)) commands.push({ kind: 'lendPermit', job: id });
  }
  return commands;
}

function compareCandidates(a: Candidate, b: Candidate): number {
  return b.job.plan.priority - a.job.plan.priority || a.share - b.share || orderKey(a.job) - orderKey(b.job);
}

/** What can be borrowed during one call of the scheduler. The state is not changed. */
export class Loans {
  readonly #state: ClusterState;
  readonly #runners: readonly Allocation[];
  readonly #reserved: ReadonlySet<Allocation>;
  readonly #lenders: readonly LiveJob[];
  readonly #lendersAt: ReadonlyMap<NodeId, readonly LiveJob[]>;
  /** The runners on which a job may find more room than an ordinary round offers it. */
  readonly #promising: readonly Allocation[];
  readonly #rooms = new Map<Allocation, RunnerVacancy>();
  /**
   * The neighbours at each runner, including the jobs of this round, because `assign` does not check the precautions of
   * a borrower.
   */
  readonly #neighbours = new Map<Allocation, Neighbours>();
  readonly #devices: DevicesInRound;
  readonly #placed: JobPlan[] = [];
  /** The use of each top-level project that this round has changed. */
  readonly #uses = new Map<string, ResourceUse>();
  /** Where the next search among many runners begins. */
  #start = 0;
  /** The work done so far, in comparisons. */
  checks = 0;

  constructor(state: ClusterState, { runners, assigned, reserved }: LoanOptions) {
    this.#state = state;
    this.#runners = runners;
    this.#devices = new DevicesInRound(state);
    this.#reserved = new Set(reserved);
    this.#lenders = lendersAmong(state, state.nested.lenders, Infinity);
    this.#lendersAt = Map.groupBy(this.#lenders, ({ current }) => current.runner);
    this.#promising =
      runners.length <= COMPARE_ALL_UP_TO
        ? runners.filter((one) => this.#lendersAt.has(one.record.id) || this.#reserved.has(one))
        : [...new Set([...this.#listed(this.#lendersAt.keys()), ...reserved])];
    for (const { job, placement } of assigned) {
      const plan = state.jobs.get(job)?.plan;
      const allocation = state.allocations.get(placement.runner);
      if (plan !== undefined && allocation !== undefined) this.#count(plan, allocation);
    }
  }

  /**
   * Returns the share of the job's top-level project for its weight. What its jobs lend and what they borrow both
   * count.
   */
  shareOf(plan: JobPlan): number {
    const project = this.#teamOf(plan);
    const { weight } = projectSettingsOf(this.#state, project);
    return dominantShare(this.#useOf(project), this.#state.use.capacity) / weight;
  }

  /**
   * Places nested jobs on their hosts (see `hostsOf`). The jobs of each lender are tried separately, because otherwise
   * equal jobs have different hosts: one may fit where another does not.
   */
  *borrowAtHosts(assigned: Set<JobId>): Generator<Assign, undefined> {
    for (const host of this.#promising.filter(({ record }) => record.worker?.jobsLeft !== undefined)) {
      const lenders = this.#lendersAt.get(host.record.id) ?? [];
      for (const id of lenders.values().flatMap((lender) => this.#state.nested.below(lender.id))) {
        this.checks += 1;
        if (this.checks >= MAX_CHECKS) return undefined;
        const job = this.#state.jobs.get(id);
        if (job?.state !== 'queued' || assigned.has(id)) continue;
        const command = this.borrow(job, depthOf(job), [host]);
        // The host also runs jobs that are not lenders. The end of one starts another round, so stop trying this host.
        if (command === null && this.#roomAt(host).attempts > lenders.length) break;
        if (command === null) continue;
        assigned.add(id);
        yield command;
      }
    }
    return undefined;
  }

  /** Places a job on the resources that lenders with a smaller depth lend. Returns null if those are not enough. */
  borrow(job: QueuedJob, depth: number, only?: readonly Allocation[]): Assign | null {
    const { plan } = job;
    if (queueSettingsOf(this.#state, plan.queue).state !== 'open') return null;
    const withPlaced: UseCounter = (use, covers) => {
      this.checks += this.#placed.length + this.#lenders.length;
      return this.#placed.filter(covers).reduce((sum, { demand }) => withOneMore(sum, demand), use);
    };
    const isAtLimit = findLimit(this.#state, plan, withPlaced) !== null;
    const lent = withoutLent(() => this.#lenders.filter((lender) => depthOf(lender) < depth));
    const counted: UseCounter = (use, covers) => lent(withPlaced(use, covers), covers);
    if (isAtLimit && findLimit(this.#state, plan, counted) !== null) return null;
    const allocation = this.#choose(only ?? (isAtLimit ? this.#runners : this.#promising), job, depth);
    if (allocation === null) return null;
    this.#count(plan, allocation);
    const placement = { runner: allocation.record.id, incarnation: allocation.record.incarnation };
    return { kind: 'assign', job: job.id, attempt: attemptOf(job), placement, borrowsAt: depth };
  }

  /**
   * Chooses the runner for a borrower, or returns null. It prefers ready runners, then free processors, then the runner
   * of an ancestor, then the least oversubscribed. If many ready runners can take the job, only a sample is compared.
   */
  #choose(runners: readonly Allocation[], job: QueuedJob, depth: number): Allocation | null {
    const { plan } = job;
    const ancestors = ancestorsOf(this.#state, job);
    const hosts = hostsOf(this.#state, plan);
    let best: { readonly allocation: Allocation; readonly cost: number } | null = null;
    let ready = 0;
    for (const allocation of runners.length <= COMPARE_ALL_UP_TO ? runners : this.#inTurn(runners, ancestors)) {
      this.checks += 1;
      const { record } = allocation;
      if (!hasTimeFor(record, plan, this.#state.cluster?.clock ?? 0)) continue;
      const lenders = this.#lendersAt.get(record.id)?.filter((lender) => depthOf(lender) < depth) ?? [];
      const room = this.#roomAt(allocation);
      const offered = hosts.includes(allocation) ? asHost(allocation, room.attempts) : allocation;
      if (!fitsWithLoan(offered, room, lenders, plan) || !acceptsLoan(allocation, lenders, plan)) continue;
      if (!this.#devices.areFree(allocation, plan)) continue;
      // A reserved runner is skipped while it drains for the large job. Lenders there are an exception, because they
      // end only after their nested jobs have run.
      if (this.#reserved.has(allocation) && lenders.length === 0 && room.free.cpuMilli < record.total.cpuMilli)
        continue;
      const isOwn = lenders.some(({ id }) => ancestors.has(id));
      const neighbours = this.#neighbours.get(allocation) ?? allocation.neighbours;
      // An ancestor may be waiting for this job, so its precaution does not keep the job out.
      if ((!isOwn || isSuspect(plan)) && !meetsPrecautions({ record, neighbours }, plan)) continue;
      const isDraining = record.state === 'draining';
      if (isDraining && !isOwn && this.#hasOtherRunner(plan)) continue;
      const rank = (isDraining ? 4 : 0) + (room.free.cpuMilli >= plan.demand.cpuMilli ? 0 : 2) + (isOwn ? 0 : 1);
      const cost = rank * BETWEEN_RANKS - room.free.cpuMilli;
      if (best === null || cost < best.cost) best = { allocation, cost };
      if (isDraining) continue;
      ready += 1;
      if (ready >= COMPARE_ALL_UP_TO) break;
    }
    return best?.allocation ?? null;
  }

  /** Yields the runners of the ancestors, then all of them from where the last search ended. */
  *#inTurn(runners: readonly Allocation[], ancestors: ReadonlySet<JobId>): Generator<Allocation, undefined> {
    const live = [...ancestors].flatMap((id) => this.#state.jobs.get(id) ?? []).filter(isLive);
    yield* this.#listed(live.map(({ current }) => current.runner));
    for (let left = runners.length; left > 0; left -= 1) {
      this.checks += RUNNER_CHECKS - 1;
      this.#start = (this.#start + 1) % runners.length;
      yield runners[this.#start] as Allocation;
    }
    return undefined;
  }

  #listed(ids: Iterable<NodeId>): Allocation[] {
    const { allocations, runnerIndex } = this.#state;
    return [...ids].flatMap((id) => allocations.get(id) ?? []).filter((one) => runnerIndex.has(one));
  }

  #hasOtherRunner(plan: JobPlan): boolean {
    return someRunnerCouldRun(this.#state, plan, (record) => record.hosted === undefined && takesJobs(record));
  }

  #count(plan: JobPlan, allocation: Allocation): void {
    const { free, attempts } = this.#roomAt(allocation);
    this.#rooms.set(allocation, { free: subtract(free, plan.demand), attempts: attempts + 1 });
    const known = this.#neighbours.get(allocation) ?? allocation.neighbours;
    if (known !== undefined) {
      const neighbours = { ...known, projects: new Map(known.projects) };
      countNeighbour(neighbours, plan, 1);
      this.#neighbours.set(allocation, neighbours);
    }
    this.#devices.allocate(allocation, plan);
    this.#placed.push(plan);
    const project = this.#teamOf(plan);
    this.#uses.set(project, withOneMore(this.#useOf(project), plan.demand));
  }

  #roomAt(allocation: Allocation): RunnerVacancy {
    return this.#rooms.get(allocation) ?? { free: allocation.free, attempts: allocation.jobs.size };
  }

  #teamOf({ queue, project }: JobPlan): string {
    return pathOfShare(this.#state, queue, project)[1] ?? project;
  }

  #useOf(project: string): ResourceUse {
    return this.#uses.get(project) ?? this.#state.projectUse.accounts.get(project)?.use ?? NO_USE;
  }
}
