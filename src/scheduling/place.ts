import type { JobId } from '../base/ids.ts';
import type { Placement, QueuedJob } from '../jobs/job.ts';
import { attemptOf } from '../jobs/lifecycle.ts';
import type { JobPlan } from '../jobs/plan.ts';
import type { JobSpec } from '../jobs/spec.ts';
import { type Allocation, type ClusterState, type Command, queueSettingsOf } from '../state/index.ts';
import { hasFreeDevices, nothingWaitsAhead, roomFor } from '../state/placement/index.ts';
import { hasRoom } from '../matching/feasibility.ts';
import { classKey, type JobClass } from '../queue/job-classes.ts';
import { type LendPermit, lendPermits, lendProcessors } from './loans.ts';
import type { LoadOf } from './measured-load.ts';
import { admits, type PlacementNeed, needOf } from './need.ts';
import { MOST_UNPLACED, preempt } from './preemption.ts';
import { COMPARE_ALL_UP_TO, pickBest, probe, type Random } from './rank.ts';
import { reservedDemandsOf, chooseReservations } from './reservation.ts';
import { mayHaveRoom } from './room-views.ts';
import { costOf, type Search, offerOf, Offers, placementAt, type Runners, withWarm } from './offers.ts';
import { type QueueState, type JobTurn, FairShareOrder } from './fair-share-order.ts';

/** The maximum number of comparisons of a job class with a runner in one call, about ten milliseconds. */
const MAX_CHECKS = 2_000_000;
/**
 * The maximum number of comparisons in a call that considers only one member's runner or one worker. The leader's own
 * round considers the jobs that such a call leaves out.
 */
const MAX_CHECKS_ALONE = 50_000;
/** Looking at a class costs as much as this many comparisons. */
const CLASS_CHECKS = 100;
/** The cost of looking at one of many runners, which is seldom in the processor's cache. */
const LOOK_CHECKS = 20;
/** The number of other jobs that are tried in place of one whose timeout is too long for the free workers. */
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
  /** By how much machines are busier than the state says. By default, they are not. */
  readonly load?: LoadOf;
  /** Jobs that end in the same log entry. Their resources no longer count for their queues and projects. */
  readonly ending?: readonly JobPlan[];
  /** Considers only this runner, in the state that it will have. */
  readonly only?: Allocation;
}

/** The state of one call of the scheduler. */
interface Round {
  readonly state: Schedulable;
  readonly options: ScheduleOptions;
  readonly order: FairShareOrder;
  readonly offers: Offers;
  /**
   * The searches by the key of their need. Lanes share them: if a need fits nowhere for one lane, it fits nowhere for
   * another.
   */
  readonly searches: Map<string, Search>;
  /** Classes that were considered. */
  readonly seen: Set<JobClass>;
  /** The current priority. It never rises within a round. */
  priority: number;
  readonly commands: Assign[];
  /** The first jobs that did not fit. */
  readonly unplaced: JobTurn[];
  /** Jobs that did not fit only because of what workers accept. */
  readonly misfits: JobTurn[];
  /** The keys of classes that fit nowhere, whatever their project and timeout are. */
  readonly fitNowhere: Set<string>;
}

/**
 * Runs one round of the leader, which assigns the queued jobs that fit. Nested jobs that find no room borrow it, and
 * only then are attempts preempted for the rest.
 * @returns the commands, and in `rest` when to run the next round: `now` if it would find more as soon as these
 *   commands are applied, without any other event; `soon` if it might, because not all jobs were considered
 */
export function scheduleRound(
  state: ClusterState,
  options: ScheduleOptions,
): { readonly commands: Decision[]; readonly rest: 'now' | 'soon' | 'later' } {
  const permits = lendPermits(state);
  if (state.queue.size === 0) return { commands: permits, rest: permits.length > 0 ? 'now' : 'later' };
  const { commands: assigned, offers, order, unplaced } = placeQueued(state, options);

  const loans = lendProcessors(state, { runners: state.allocationList, assigned, reserved: offers.kept });
  if (loans.length + permits.length > 0) return { commands: [...assigned, ...loans, ...permits], rest: 'now' };

  const commands = [...assigned, ...preempt(state, { offers, order, unplaced, assigned, random: options.random })];
  if (commands.length >= options.limit || offers.keepsTooMany) return { commands, rest: 'now' };
  return { commands, rest: order.isCutShort ? 'soon' : 'later' };
}

/** Returns the assignments of a round, without loans and preemption. */
export function schedule(state: Schedulable, options: ScheduleOptions): Assign[] {
  return state.queue.size === 0 ? [] : placeQueued(state, options).commands;
}

/**
 * Gives each queued job the best runner with room, in fair-share order. Smaller jobs may overtake a job that fits
 * nowhere. Once that job has waited for long, runners are reserved for it, which the smaller jobs may not use.
 */
function placeQueued(state: Schedulable, options: ScheduleOptions): Round {
  const round = beginRound(state, options);
  const { offers } = round;
  for (let turn = nextTurn(round); turn !== null; turn = nextTurn(round)) {
    reserveRunners(round, turn);
    const placement =
      offers.allocateOwnClaim(turn.job) ?? takeFreeRoom(round, turn) ?? offers.allocateClaimedByLater(turn.job);
    if (placement === null) leaveQueued(round, turn);
    else assign(round, turn, placement);
  }
  placeOutOfTurn(round);
  return round;
}

function beginRound(state: Schedulable, options: ScheduleOptions): Round {
  const { only, random, ending = [], load: loadOf = NO_LOAD } = options;
  return {
    state,
    options,
    order: new FairShareOrder(state, ending),
    offers: new Offers(state, { random, loadOf, only }),
    searches: new Map(),
    seen: new Set(),
    priority: Infinity,
    commands: [],
    unplaced: [],
    misfits: [],
    fitNowhere: new Set(),
  };
}

/** Returns the next job to consider, or null when the round is over. */
function nextTurn(round: Round): JobTurn | null {
  if (round.commands.length >= round.options.limit || isFutile(round)) return null;
  if (exceedsChecks(round)) {
    round.order.isCutShort = true;
    return null;
  }
  const turn = round.order.next();
  if (turn !== null) round.seen.add(turn.jobClass);
  return turn;
}

function takeFreeRoom(
  round: Round,
  { job, jobClass, strategy }: Pick<JobTurn, 'job' | 'jobClass' | 'strategy'>,
): Placement | null {
  if (round.fitNowhere.has(jobClass.key)) return null;
  return round.offers.allocate(searchFor(needOf(round.state, jobClass, job.plan), round), job, strategy);
}

function assign({ commands, offers, order }: Round, { job }: JobTurn, placement: Placement): void {
  commands.push(assignment(job, placement));
  offers.dropClaim(job);
  order.serve();
}

function leaveQueued(round: Round, turn: JobTurn): void {
  const { state, order, offers, unplaced } = round;
  if (unplaced.length < MOST_UNPLACED) unplaced.push(turn);
  order.pass();
  if (!offers.hasRoom(searchFor(needOf(state, turn.jobClass, {}), round))) round.fitNowhere.add(turn.jobClass.key);
  else if (state.runnerIndex.hasEnds) round.misfits.push(turn);
}

function assignment(job: QueuedJob, placement: Placement): Assign {
  return { kind: 'assign', job: job.id, attempt: attemptOf(job), placement };
}

function searchFor(need: PlacementNeed, { searches }: Round): Search {
  const known = searches.get(need.key);
  if (known !== undefined) return known;
  const made = { need, candidates: null };
  searches.set(need.key, made);
  return made;
}

/**
 * Whether the round can stop early because no queued job fits anywhere. Free resources only shrink during a round,
 * except through claims. The round continues until it has collected `MOST_UNPLACED` jobs for preemption.
 */
function isFutile({ state, offers, fitNowhere, unplaced }: Round): boolean {
  return fitNowhere.size === state.queue.classCount && unplaced.length >= MOST_UNPLACED && !offers.hasClaims;
}

function exceedsChecks({ state, options: { only }, offers, order }: Round): boolean {
  const isCompletedByLeader = only !== undefined && only.record.hosted === undefined;
  const maxChecks = isCompletedByLeader ? MAX_CHECKS_ALONE : MAX_CHECKS;
  const lookChecks = only === undefined && state.allocationList.length > COMPARE_ALL_UP_TO ? LOOK_CHECKS : 1;
  return offers.looks * lookChecks + order.passed * CLASS_CHECKS > maxChecks;
}

/** Reserves runners before the first job of each priority: jobs of higher priorities have been considered by then. */
function reserveRunners(round: Round, { job }: JobTurn): void {
  const { state } = round;
  const { only, limit } = round.options;
  // Hosted runners are never reserved: they are not in the list that reservations compare, so each would be chosen at
  // once.
  if (only?.record.hosted !== undefined) return;
  const { priority } = job.plan;
  if (priority === round.priority) return;
  round.priority = priority;
  // Jobs of the same class do not overtake each other, so a single class needs no reservation.
  const near = state.queue.classCount > 1 ? round.order.near() : null;
  if (near === null) return;
  if (only === undefined) {
    for (const { allocation, demand } of chooseReservations(state, near, priority, limit)) {
      round.offers.reserve(allocation, demand);
    }
  } else for (const demand of reservedDemandsOf(only, state, near, priority)) round.offers.reserve(only, demand);
}

/** Places the jobs that are exceptions to the fair-share order. */
function placeOutOfTurn(round: Round): void {
  for (const turn of round.misfits.slice(0, MOST_UNPLACED)) placeShorter(round, turn);
  if (round.order.isCutShort) placeSamples(round);
  placeClaimants(round);
}

/** Places jobs with shorter timeouts on workers that end too soon for the skipped job of the same class. */
function placeShorter(round: Round, { job: passed, jobClass }: JobTurn): void {
  const { state, options, order, offers, commands } = round;
  const { project } = passed.plan;
  if (!offers.hasRoom(searchFor(needOf(state, jobClass, { project }), round))) return;
  let tooLongMs = passed.plan.timeoutMs ?? 0;
  // Builds take turns, so the jobs that were placed need not be the first ones of the class.
  const placed = new Set(commands.map(({ job }) => job));
  const waiting = jobClass.jobs.values().filter(({ id }) => !placed.has(id));
  for (const job of waiting.take(SHORTER_JOBS)) {
    if (commands.length >= options.limit || tooLongMs === 0 || job.plan.priority < passed.plan.priority) return;
    if ((job.plan.timeoutMs ?? 0) >= tooLongMs || job.claim !== undefined) continue;
    const strategy = order.strategyFor(job.plan, job.plan);
    if (strategy === null) return;
    const placement = takeFreeRoom(round, { job, jobClass, strategy });
    if (placement === null) tooLongMs = job.plan.timeoutMs ?? 0;
    else {
      commands.push(assignment(job, placement));
      order.serveOutOfTurn(job.plan, job.plan);
    }
  }
}

/** Tries random classes, so that none starves when more classes come before it than one call can consider. */
function placeSamples(round: Round): void {
  const { state, order, seen, commands } = round;
  const { limit, random } = round.options;
  for (let i = 0; i < SAMPLED_CLASSES && commands.length < limit; i += 1) {
    const within = random();
    const lane = state.queue.sampleLane(random());
    const jobClass = lane?.classes.sample(within);
    const first = jobClass?.jobs.first();
    if (lane === undefined || jobClass === undefined || first === undefined || seen.has(jobClass)) continue;
    seen.add(jobClass);
    const strategy = order.strategyFor(lane, jobClass);
    const placement = strategy === null ? null : takeFreeRoom(round, { job: first, jobClass, strategy });
    if (placement === null) continue;
    commands.push(assignment(first, placement));
    order.serveOutOfTurn(lane, jobClass);
  }
}

/**
 * Places jobs on resources that were freed for them by preemption, even if earlier jobs of the same class did not fit
 * anywhere.
 */
function placeClaimants({ options, offers, order, commands }: Round): void {
  if (offers.claimants.length === 0) return;
  const placed = new Set(commands.map(({ job }) => job));
  for (const job of offers.claimants) {
    if (placed.has(job.id)) continue;
    const mayStart = commands.length < options.limit && order.strategyFor(job.plan, job.plan) !== null;
    const placement = mayStart ? offers.allocateOwnClaim(job) : null;
    if (placement !== null) commands.push(assignment(job, placement));
    order.serveOutOfTurn(job.plan, job.plan);
  }
}

/**
 * Chooses a runner for a new job, as far as this node's state is current. This is the fast path of the node that
 * accepts a submission.
 * @param load by how much machines are busier than the state says
 * @param files the files of the job; runners that have them are preferred
 * @returns null when queued jobs come first or no runner has room: the job is then queued
 */
export function placeOne(
  state: ClusterState,
  plan: JobPlan,
  random: Random,
  load: LoadOf = NO_LOAD,
  files: Pick<JobSpec, 'image' | 'inputs' | 'caches' | 'project'> = {},
): Placement | null {
  if (!nothingWaitsAhead(state, plan)) return null;
  const job = { plan, id: NEW_JOB, sequence: Infinity };
  const now = state.cluster?.clock ?? 0;
  const canTake = (one: Allocation): boolean =>
    hasRoom({ free: roomFor(job, one), attempts: one.jobs.size }, plan) &&
    admits(one, plan, now) &&
    hasFreeDevices(state, one, plan);
  const warm = state.warmRunners.of(files);
  const offers = withWarm(state, findCandidates(state, plan, canTake, random), warm, canTake).map((allocation) =>
    offerOf(allocation, roomFor(job, allocation), load),
  );
  const best = pickBest(offers, costOf(plan.demand, queueSettingsOf(state, plan.queue).strategy, warm), random);
  return best === null ? null : placementAt(best.allocation);
}

/** Returns all runners with room if there are few runners, and usually two random ones if there are many. */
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
