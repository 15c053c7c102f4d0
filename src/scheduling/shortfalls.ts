import { assert } from '../base/errors.ts';
import type { IndexView } from '../matching/runner-index.ts';
import { type HeapEntry, IndexedHeap } from '../queue/indexed-heap.ts';
import { amountOf, fits, type Resources } from '../resources/resources.ts';
import { unclaimed } from '../state/placement/index.ts';
import type { Allocation, ClusterState } from '../state/index.ts';
import { admits, needForPeriod, type PlacementNeed } from './need.ts';
import { COMPARE_ALL_UP_TO } from './rank.ts';

interface Entry extends HeapEntry {
  readonly allocation: Allocation;
  shortfall: number;
}

/** The runners that could ever run one kind of job, ordered by their shortfall for its demand. */
class Shortfalls implements IndexView<Allocation> {
  readonly #need: PlacementNeed;
  readonly #entries = new Map<Allocation, Entry>();
  // Ties are broken in an order that is the same on all nodes.
  readonly #heap = new IndexedHeap<Entry>(
    (a, b) => a.shortfall - b.shortfall || a.allocation.tieBreaker - b.allocation.tieBreaker,
  );
  /** The number of runners that have room now. */
  roomy = 0;

  constructor(among: readonly Allocation[], need: PlacementNeed) {
    this.#need = need;
    for (const allocation of among) this.put(allocation);
  }

  /** The number of runners that could ever run this kind of job. */
  get able(): number {
    return this.#entries.size;
  }

  /** Returns the runners with the smallest shortfall. */
  nearest(count: number): readonly Allocation[] {
    return Array.from(this.#heap.values().take(count), ({ allocation }) => allocation);
  }

  put(allocation: Allocation): void {
    const shortfall = shortfallOf(allocation, this.#need);
    if (shortfall === Infinity) return this.remove(allocation);
    const entry = this.#entries.get(allocation) ?? { allocation, shortfall: Infinity, heapIndex: -1 };
    if (entry.shortfall === shortfall) return;
    if (entry.heapIndex === -1) this.#entries.set(allocation, entry);
    this.roomy += Number(shortfall <= 0) - Number(entry.shortfall <= 0);
    entry.shortfall = shortfall;
    this.#heap.put(entry);
  }

  remove(allocation: Allocation): void {
    const entry = this.#entries.get(allocation);
    if (entry === undefined) return;
    if (entry.shortfall <= 0) this.roomy -= 1;
    assert(this.roomy >= 0, 'the runners with room are counted');
    this.#entries.delete(allocation);
    this.#heap.remove(entry);
    assert(this.#heap.length === this.#entries.size, 'the heap holds every runner that has an entry');
  }
}

const KEPT = { most: 32, type: Shortfalls };
/** How many runners are compared for a kind whose order is not kept. */
const SAMPLE = 256;
/** The quick search for room continues while it has seen at most this many more runners without room than with. */
const TOLERATED_FULL = 16;

/**
 * Returns a function that orders runners by shortfall during one call of the scheduler. Ordering many runners takes
 * milliseconds, so the function does that for at most one new kind. For further kinds it compares a sample, which stays
 * the same while no runner comes or goes.
 */
export function shortfallsIn(index: ClusterState['runnerIndex']): (need: PlacementNeed) => Shortfalls {
  const { list } = index;
  let hasOrdered = false;
  return (need) => {
    if (list.length <= COMPARE_ALL_UP_TO) return new Shortfalls(list, need);
    const known = index.view(KEPT, need.key);
    if (known !== null) return known;
    const among = index.labelled(need, list.length) ?? list;
    if (index.mayKeep(KEPT) && (!hasOrdered || among.length <= SAMPLE)) {
      hasOrdered ||= among.length > SAMPLE;
      return index.keep(KEPT, need.key, new Shortfalls(among, needForPeriod(need)));
    }
    const sample = new Shortfalls([], need);
    const step = Math.ceil(among.length / SAMPLE);
    // If few runners could run this kind of job, one sample may miss them, so sampling goes on until two are found.
    for (let first = 0; first < step && sample.able < 2; first += 1) {
      for (let at = first; at < among.length; at += step) sample.put(among[at] as Allocation);
    }
    return sample;
  };
}

/**
 * Whether a quick search finds more than `count` runners with room, which spares a cluster with much room from ordering
 * its runners. The search gives up when most runners that it has seen have no room.
 */
export function clearlyFitsOnMoreThan(count: number, runners: readonly Allocation[], need: PlacementNeed): boolean {
  if (runners.length <= count) return false;
  let roomy = 0;
  let full = 0;
  for (const allocation of runners) {
    if (shortfallOf(allocation, need) <= 0) roomy += 1;
    else full += 1;
    if (roomy > count || full > roomy + TOLERATED_FULL) break;
  }
  return roomy > count;
}

/**
 * Returns the largest share of a runner's resources that must still be freed for a demand: zero or less if it fits now,
 * and Infinity if it never will.
 */
export function shortfallOf(allocation: Allocation, need: PlacementNeed): number {
  const { record } = allocation;
  const { demand } = need;
  const free = unclaimed(allocation);
  if (!fits(demand, record.total) || !admits(allocation, need, need.now)) return Infinity;
  return Math.max(
    shortfallShare(demand.cpuMilli, free.cpuMilli, record.total.cpuMilli),
    shortfallShare(demand.memoryBytes, free.memoryBytes, record.total.memoryBytes),
    shortfallShare(demand.gpu, free.gpu, record.total.gpu),
    shortfallShare(demand.diskBytes, free.diskBytes, record.total.diskBytes),
    customShortfall(allocation, demand),
  );
}

function customShortfall(allocation: Allocation, { custom }: Resources): number {
  const { total } = allocation.record;
  const free = unclaimed(allocation);
  let shortfall = -1;
  for (const name in custom) {
    const wanted = amountOf(custom, name);
    if (wanted > amountOf(total.custom, name)) return Infinity;
    shortfall = Math.max(shortfall, shortfallShare(wanted, amountOf(free.custom, name), amountOf(total.custom, name)));
  }
  return shortfall;
}

function shortfallShare(demand: number, free: number, total: number): number {
  return demand === 0 ? -1 : (demand - free) / total;
}
