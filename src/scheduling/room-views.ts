import { hasRoom } from '../matching/feasibility.ts';
import { ListedSet, type IndexView } from '../matching/runner-index.ts';
import type { Allocation, ClusterState } from '../state/index.ts';
import { admits, needForPeriod, type PlacementNeed } from './need.ts';
import { COMPARE_ALL_UP_TO } from './rank.ts';

/** The runners for which a condition holds. */
class Selection implements IndexView<Allocation> {
  readonly #selected = new ListedSet<Allocation>();
  readonly #holds: (runner: Allocation) => boolean;

  constructor(among: readonly Allocation[], holds: (runner: Allocation) => boolean) {
    this.#holds = holds;
    for (const runner of among) if (holds(runner)) this.#selected.add(runner);
  }

  get list(): readonly Allocation[] {
    return this.#selected.list;
  }

  put(runner: Allocation): void {
    if (this.#holds(runner)) this.#selected.add(runner);
    else this.#selected.delete(runner);
  }

  remove(runner: Allocation): void {
    this.#selected.delete(runner);
  }
}

/** The views of the runners that have room for one need. */
const BY_NEED = { most: 64, type: Selection };
/**
 * The views of the runners that have some amount of one resource free. Similar needs share a view, so these views also
 * help when there are more needs than `BY_NEED` keeps.
 */
const BY_AMOUNT = { most: 64, type: Selection };
/** Amounts are rounded down to one of this many steps between two powers of two. */
const STEPS = 4;
const RESOURCES = ['gpu', 'cpuMilli', 'memoryBytes', 'diskBytes'] as const;

/** The number of runners that were looked at. */
export interface Effort {
  looks: number;
}

/**
 * Returns all runners that have room for a job with this need, and usually few others. Claims and reservations are
 * ignored. The list is valid until the state changes.
 */
export function mayHaveRoom(
  index: ClusterState['runnerIndex'],
  need: PlacementNeed,
  effort: Effort,
): readonly Allocation[] {
  const known = index.view(BY_NEED, need.key);
  if (known !== null) return known.list;
  const among = narrow(index, need, effort);
  if (among.length <= COMPARE_ALL_UP_TO || !index.mayKeep(BY_NEED)) return among;
  effort.looks += among.length;
  const kept = needForPeriod(need);
  const view = new Selection(among, (runner) => hasRoom(roomAt(runner), kept) && admits(runner, kept, kept.now));
  return index.keep(BY_NEED, need.key, view).list;
}

/** Returns the shortest list of runners that any one resource or constraint of the need leaves. */
function narrow(index: ClusterState['runnerIndex'], need: PlacementNeed, effort: Effort) {
  const { demand } = need;
  let among = index.list;
  for (const resource of RESOURCES) {
    if (demand[resource] <= 0 || among.length <= COMPARE_ALL_UP_TO) continue;
    const step = 2 ** Math.floor(Math.log2(demand[resource])) / STEPS;
    const least = Math.floor(demand[resource] / step) * step;
    const key = `${resource} ${least}`;
    let view = index.view(BY_AMOUNT, key);
    if (view === null && index.mayKeep(BY_AMOUNT)) {
      effort.looks += index.list.length;
      view = index.keep(BY_AMOUNT, key, new Selection(index.list, ({ free }) => free[resource] >= least));
    }
    if (view !== null && view.list.length < among.length) among = view.list;
  }
  return among.length <= COMPARE_ALL_UP_TO ? among : (index.labelled(need, among.length) ?? among);
}

/**
 * Returns the room at a runner. Negative free processors count as 0, because loans do not keep out jobs without
 * processors.
 */
function roomAt({ free, jobs }: Allocation) {
  return { free: free.cpuMilli < 0 ? { ...free, cpuMilli: 0 } : free, attempts: jobs.size };
}
