import type { JobId } from '../base/ids.ts';
import type { Placement, QueuedJob } from '../jobs/job.ts';
import { attemptOf } from '../jobs/lifecycle.ts';
import type { JobPlan } from '../jobs/plan.ts';
import type { Command } from '../state/proposal.ts';
import { nothingWaitsAhead } from '../state/placement/placement.ts';
import { type Allocation, type ClusterState, settingsOf } from '../state/tables/state.ts';
import { roomFor } from '../state/placement/claims.ts';
import { accepts, hasRoom } from '../matching/feasibility.ts';
import type { JobClass } from '../queue/lane.ts';
import { type LendPermit, lendPermits, lendProcessors } from './loans.ts';
import type { LoadOf } from './measured-load.ts';
import { MOST_UNPLACED, preempt } from './preemption.ts';
import { COMPARE_ALL_UP_TO, pickBest, PROBES, type Random } from './rank.ts';
import { demandsKeeping, reserve } from './reservation.ts';
import { costOf, type Search, offerOf, Offers } from './offers.ts';
import { type QueueState, type Turn, FairShareOrder } from './fair-share-order.ts';

/** The maximum number of comparisons of a job class with a runner in one call, about ten milliseconds … */
const MAX_CHECKS = 2_000_000;
/** … and a smaller one for calls for the runner of a member. The leader considers what they leave out … */
const MAX_CHECKS_ALONE = 50_000;
/** … Looking at a class costs as much as this many comparisons. */
const CLASS_CHECKS = 100;
/** When not all classes could be considered in order, this many random ones are tried as well. */
const SAMPLED_CLASSES = 8;

type Assign = Extract<Command, { kind: 'assign' }>;
type Preempt = Extract<Command, { kind: 'preempt' }>;
type Decision = Assign | Preempt | LendPermit;

const NO_LOAD: LoadOf = () => 0;

/** The id of a job that is being submitted. */
const NEW_JOB = '' as JobId;

/** What the scheduler reads: queued jobs, the current usage, and the runners. */
export type Schedulable = QueueState & Pick<ClusterState, 'allocationList'>;

export interface ScheduleOptions {
  /** The maximum number of assignments. */
  readonly limit: number;
  readonly random: Random;
  /** By how much machines are busier than the state says; left out: not at all. */
  readonly load?: LoadOf;
  /** Jobs that end in the same log entry. Their resources no longer count for their queues and projects. */
  readonly ending?: readonly JobPlan[];
  /** Considers only this runner, in the state that it will have. */
  readonly only?: Allocation;
}

/**
 * The fast path of the node that accepts a submission: chooses a runner for a new job, as far as this node's state is
 * current.
 * @param load by how much machines are busier than the state says
 * @returns null when queued jobs come first or no runner has room: the job is then queued
 */
export function placeOne(state: ClusterState, plan: JobPlan, random: Random, load: LoadOf = NO_LOAD): Placement | null {
  if (!nothingWaitsAhead(state, plan)) return null;
  const job: NewJob = { plan, id: NEW_JOB, sequence: Infinity };
  const offers = findCandidates(state.allocationList, job, random).map((allocation) =>
    offerOf(allocation, roomFor(job, allocation), load),
  );
  const { strategy } = settingsOf(state, plan.queue);
  return pickBest(offers, (offer) => costOf(offer, plan.demand, strategy), random)?.placement ?? null;
}

/**
 * The leader's assignments of queued jobs, in fair-share order, within the free resources of this state. Smaller jobs
 * may pass a job that fits nowhere. Once it has waited for long, they may not use the runners that are reserved for it.
 */
export function schedule(state: Schedulable, options: ScheduleOptions): Assign[] {
  return state.queue.size === 0 ? [] : playRound(state, options).commands;
}

/**
 * Like `schedule`, and also chooses attempts of lower priority to preempt for jobs that do not fit: only in queues that
 * allow it, and only if no resources are about to be freed anyway.
 */
export function scheduleWithPreemption(state: ClusterState, options: ScheduleOptions): Decision[] {
  return scheduleRound(state, options).commands;
}

/**
 * Nested jobs that find no room borrow it, before any job is preempted for them.
 * @returns `rest`: `now` if another round would find more as soon as these commands are applied, without any other
 *   event; `soon` if it might, because not all jobs were considered
 */
export function scheduleRound(
  state: ClusterState,
  options: ScheduleOptions,
): { readonly commands: Decision[]; readonly rest: 'now' | 'soon' | 'later' } {
  const permits = lendPermits(state);
  if (state.queue.size === 0) return { commands: permits, rest: permits.length > 0 ? 'now' : 'later' };
  const round = playRound(state, options);
  const { offers, order, unplaced } = round;
  const loans = lendProcessors(state, {
    runners: state.allocationList,
    assigned: round.commands,
    reserved: offers.kept,
  });
  if (loans.length + permits.length > 0) return { commands: [...round.commands, ...loans, ...permits], rest: 'now' };
  const commands = [...round.commands, ...preempt(state, { offers, order, unplaced, random: options.random })];
  if (commands.length >= options.limit || offers.keepsTooMany) return { commands, rest: 'now' };
  return { commands, rest: order.isCutShort ? 'soon' : 'later' };
}

function playRound(state: Schedulable, options: ScheduleOptions): Round {
  const order = new FairShareOrder(state, options.ending ?? []);
  const { only, random, load: loadOf = NO_LOAD } = options;
  const offers = new Offers(only === undefined ? state.allocationList : [only], { random, loadOf });
  const round: Round = {
    order,
    offers,
    searches: new Map(),
    seen: new Set(),
    priority: Infinity,
    commands: [],
    unplaced: [],
    fitNowhere: new Set(),
  };
  const isCompletedByLeader = options.only !== undefined && options.only.record.hosted === undefined;
  const maxChecks = isCompletedByLeader ? MAX_CHECKS_ALONE : MAX_CHECKS;
  while (round.commands.length < options.limit && !isFutile(state, round)) {
    if (offers.checks + order.passed * CLASS_CHECKS > maxChecks) {
      order.isCutShort = true;
      break;
    }
    const turn = order.next();
    if (turn === null) break;
    reserveFor(state, round, options, turn);
    round.seen.add(turn.jobClass);
    const placement =
      offers.takeOwn(turn.job) ??
      offers.take(searchFor(turn.jobClass, round), turn.strategy) ??
      offers.takeClaimed(turn.job);
    if (placement === null) {
      if (round.unplaced.length < MOST_UNPLACED) round.unplaced.push(turn);
      round.fitNowhere.add(turn.jobClass.key);
      order.pass();
    } else {
      round.commands.push(assignment(turn.job, placement));
      offers.dropClaim(turn.job);
      order.serve();
    }
  }
  if (order.isCutShort) placeSamples(state, round, options);
  placeClaimants(round, options.limit);
  return round;
}

/** The state of one call of the scheduler. */
interface Round {
  readonly order: FairShareOrder;
  readonly offers: Offers;
  /** By the key of the class, which lanes share: if its jobs fit nowhere for one lane, they fit nowhere for another. */
  readonly searches: Map<string, Search>;
  /** Classes that were considered. */
  readonly seen: Set<JobClass>;
  /** The current priority. It never rises within a round. */
  priority: number;
  readonly commands: Assign[];
  /** The first jobs that did not fit. */
  readonly unplaced: Turn[];
  /** The keys of classes that did not fit. */
  readonly fitNowhere: Set<string>;
}

/**
 * Whether no queued job fits anywhere, so that the other queues and projects need not be considered: what is free only
 * shrinks during a round, except for claims. Preemption still gets as many jobs as it considers.
 */
function isFutile({ queue }: Schedulable, { offers, fitNowhere, unplaced }: Round): boolean {
  return fitNowhere.size === queue.classCount && unplaced.length >= MOST_UNPLACED && !offers.hasClaims;
}

/**
 * Places jobs on resources that were freed for them by preemption, even if earlier jobs of the same class did not fit
 * anywhere.
 */
function placeClaimants({ offers, order, commands }: Round, limit: number): void {
  if (offers.claimants.length === 0) return;
  const placed = new Set(commands.map(({ job }) => job));
  for (const job of offers.claimants) {
    if (placed.has(job.id)) continue;
    const mayStart = commands.length < limit && order.strategyFor(job.plan, job.plan) !== null;
    const placement = mayStart ? offers.takeOwn(job) : null;
    if (placement !== null) commands.push(assignment(job, placement));
    order.serveOutOfTurn(job.plan, job.plan);
  }
}

/** Reserves runners before the first job of each priority: jobs of higher priorities have been considered by then. */
function reserveFor(state: Schedulable, round: Round, { only, limit }: ScheduleOptions, { job }: Turn): void {
  // Hosted runners are not in the list of runners that reservations compare, so each would be reserved at once.
  if (only?.record.hosted !== undefined) return;
  const { priority } = job.plan;
  if (priority === round.priority) return;
  round.priority = priority;
  // Jobs of the same class do not pass each other.
  const near = state.queue.classCount > 1 ? round.order.near() : null;
  if (near === null) return;
  if (only === undefined) {
    for (const { allocation, demand } of reserve(state, near, priority, limit)) {
      round.offers.keep(allocation, demand);
    }
  } else for (const demand of demandsKeeping(only, state, near, priority)) round.offers.keep(only, demand);
}

function searchFor(jobClass: JobClass, { offers, searches }: Round): Search {
  const known = searches.get(jobClass.key);
  if (known !== undefined) return known;
  const made = offers.search(jobClass);
  searches.set(jobClass.key, made);
  return made;
}

/** Tries random classes, so that none starves when more classes come before it than one call can consider. */
function placeSamples(state: Schedulable, round: Round, { limit, random }: ScheduleOptions): void {
  const { order, offers, seen, commands } = round;
  for (let i = 0; i < SAMPLED_CLASSES && commands.length < limit; i += 1) {
    const within = random();
    const lane = state.queue.sampleLane(random());
    const jobClass = lane?.classes.sample(within);
    const first = jobClass?.jobs.first();
    if (lane === undefined || jobClass === undefined || first === undefined || seen.has(jobClass)) continue;
    seen.add(jobClass);
    const strategy = order.strategyFor(lane, jobClass);
    const placement = strategy === null ? null : offers.take(searchFor(jobClass, round), strategy);
    if (placement === null) continue;
    commands.push(assignment(first, placement));
    order.serveOutOfTurn(lane, jobClass);
  }
}

function assignment(job: QueuedJob, placement: Placement): Assign {
  return { kind: 'assign', job: job.id, attempt: attemptOf(job), placement };
}

/** All runners with room if there are few runners; two random ones if there are many. */
function findCandidates(runners: readonly Allocation[], job: NewJob, random: Random): readonly Allocation[] {
  if (runners.length > COMPARE_ALL_UP_TO) {
    const found = probe(runners, job, random);
    if (found.size > 0) return [...found];
  }
  return runners.filter((allocation) => canTake(allocation, job));
}

function probe(runners: readonly Allocation[], job: NewJob, random: Random): Set<Allocation> {
  const found = new Set<Allocation>();
  for (let probes = 0; probes < PROBES && found.size < 2; probes += 1) {
    const allocation = runners[Math.floor(random() * runners.length)];
    if (allocation !== undefined && canTake(allocation, job)) found.add(allocation);
  }
  return found;
}

type NewJob = Pick<QueuedJob, 'id' | 'plan' | 'sequence'>;

function canTake(allocation: Allocation, job: NewJob): boolean {
  const { record, jobs } = allocation;
  const { plan } = job;
  return accepts(record, plan) && hasRoom({ free: roomFor(job, allocation), attempts: jobs.size }, plan);
}
