import { assert } from '../base/errors.ts';
import type { Placement, QueuedJob } from '../jobs/job.ts';
import type { QueueSettings } from '../jobs/queue-settings.ts';
import { LIMITS } from '../base/limits.ts';
import { formatConstraint } from '../resources/constraint.ts';
import { add, amountOf, fits, PLENTY, type Resources, subtract, ZERO } from '../resources/resources.ts';
import type { Allocation } from '../state/tables/state.ts';
import { compareClaims, roomAfterClaims, unclaimed } from '../state/placement/claims.ts';
import { accepts, hasRoom, takesJobs, type Wanted } from '../matching/feasibility.ts';
import type { LoadOf } from './measured-load.ts';
import { COMPARE_ALL_UP_TO, costAt, pickBest, PROBES, type Random, type Offer } from './rank.ts';
import { mayUse } from './reservation.ts';

/** The resources that a runner offers during one call. `free` shrinks with each decision; the state is not changed. */
export interface RunnerOffer extends Offer {
  readonly placement: Placement;
  free: Resources;
  attempts: number;
  readonly load: number;
}

/**
 * The search for runners for one class of jobs: random probes while most runners have room, then a list of those that
 * do.
 */
export interface Search {
  readonly wanted: Wanted;
  /** Positions of runners with room; null while random probes still succeed. Runners that are full are removed. */
  candidates: number[] | null;
  /**
   * Whether each runner meets the constraints, evaluated on demand: 0 for unknown, else `YES` or `NO`. Null: all do.
   */
  readonly accepting: Uint8Array | null;
}

/** The values that are compared for each runner, in one array: CPU, memory, GPU, disk, attempts. */
const COLUMNS = 5;
const YES = 1;
const NO = 2;

/** @param free the resources that the job may use there */
export function offerOf({ record, jobs }: Allocation, free: Resources, loadOf: LoadOf): RunnerOffer {
  const placement = { runner: record.id, incarnation: record.incarnation };
  return { placement, total: record.total, free, attempts: jobs.size, load: loadOf(record.id) };
}

/** The cost of a placement; lower is better. */
export function costOf(offer: RunnerOffer, demand: Resources, strategy: QueueSettings['strategy']): number {
  return costAt(offer, demand, strategy) + offer.load;
}

/** The resources that all ready runners offer during one call of the scheduler. */
export class Offers {
  readonly #random: Random;
  readonly #loadOf: LoadOf;
  readonly #allocations: readonly Allocation[];
  /** Created on first use. */
  readonly #offers: (RunnerOffer | undefined)[];
  readonly #free: Float64Array;
  /** The largest free amount of each resource on any runner: a larger demand fits nowhere. */
  readonly #mostFree: Resources;
  /** Claims of jobs that are not placed yet, by position. */
  readonly #claims = new Map<number, QueuedJob[]>();
  /** Created on first use. */
  #positions: Map<Allocation, number> | null = null;
  /** Whether each runner meets a set of constraints. */
  readonly #acceptingBy = new Map<string, Uint8Array>();
  /** The demands that runners are reserved for, by position. */
  readonly #kept = new Map<number, readonly Resources[]>();
  /**
   * Set when a job with a reservation was placed: fewer runners have to be reserved now, so jobs that were refused may
   * fit.
   */
  keepsTooMany = false;
  /** The number of comparisons so far. */
  checks = 0;

  constructor(
    allocations: readonly Allocation[],
    { random, loadOf }: { readonly random: Random; readonly loadOf: LoadOf },
  ) {
    this.#random = random;
    this.#loadOf = loadOf;
    this.#allocations = allocations.filter(({ record }) => takesJobs(record));
    this.#offers = Array.from(this.#allocations, () => undefined);
    this.#free = new Float64Array(this.#allocations.length * COLUMNS);
    for (let at = 0; at < this.#allocations.length; at += 1) {
      const allocation = this.#allocations[at] as Allocation;
      this.#setFree(at, unclaimed(allocation), allocation.jobs.size);
      if (allocation.claims !== undefined) this.#claims.set(at, [...allocation.claims.values()]);
    }
    this.#mostFree = mostOf(this.#allocations);
  }

  search(wanted: Wanted): Search {
    const isHopeless = !fits(wanted.demand, this.#mostFree);
    return { wanted, candidates: isHopeless ? [] : null, accepting: this.#acceptingFor(wanted) };
  }

  /** Allocates resources for one such job; null: it fits nowhere. */
  take(search: Search, strategy: QueueSettings['strategy']): Placement | null {
    const { demand } = search.wanted;
    const drawn = this.#draw(search).map((at) => ({ at, ...this.#offer(at) }));
    const best = pickBest(drawn, (offer) => costOf(offer, demand, strategy), this.#random);
    if (best === null) return null;
    this.keepsTooMany ||= this.#isKeptFor(search.wanted);
    return this.#place(best.at, demand);
  }

  /** Allocates resources that are claimed only by jobs that come after this one; null: there are none. */
  takeClaimed(job: QueuedJob): Placement | null {
    for (const [at, claims] of this.#claims) {
      const { record } = this.#allocations[at] as Allocation;
      const { free, attempts } = this.#offer(at);
      const offer = { free: roomAfterClaims(free, claims, job), attempts };
      if (accepts(record, job.plan) && hasRoom(offer, job.plan)) return this.#place(at, job.plan.demand);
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

  /** Allocates the resources that the job claims; null: it has no claim, or they are not free yet. */
  takeOwn(job: QueuedJob): Placement | null {
    const at = this.#claimOf(job);
    if (at === null) return null;
    const { free, attempts } = this.#offer(at);
    const room = roomAfterClaims(free, this.#claims.get(at) ?? [], job);
    if (!hasRoom({ free: room, attempts }, job.plan)) return null;
    this.dropClaim(job);
    return this.#place(at, job.plan.demand);
  }

  /** Removes the claim of a job that was placed, so that others may use the resources. */
  dropClaim(job: QueuedJob): void {
    const at = this.#claimOf(job);
    if (at === null) return;
    const left = this.#claims.get(at)?.filter((other) => other !== job) ?? [];
    this.#claims.set(at, left);
    const offer = this.#offer(at);
    offer.free = add(offer.free, job.plan.demand);
    this.#setFree(at, offer.free, offer.attempts);
  }

  /** The position of the runner where the job has a claim. */
  #claimOf(job: QueuedJob): number | null {
    if (job.claim === undefined) return null;
    for (const [at, claims] of this.#claims) if (claims.includes(job)) return at;
    return null;
  }

  /** The resources that are free for this job after the decisions so far; null: the runner is not ready. */
  roomFor(allocation: Allocation, job: QueuedJob): Resources | null {
    const at = this.#positionOf(allocation);
    if (at === undefined) return null;
    return roomAfterClaims(this.#offer(at).free, this.#claims.get(at) ?? [], job);
  }

  /** Records a preemption: `freed` will be freed on the runner, for a job that needs `taken`. */
  exchange(allocation: Allocation, freed: Resources, taken: Resources): void {
    const at = this.#positionOf(allocation);
    assert(at !== undefined, 'preemption happens only on a runner that has an offer');
    const offer = this.#offer(at);
    offer.free = subtract(add(offer.free, freed), taken);
    this.#setFree(at, offer.free, offer.attempts);
  }

  #positionOf(allocation: Allocation): number | undefined {
    this.#positions ??= new Map(this.#allocations.map((each, at) => [each, at]));
    return this.#positions.get(allocation);
  }

  #place(at: number, demand: Resources): Placement {
    const offer = this.#offer(at);
    offer.free = subtract(offer.free, demand);
    offer.attempts += 1;
    this.#setFree(at, offer.free, offer.attempts);
    return offer.placement;
  }

  /** Reserves a runner: it accepts no job with a smaller demand until one with this demand fits. */
  keep(allocation: Allocation, demand: Resources): void {
    const at = this.#positionOf(allocation);
    if (at !== undefined) this.#kept.set(at, [...(this.#kept.get(at) ?? []), demand]);
  }

  get kept(): readonly Allocation[] {
    return Array.from(this.#kept.keys(), (at) => this.#allocations[at] as Allocation);
  }

  #draw(search: Search): readonly number[] {
    if (search.candidates === null) {
      const found = this.#allocations.length > COMPARE_ALL_UP_TO ? this.#probe(search) : [];
      if (found.length > 0) return found;
      search.candidates = this.#scan(search);
    }
    return this.#drawFrom(search.candidates, search.wanted);
  }

  #probe(search: Search): number[] {
    const found: number[] = [];
    for (let probes = 0; probes < PROBES && found.length < 2; probes += 1) {
      const at = Math.floor(this.#random() * this.#allocations.length);
      if (found[0] !== at && this.#hasRoom(at, search.wanted) && this.#accepts(at, search)) found.push(at);
    }
    return found;
  }

  #scan(search: Search): number[] {
    const found: number[] = [];
    for (let at = 0; at < this.#allocations.length; at += 1) {
      if (this.#hasRoom(at, search.wanted) && this.#accepts(at, search)) found.push(at);
    }
    this.checks += this.#allocations.length;
    return found;
  }

  #drawFrom(candidates: number[], wanted: Wanted): readonly number[] {
    const drawn: number[] = [];
    while (candidates.length > COMPARE_ALL_UP_TO && drawn.length < 2) {
      const position = Math.floor(this.#random() * candidates.length);
      const at = candidates[position] ?? 0;
      if (this.#hasRoom(at, wanted)) drawn.push(at);
      else removeAt(candidates, position);
    }
    if (candidates.length > COMPARE_ALL_UP_TO) return drawn;
    for (let position = candidates.length - 1; position >= 0; position -= 1) {
      if (!this.#hasRoom(candidates[position] ?? 0, wanted)) removeAt(candidates, position);
    }
    return candidates;
  }

  #hasRoom(at: number, wanted: Wanted): boolean {
    const { demand } = wanted;
    const room = this.#free;
    const first = at * COLUMNS;
    if (demand.cpuMilli > (room[first] ?? 0) || demand.memoryBytes > (room[first + 1] ?? 0)) return false;
    if (demand.gpu > (room[first + 2] ?? 0) || demand.diskBytes > (room[first + 3] ?? 0)) return false;
    if ((room[first + 4] ?? 0) < 1) return false;
    const kept = this.#kept.size === 0 ? undefined : this.#kept.get(at);
    if (kept?.every((other) => mayUse(other, wanted)) === false) return false;
    for (const _ in demand.custom) return fits(demand, this.#offer(at).free);
    return true;
  }

  #isKeptFor(wanted: Wanted): boolean {
    for (const demands of this.#kept.values()) if (demands.some((kept) => mayUse(kept, wanted))) return true;
    return false;
  }

  #accepts(at: number, { wanted, accepting }: Search): boolean {
    if (accepting === null) return true;
    if (accepting[at] === 0) accepting[at] = accepts((this.#allocations[at] as Allocation).record, wanted) ? YES : NO;
    return accepting[at] === YES;
  }

  #acceptingFor({ constraints }: Wanted): Uint8Array | null {
    // Hosted runners, which may require a constraint, are offered one at a time.
    if (constraints.length === 0 && this.#allocations[0]?.record.hosted === undefined) return null;
    const key = constraints.map(formatConstraint).join('\n');
    const known = this.#acceptingBy.get(key) ?? new Uint8Array(this.#allocations.length);
    this.#acceptingBy.set(key, known);
    return known;
  }

  #setFree(at: number, free: Resources, attempts: number): void {
    const first = at * COLUMNS;
    // As in `roomFor`, loans do not keep out jobs without processors.
    const hasLoans = (this.#allocations[at]?.borrowers ?? 0) > 0;
    this.#free[first] = hasLoans ? Math.max(0, free.cpuMilli) : free.cpuMilli;
    this.#free[first + 1] = free.memoryBytes;
    this.#free[first + 2] = free.gpu;
    this.#free[first + 3] = free.diskBytes;
    this.#free[first + 4] = LIMITS.runnerAttempts - attempts;
  }

  #offer(at: number): RunnerOffer {
    const known = this.#offers[at];
    if (known !== undefined) return known;
    const allocation = this.#allocations[at] as Allocation;
    const made = offerOf(allocation, unclaimed(allocation), this.#loadOf);
    this.#offers[at] = made;
    return made;
  }
}

/** Moves the last element into the gap, since the order of candidates does not matter. */
function removeAt(candidates: number[], position: number): void {
  const last = candidates.pop();
  if (last !== undefined && position < candidates.length) candidates[position] = last;
}

function mostOf(allocations: readonly Allocation[]): Resources {
  let { cpuMilli, memoryBytes, gpu, diskBytes } = ZERO;
  const custom: Record<string, number> = {};
  for (const { free } of allocations) {
    if (free === PLENTY) return free;
    cpuMilli = Math.max(cpuMilli, free.cpuMilli);
    memoryBytes = Math.max(memoryBytes, free.memoryBytes);
    gpu = Math.max(gpu, free.gpu);
    diskBytes = Math.max(diskBytes, free.diskBytes);
    for (const name in free.custom) custom[name] = Math.max(amountOf(custom, name), amountOf(free.custom, name));
  }
  return { cpuMilli, memoryBytes, gpu, diskBytes, custom };
}
