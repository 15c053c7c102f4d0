import type { JobId } from '../base/ids.ts';
import type { Placement, QueuedJob } from '../jobs/job.ts';
import { attemptOf } from '../jobs/lifecycle.ts';
import type { JobPlan } from '../jobs/plan.ts';
import type { JobSpec } from '../jobs/spec.ts';
import type { Command } from '../state/proposal.ts';
import { nothingWaitsAhead } from '../state/placement/placement.ts';
import { type Allocation, type ClusterState, settingsOf } from '../state/tables/state.ts';
import { roomFor } from '../state/placement/claims.ts';
import { hasRoom } from '../matching/feasibility.ts';
import { classKey, type JobClass, orderKey } from '../queue/lane.ts';
import { type LendPermit, lendPermits, lendProcessors } from './loans.ts';
import type { LoadOf } from './measured-load.ts';
import { admits, type Need, needOf } from './need.ts';
import { MOST_UNPLACED, preempt } from './preemption.ts';
import { COMPARE_ALL_UP_TO, pickBest, probe, type Random } from './rank.ts';
import { demandsKeeping, reserve } from './reservation.ts';
import { mayHaveRoom } from './room-views.ts';
import { costOf, type Search, offerOf, Offers, placementAt, type Runners, withWarm } from './offers.ts';
import { type QueueState, type Turn, FairShareOrder } from './fair-share-order.ts';

/** The maximum number of comparisons of a job class with a runner in one call, about ten milliseconds … */
const MAX_CHECKS = 2_000_000;
/** … and a smaller one for calls for the runner of a member. The leader considers what they leave out … */
const MAX_CHECKS_ALONE = 50_000;
/** … Looking at a class costs as much as this many comparisons. */
const CLASS_CHECKS = 100;
/** … and looking at one of many runners, which is seldom in the processor's cache, as much as this many. */
const LOOK_CHECKS = 20;
/** How many jobs after one whose timeout is too long for the free workers are tried in its place. */
const SHORTER_JOBS = 256;
/** When not all classes could be considered in order, this many random ones are tried as well. */
const SAMPLED_CLASSES = 8;

type Assign = Extract<Command, { kind: 'assign' }>;
type Preempt = Extract<Command, { kind: 'preempt' }>;
type Decision = Assign | Preempt | LendPermit;

const NO_LOAD: LoadOf = () => 0;

/** The id of a job that is being submitted. */
const NEW_JOB = '' as JobId;

/** What the scheduler reads: queued jobs, the current usage, and the runners. */
export type Schedulable = QueueState & Runners & Pick<ClusterState, 'allocationList'>;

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
 * @param files of the job: runners that have them are preferred
 * @returns null when queued jobs come first or no runner has room: the job is then queued
 */
export function placeOne(
  state: ClusterState,
  plan: JobPlan,
  random: Random,
  load: LoadOf = NO_LOAD,
  files: Pick<JobSpec, 'image' | 'inputs'> = {},
): Placement | null {
  if (!nothingWaitsAhead(state, plan)) return null;
  const job = { plan, id: NEW_JOB, sequence: Infinity };
  const now = state.cluster?.clock ?? 0;
  const canTake = (one: Allocation): boolean =>
    hasRoom({ free: roomFor(job, one), attempts: one.jobs.size }, plan) && admits(one, plan, now);
  const warm = state.warmRunners.of(files);
  const offers = withWarm(state, findCandidates(state, plan, canTake, random), warm, canTake).map((allocation) =>
    offerOf(allocation, roomFor(job, allocation), load),
  );
  const best = pickBest(offers, costOf(plan.demand, settingsOf(state, plan.queue).strategy, warm), random);
  return best === null ? null : placementAt(best.allocation);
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
  const outlook = { offers, order, unplaced, assigned: round.commands, random: options.random };
  const commands = [...round.commands, ...preempt(state, outlook)];
  if (commands.length >= options.limit || offers.keepsTooMany) return { commands, rest: 'now' };
  return { commands, rest: order.isCutShort ? 'soon' : 'later' };
}

function playRound(state: Schedulable, options: ScheduleOptions): Round {
  const order = new FairShareOrder(state, options.ending ?? []);
  const { only, random, load: loadOf = NO_LOAD } = options;
  const offers = new Offers(state, { random, loadOf, only });
  const round: Round = {
    order,
    offers,
    searches: new Map(),
    seen: new Set(),
    priority: Infinity,
    commands: [],
    unplaced: [],
    misfits: [],
    fitNowhere: new Set(),
  };
  const isCompletedByLeader = options.only !== undefined && options.only.record.hosted === undefined;
  const maxChecks = isCompletedByLeader ? MAX_CHECKS_ALONE : MAX_CHECKS;
  const lookChecks = only === undefined && state.allocationList.length > COMPARE_ALL_UP_TO ? LOOK_CHECKS : 1;
  while (round.commands.length < options.limit && !isFutile(state, round)) {
    if (offers.looks * lookChecks + order.passed * CLASS_CHECKS > maxChecks) {
      order.isCutShort = true;
      break;
    }
    const turn = order.next();
    if (turn === null) break;
    reserveFor(state, round, options, turn);
    round.seen.add(turn.jobClass);
    const placement = offers.takeOwn(turn.job) ?? take(state, round, turn) ?? offers.takeClaimed(turn.job);
    if (placement === null) {
      if (round.unplaced.length < MOST_UNPLACED) round.unplaced.push(turn);
      order.pass();
      if (!offers.hasRoom(searchFor(needOf(state, turn.jobClass, {}), round))) round.fitNowhere.add(turn.jobClass.key);
      else if (state.runnerIndex.hasEnds) round.misfits.push(turn);
    } else {
      round.commands.push(assignment(turn.job, placement));
      offers.dropClaim(turn.job);
      order.serve();
    }
  }
  for (const turn of round.misfits.slice(0, MOST_UNPLACED)) placeShorter(state, round, turn, options.limit);
  if (order.isCutShort) placeSamples(state, round, options);
  placeClaimants(round, options.limit);
  return round;
}

/** The state of one call of the scheduler. */
interface Round {
  readonly order: FairShareOrder;
  readonly offers: Offers;
  /** By the key of the need, which lanes share: if its jobs fit nowhere for one lane, they fit nowhere for another. */
  readonly searches: Map<string, Search>;
  /** Classes that were considered. */
  readonly seen: Set<JobClass>;
  /** The current priority. It never rises within a round. */
  priority: number;
  readonly commands: Assign[];
  /** The first jobs that did not fit. */
  readonly unplaced: Turn[];
  /** Jobs that did not fit only because of what workers accept. */
  readonly misfits: Turn[];
  /** The keys of classes that fit nowhere, whatever their project and timeout are. */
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

function searchFor(need: Need, { searches }: Round): Search {
  const known = searches.get(need.key);
  if (known !== undefined) return known;
  const made = { need, candidates: null };
  searches.set(need.key, made);
  return made;
}

function take(
  state: Schedulable,
  round: Round,
  { job, jobClass, strategy }: Pick<Turn, 'job' | 'jobClass' | 'strategy'>,
): Placement | null {
  if (round.fitNowhere.has(jobClass.key)) return null;
  return round.offers.take(searchFor(needOf(state, jobClass, job.plan), round), job, strategy);
}

/** Lets later jobs of a class use workers that end before the timeout of the job that was passed. */
function placeShorter(state: Schedulable, round: Round, { job: passed, jobClass }: Turn, limit: number): void {
  const { order, offers, commands } = round;
  const { project } = passed.plan;
  if (!offers.hasRoom(searchFor(needOf(state, jobClass, { project }), round))) return;
  let tooLongMs = passed.plan.timeoutMs ?? 0;
  for (const job of jobClass.jobs.valuesFrom(orderKey(passed)).take(SHORTER_JOBS)) {
    if (commands.length >= limit || tooLongMs === 0 || job.plan.priority < passed.plan.priority) return;
    if ((job.plan.timeoutMs ?? 0) >= tooLongMs || job.claim !== undefined) continue;
    const strategy = order.strategyFor(job.plan, job.plan);
    if (strategy === null) return;
    const placement = take(state, round, { job, jobClass, strategy });
    if (placement === null) tooLongMs = job.plan.timeoutMs ?? 0;
    else {
      commands.push(assignment(job, placement));
      order.serveOutOfTurn(job.plan, job.plan);
    }
  }
}

/** Tries random classes, so that none starves when more classes come before it than one call can consider. */
function placeSamples(state: Schedulable, round: Round, { limit, random }: ScheduleOptions): void {
  const { order, seen, commands } = round;
  for (let i = 0; i < SAMPLED_CLASSES && commands.length < limit; i += 1) {
    const within = random();
    const lane = state.queue.sampleLane(random());
    const jobClass = lane?.classes.sample(within);
    const first = jobClass?.jobs.first();
    if (lane === undefined || jobClass === undefined || first === undefined || seen.has(jobClass)) continue;
    seen.add(jobClass);
    const strategy = order.strategyFor(lane, jobClass);
    const placement = strategy === null ? null : take(state, round, { job: first, jobClass, strategy });
    if (placement === null) continue;
    commands.push(assignment(first, placement));
    order.serveOutOfTurn(lane, jobClass);
  }
}

function assignment(job: QueuedJob, placement: Placement): Assign {
  return { kind: 'assign', job: job.id, attempt: attemptOf(job), placement };
}

/** All runners with room if there are few runners; two random ones if there are many. */
function findCandidates(
  state: ClusterState,
  plan: JobPlan,
  canTake: (allocation: Allocation) => boolean,
  random: Random,
): readonly Allocation[] {
  const draw = (runners: readonly Allocation[]): readonly Allocation[] =>
    runners.length > COMPARE_ALL_UP_TO ? probe(runners, canTake, random) : runners.filter(canTake);
  const found = draw(state.allocationList);
  if (found.length > 0 || state.allocationList.length <= COMPARE_ALL_UP_TO) return found;
  const need = needOf(state, { ...plan, key: classKey(plan) }, plan);
  const likely = mayHaveRoom(state.runnerIndex, need, { looks: 0 });
  const drawn = draw(likely);
  return drawn.length > 0 ? drawn : likely.filter(canTake);
}
