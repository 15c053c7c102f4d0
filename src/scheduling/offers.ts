import { assert } from '../base/errors.ts';
import type { NodeId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import type { Placement, QueuedJob } from '../jobs/job.ts';
import type { QueueSettings } from '../jobs/queue-settings.ts';
import { add, fits, type Resources, subtract } from '../resources/resources.ts';
import type { Allocation, ClusterState } from '../state/index.ts';
import { compareClaims, roomAfterClaims, unclaimed } from '../state/placement/index.ts';
import { hasRoom, attemptLimit, takesJobs, type JobRequirements } from '../matching/feasibility.ts';
import type { Warmth } from '../matching/warm-runners.ts';
import { DevicesInRound } from './devices-in-round.ts';
import type { LoadOf } from './measured-load.ts';
import { admits, type PlacementNeed } from './need.ts';
import { COMPARE_ALL_UP_TO, costAt, pickBest, probe, type Random, type Offer, savingOf } from './rank.ts';
import { mayUse } from './reservation.ts';
import { type Effort, mayHaveRoom } from './room-views.ts';

/** The resources that a runner offers during one call. `free` shrinks with each decision; the state is not changed. */
export interface RunnerOffer extends Offer {
  readonly allocation: Allocation;
  free: Resources;
  attempts: number;
  readonly load: number;
}

/**
 * The search for runners for one need. It probes random runners until that fails, and then uses a list of the runners
 * that may have room.
 */
export interface Search {
  readonly need: PlacementNeed;
  /**
   * The runners that may have room, or null while random probes still succeed. Runners that turn out to have none are
   * removed.
   */
  candidates: Allocation[] | null;
}

export type Runners = Pick<ClusterState, 'cluster' | 'runnerIndex' | 'allocations' | 'warmRunners' | 'jobs'>;

export interface OffersOptions {
  readonly random: Random;
  readonly loadOf: LoadOf;
  /** If set, only this runner is offered. It may be a modified copy of an allocation in the state. */
  readonly only: Allocation | undefined;
}

type Strategy = QueueSettings['strategy'];

/**
 * Returns the offer of a runner.
 * @param free the resources that the job may use there
 */
export function offerOf(allocation: Allocation, free: Resources, loadOf: LoadOf): RunnerOffer {
  const { record, jobs } = allocation;
  return { allocation, total: record.total, free, attempts: jobs.size, load: loadOf(record.id) };
}

export function placementAt({ record }: Allocation): Placement {
  return { runner: record.id, incarnation: record.incarnation };
}

/** The base cost of a pool's machine, which exceeds the cost of any other runner. */
const POOL_MACHINE_COST = 16;
/**
 * The weight of a machine's tie-breaker, which orders equal machines in the same way each time. It is so small that
 * having the job's files counts for more.
 */
const TIE_BREAKER_COST = 1e-20;

/**
 * Returns a function that gives the cost of placing a job on a runner; lower is better. The machines of pools come last
 * and are packed, whatever the strategy is. Spreading would give each of them a job now and then, so that none would be
 * idle for long enough to be removed.
 */
export function costOf(demand: Resources, strategy: Strategy, warm: ReadonlyMap<NodeId, Warmth>) {
  return (offer: RunnerOffer): number => {
    const { record, tieBreaker } = offer.allocation;
    const warmth = warm.get(record.id);
    if (record.worker?.machine === undefined)
      return costAt(offer, demand, strategy) + offer.load - savingOf(warmth, strategy);
    return POOL_MACHINE_COST + costAt(offer, demand, 'pack') - savingOf(warmth, 'pack') + tieBreaker * TIE_BREAKER_COST;
  };
}

/** Returns the sampled runners, plus the runners that probably have files of the job and can take it. */
export function withWarm(
  { allocations, runnerIndex }: Runners,
  drawn: readonly Allocation[],
  warm: ReadonlyMap<NodeId, Warmth>,
  canTake: (allocation: Allocation) => boolean,
): readonly Allocation[] {
  if (warm.size === 0 || drawn.length === 0 || runnerIndex.list.length <= COMPARE_ALL_UP_TO) return drawn;
  const known = [...warm.keys()].flatMap((id) => allocations.get(id) ?? []);
  return [...drawn, ...known.filter((one) => runnerIndex.has(one) && !drawn.includes(one) && canTake(one))];
}

/** After this many searches in a call whose probes all failed, the cluster is assumed to be full. */
const FAILED_PROBINGS = 4;
const NOT_WARM: ReadonlyMap<NodeId, Warmth> = new Map();

/** The resources that the ready runners offer during one call of the scheduler. It touches only those that it needs. */
export class Offers implements Effort {
  readonly #state: Runners;
  readonly #options: OffersOptions;
  readonly #allocations: readonly Allocation[];
  /** The offer of each runner, created on first use. */
  readonly #offers = new Map<Allocation, RunnerOffer>();
  /** Claims of jobs that are not placed yet. */
  readonly #claims = new Map<Allocation, QueuedJob[]>();
  /** The demands that runners are reserved for. */
  readonly #kept = new Map<Allocation, readonly Resources[]>();
  readonly #keptDemands = new Set<Resources>();
  readonly #devices: DevicesInRound;
  #failedProbings = 0;
  /**
   * Set when a job with a reservation was placed: fewer runners have to be reserved now, so jobs that were refused may
   * fit.
   */
  keepsTooMany = false;
  /** The number of comparisons that found no room so far. */
  looks = 0;

  constructor(state: Runners, options: OffersOptions) {
    const { only } = options;
    this.#state = state;
    this.#options = options;
    this.#devices = new DevicesInRound(state);
    this.#allocations = only === undefined ? state.runnerIndex.list : [only];
    for (const allocation of only === undefined ? state.runnerIndex.claimed : this.#allocations) {
      const { claims, record } = allocation;
      if (claims !== undefined && takesJobs(record)) this.#claims.set(allocation, [...claims.values()]);
    }
  }

  /** Whether a job with the need of this search fits on any runner. */
  hasRoom(search: Search): boolean {
    return this.#draw(search).length > 0;
  }

  /** Allocates resources for a job with this need. Returns null if the job fits nowhere. */
  allocate(search: Search, { spec }: QueuedJob, strategy: Strategy): Placement | null {
    const { need } = search;
    const drawn = this.#draw(search);
    if (drawn.length === 0) return null;
    const warm = this.#allocations.length > 1 ? this.#state.warmRunners.of(spec) : NOT_WARM;
    const offers = withWarm(this.#state, drawn, warm, (one) => this.#canTake(one, need)).map((one) => this.#offer(one));
    const best = pickBest(offers, costOf(need.demand, strategy, warm), this.#options.random);
    this.keepsTooMany ||= this.#isKeptFor(need);
    assert(best !== null, 'one of the drawn runners is the best');
    assert(this.#hasRoom(best.allocation, need), 'a job fits the runner that is chosen for it');
    return this.#place(best, need);
  }

  /**
   * Allocates resources that were claimed by jobs which the given job comes before. Returns null if there are too few.
   */
  allocateClaimedByLater(job: QueuedJob): Placement | null {
    for (const allocation of this.#claims.keys()) {
      if (this.#fitsAmongClaims(allocation, job)) return this.#place(this.#offer(allocation), job.plan);
    }
    return null;
  }

  get hasClaims(): boolean {
    return this.#claims.size > 0;
  }

  /** Jobs with a claim that are not placed yet, in order. */
  get claimants(): readonly QueuedJob[] {
    return [...this.#claims.values()].flat().toSorted(compareClaims);
  }

  /** Allocates the resources that the job claims. Returns null if it has no claim, or if they are not free yet. */
  allocateOwnClaim(job: QueuedJob): Placement | null {
    const allocation = this.#claimOf(job);
    if (allocation === null || !this.#fitsAmongClaims(allocation, job)) return null;
    this.dropClaim(job);
    return this.#place(this.#offer(allocation), job.plan);
  }

  /** Removes the claim of a job that was placed, so that others may use the resources. */
  dropClaim(job: QueuedJob): void {
    const allocation = this.#claimOf(job);
    if (allocation === null) return;
    this.#claims.set(allocation, this.#claims.get(allocation)?.filter((other) => other !== job) ?? []);
    const offer = this.#offer(allocation);
    offer.free = add(offer.free, job.plan.demand);
  }

  /** Returns the resources that are free for this job after the decisions so far. */
  roomFor(allocation: Allocation, job: QueuedJob): Resources {
    return roomAfterClaims(this.#freeAt(allocation), this.#claims.get(allocation) ?? [], job);
  }

  /** Records a preemption: `freed` will be freed on the runner, for a job that needs `taken`. */
  exchange(allocation: Allocation, freed: Resources, taken: Resources): void {
    const offer = this.#offer(allocation);
    offer.free = subtract(add(offer.free, freed), taken);
  }

  /** Reserves a runner for a demand, so that the runner accepts no job that needs less of any resource. */
  reserve(allocation: Allocation, demand: Resources): void {
    this.#kept.set(allocation, [...(this.#kept.get(allocation) ?? []), demand]);
    this.#keptDemands.add(demand);
  }

  get kept(): readonly Allocation[] {
    return [...this.#kept.keys()];
  }

  /** Returns the runner where the job has a claim, or null. */
  #claimOf(job: QueuedJob): Allocation | null {
    if (job.claim === undefined) return null;
    const allocation = this.#options.only ?? this.#state.allocations.get(job.claim.runner);
    return allocation !== undefined && this.#claims.get(allocation)?.includes(job) === true ? allocation : null;
  }

  #fitsAmongClaims(allocation: Allocation, job: QueuedJob): boolean {
    const { attempts } = this.#offer(allocation);
    return (
      attempts < attemptLimitOf(allocation) &&
      hasRoom({ free: this.roomFor(allocation, job), attempts }, job.plan) &&
      admits(allocation, job.plan, this.#state.cluster?.clock ?? 0) &&
      this.#devices.areFree(allocation, job.plan)
    );
  }

  #place(offer: RunnerOffer, wanted: JobRequirements): Placement {
    assert(offer.attempts < attemptLimitOf(offer.allocation), 'a job is placed only on a runner with a free slot');
    this.#devices.allocate(offer.allocation, wanted);
    offer.free = subtract(offer.free, wanted.demand);
    offer.attempts += 1;
    return placementAt(offer.allocation);
  }

  #draw(search: Search): readonly Allocation[] {
    const { need } = search;
    const all = this.#allocations;
    if (search.candidates === null) {
      if (all.length <= COMPARE_ALL_UP_TO) search.candidates = [...all];
      else {
        const isFull = this.#failedProbings >= FAILED_PROBINGS;
        const found = isFull ? [] : probe(all, (one) => this.#canTake(one, need), this.#options.random);
        if (found.length > 0) return found;
        this.#failedProbings += 1;
        search.candidates = [...mayHaveRoom(this.#state.runnerIndex, need, this)];
      }
    }
    return this.#drawFrom(search.candidates, need);
  }

  #drawFrom(candidates: Allocation[], need: PlacementNeed): readonly Allocation[] {
    const drawn: Allocation[] = [];
    while (candidates.length > COMPARE_ALL_UP_TO && drawn.length < 2) {
      const position = Math.floor(this.#options.random() * candidates.length);
      const allocation = candidates[position] as Allocation;
      if (this.#canTake(allocation, need)) drawn.push(allocation);
      else removeAt(candidates, position);
    }
    if (candidates.length > COMPARE_ALL_UP_TO) return drawn;
    for (let position = candidates.length - 1; position >= 0; position -= 1) {
      if (!this.#canTake(candidates[position] as Allocation, need)) removeAt(candidates, position);
    }
    return candidates;
  }

  #canTake(allocation: Allocation, need: PlacementNeed): boolean {
    const canTake =
      this.#hasRoom(allocation, need) && admits(allocation, need, need.now) && this.#devices.areFree(allocation, need);
    if (!canTake) this.looks += 1;
    return canTake;
  }

  #hasRoom(allocation: Allocation, wanted: JobRequirements): boolean {
    const offer = this.#offers.get(allocation);
    const free = offer?.free ?? unclaimed(allocation);
    // Loans can make the free processors negative. As in `roomFor`, that must not keep out jobs that need none.
    const isOverdrawn = free.cpuMilli < 0 && (allocation.borrowers ?? 0) > 0;
    if (!fits(wanted.demand, isOverdrawn ? { ...free, cpuMilli: 0 } : free)) return false;
    if ((offer?.attempts ?? allocation.jobs.size) >= attemptLimitOf(allocation)) return false;
    return this.#kept.get(allocation)?.every((other) => mayUse(other, wanted)) ?? true;
  }

  #isKeptFor(wanted: JobRequirements): boolean {
    for (const kept of this.#keptDemands) if (mayUse(kept, wanted)) return true;
    return false;
  }

  #freeAt(allocation: Allocation): Resources {
    return this.#offers.get(allocation)?.free ?? unclaimed(allocation);
  }

  #offer(allocation: Allocation): RunnerOffer {
    const known = this.#offers.get(allocation);
    if (known !== undefined) return known;
    const made = offerOf(allocation, unclaimed(allocation), this.#options.loadOf);
    this.#offers.set(allocation, made);
    return made;
  }
}

/**
 * Returns the attempt limit for placements. A hosted runner's own limit does not count, because `jobsForHosted` also
 * chooses jobs for other runners of the same kind.
 */
function attemptLimitOf({ record }: Allocation): number {
  return record.hosted === undefined ? attemptLimit(record) : LIMITS.runnerAttempts;
}

/** Moves the last element into the gap, since the order of candidates does not matter. */
function removeAt(candidates: Allocation[], position: number): void {
  const last = candidates.pop();
  if (last !== undefined && position < candidates.length) candidates[position] = last;
}
