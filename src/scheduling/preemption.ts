import type { JobId } from '../base/ids.ts';
import type { LiveJob, QueuedJob } from '../jobs/job.ts';
import { attemptOf } from '../jobs/lifecycle.ts';
import { mayOutrank, outranks } from '../jobs/plan.ts';
import { add, fits, type Resources, ZERO } from '../resources/resources.ts';
import { type Allocation, type ClusterState, type Command, isLive } from '../state/index.ts';
import { admits } from './need.ts';
import { COMPARE_ALL_UP_TO, type Random } from './rank.ts';
import type { Offers } from './offers.ts';
import type { QueueState, JobTurn, FairShareOrder } from './fair-share-order.ts';
import {
  ancestorsOf,
  chooseVictims,
  comingFree,
  compareVictims,
  hasDevicesBeside,
  holdersToStop,
  isEndingSoon,
  MAX_VICTIMS,
  sparedBecause,
} from '../state/placement/index.ts';

type Preempt = Extract<Command, { kind: 'preempt' }>;

/** The maximum number of unplaced classes that one call considers. */
export const MOST_UNPLACED = 16;
/** The maximum number of jobs for which one call preempts others. */
const MOST_PREEMPTIONS = 16;
/**
 * The maximum number of runners and live attempts that one call examines, from a random start: a few milliseconds. It
 * is divided evenly among the classes.
 */
export const MOST_LOOKED_AT = 20_000;
/** Among many runners, the search ends when this many have victims of the lowest priority. */
const ENOUGH_CHOICES = 8;

type Preemptable = QueueState &
  Pick<ClusterState, 'jobs' | 'allocations' | 'allocationList' | 'successors' | 'stopping'>;

/** The result of a round of the scheduler. */
export interface RoundResult {
  readonly offers: Offers;
  readonly order: FairShareOrder;
  /** The first jobs that did not fit, in fair-share order. */
  readonly unplaced: readonly JobTurn[];
  /** The jobs that the round has assigned. They are still queued in the state. */
  readonly assigned: readonly { readonly job: JobId }[];
  readonly random: Random;
}

/** The search for the jobs of one class. */
interface VictimSearch extends Pick<RoundResult, 'offers' | 'random'> {
  readonly stopping: ReadonlySet<LiveJob>;
  /** The lowest priority that a victim can have. */
  readonly lowest: number;
  /** How many more runners and attempts the search may examine. */
  left: number;
}

interface Choice {
  readonly allocation: Allocation;
  readonly victims: readonly LiveJob[];
}

/** Chooses attempts to preempt for jobs that did not fit. Each decision is taken into account for the next. */
export function preempt(state: Preemptable, { offers, order, unplaced, assigned, random }: RoundResult): Preempt[] {
  const commands: Preempt[] = [];
  const stopping = new Set<LiveJob>();
  const lowest = lowestPriority(state);
  const classes = unplaced.filter(({ job }) => mayOutrank(job.plan, lowest)).map(({ jobClass }) => jobClass);
  const placed = new Set(classes.length === 0 ? [] : assigned.map(({ job }) => job));
  for (const jobClass of classes) {
    const search: VictimSearch = { offers, stopping, lowest, random, left: MOST_LOOKED_AT / classes.length };
    for (const job of jobClass.jobs.values()) {
      if (!mayOutrank(job.plan, lowest) || commands.length >= MOST_PREEMPTIONS) break;
      if (job.claim !== undefined || placed.has(job.id)) continue;
      if (order.strategyFor(job.plan, job.plan) === null) break;
      const choice = chooseRunner(state, job, search);
      if (choice === null) break;
      commands.push(commandFor(job, choice));
      for (const victim of choice.victims) stopping.add(victim);
      offers.exchange(choice.allocation, demandOf(choice.victims), job.plan.demand);
      order.serveOutOfTurn(job.plan, job.plan);
    }
  }
  return commands;
}

/**
 * Returns the lowest priority of any live attempt in a queue that allows preemption, or Infinity if there is none. Most
 * calls of `preempt` do no more than this.
 */
export function lowestPriority({ queues, use }: QueueState): number {
  let lowest = Infinity;
  for (const [name, { preemption }] of queues) {
    const account = preemption === 'requeue' ? use.queues.get(name) : undefined;
    for (const priority of account?.livePriorities.keys() ?? []) lowest = Math.min(lowest, priority);
  }
  return lowest;
}

/**
 * Returns the runner where preemption does the least harm, with its victims. If many runners have victims of the lowest
 * priority, only a sample is compared. Returns null if preemption helps on no examined runner, or if enough resources
 * are about to be freed anyway.
 */
function chooseRunner(state: Preemptable, job: QueuedJob, search: VictimSearch): Choice | null {
  const { offers, stopping, lowest } = search;
  const { jobs, cluster } = state;
  const { demand } = job.plan;
  const now = cluster?.clock ?? 0;
  const ancestors = ancestorsOf({ jobs }, job);
  const soonFree = whereStopping(state, stopping);
  let best: Choice | null = null;
  let missing = state.allocationList.length <= COMPARE_ALL_UP_TO ? Infinity : ENOUGH_CHOICES;
  for (const allocation of inSearchOrder(state.allocationList, soonFree, search.random)) {
    if (search.left <= 0 || (missing === 0 && !soonFree.has(allocation))) break;
    search.left -= 1;
    if (!admits(allocation, job.plan, now) || !fits(demand, allocation.record.total)) continue;
    search.left -= allocation.jobs.size;
    const held = [...allocation.jobs].map((id) => jobs.get(id)).filter((other) => other !== undefined && isLive(other));
    const room = add(offers.roomFor(allocation, job), comingFree(state, held, now));
    const staying = held.filter((other) => !isEndingSoon(state, other, now));
    if (fits(demand, room) && hasDevicesBeside(allocation, staying, job.plan)) return null;
    if (missing === 0) continue;
    const candidates = held.filter(
      (other) =>
        outranks(job.plan, other.plan) &&
        !stopping.has(other) &&
        !ancestors.has(other.id) &&
        sparedBecause(state, other) === null,
    );
    const holders = holdersToStop(allocation, staying, candidates, job.plan);
    const victims = holders && completeVictims(holders, candidates, demand, room);
    if (victims === null) continue;
    if (victims.every(({ plan }) => plan.priority === lowest)) missing -= 1;
    if (best === null || compareVictims(victims, best.victims) < 0) best = { allocation, victims };
  }
  return best;
}

/**
 * Returns the holders of the needed devices, plus the victims that free the other resources. Returns null if the
 * candidates are not enough, or if more than `MAX_VICTIMS` are needed.
 */
function completeVictims(
  holders: readonly LiveJob[],
  candidates: readonly LiveJob[],
  demand: Resources,
  room: Resources,
): readonly LiveJob[] | null {
  if (holders.length === 0) return chooseVictims(candidates, demand, room);
  const made = add(room, demandOf(holders));
  const others = candidates.filter((job) => !holders.includes(job));
  const more = fits(demand, made) ? [] : chooseVictims(others, demand, made);
  return more === null || holders.length + more.length > MAX_VICTIMS ? null : [...holders, ...more];
}

/**
 * Returns the runners on which attempts are being stopped, or none if there are so few runners that all are examined
 * anyway.
 */
function whereStopping(state: Preemptable, chosen: ReadonlySet<LiveJob>): ReadonlySet<Allocation> {
  if (state.allocationList.length <= COMPARE_ALL_UP_TO) return new Set();
  const earlier = state.stopping.values().take(MOST_LOOKED_AT);
  const all = [...earlier, ...[...chosen].flatMap(({ current }) => state.allocations.get(current.runner) ?? [])];
  return new Set(all.filter(({ record }) => record.hosted === undefined));
}

/** Yields `first`, then the other runners from a random start. */
function* inSearchOrder(all: readonly Allocation[], first: ReadonlySet<Allocation>, random: Random) {
  yield* first;
  const offset = Math.floor(random() * all.length);
  for (let i = 0; i < all.length; i += 1) {
    const allocation = all[(offset + i) % all.length] as Allocation;
    if (!first.has(allocation)) yield allocation;
  }
}

function commandFor(job: QueuedJob, { allocation, victims }: Choice): Preempt {
  const { id: runner, incarnation } = allocation.record;
  return {
    kind: 'preempt',
    job: job.id,
    attempt: attemptOf(job),
    placement: { runner, incarnation },
    victims: victims.map(({ id, current }) => ({ job: id, attempt: current.attempt })),
  };
}

function demandOf(jobs: readonly LiveJob[]): Resources {
  return jobs.reduce((sum, { plan }) => add(sum, plan.demand), ZERO);
}
