import { unreachable } from '../base/errors.ts';
import type { QueueSettings } from '../jobs/queue-settings.ts';
import type { Warmth } from '../matching/warm-runners.ts';
import { amountOf, type Resources } from '../resources/resources.ts';

/** Returns a uniformly distributed number in [0, 1). */
export type Random = () => number;

/** The resources of a runner, as the scheduler offers them to jobs. */
export interface Offer {
  readonly total: Resources;
  readonly free: Resources;
  readonly attempts: number;
}

/**
 * Up to this number of candidates, all are compared. With more, two random ones are compared: the load is nearly as
 * even, at a constant cost.
 */
export const COMPARE_ALL_UP_TO = 32;
/** The maximum number of random probes to find two runners with room. If none is found, the caller uses an index. */
const PROBES = 16;
/** When spreading, a runner counts as this much less used for each large image, tree or cache of a job that it has. */
const LARGE_SAVING = 0.25;
/**
 * The maximum saving for files. Without it, jobs with several caches would fill one runner while the others are idle.
 */
const SAVING_MAX = 0.5;
/** The saving for any image, tree or cache. It is so small that it decides only between equally used runners. */
const TIE_SAVING = 1e-9;

/** Returns up to two random runners that can take a job. */
export function probe<Runner>(
  runners: readonly Runner[],
  canTake: (runner: Runner) => boolean,
  random: Random,
): Runner[] {
  const found: Runner[] = [];
  for (let probes = 0; probes < PROBES && found.length < 2; probes += 1) {
    const runner = runners[Math.floor(random() * runners.length)];
    if (runner !== undefined && runner !== found[0] && canTake(runner)) found.push(runner);
  }
  return found;
}

/**
 * Returns by how much the cost of a runner is lower because it has files of the job. With the strategy `pack`, files
 * only break ties.
 */
export function savingOf(warmth: Warmth | undefined, strategy: QueueSettings['strategy']): number {
  if (warmth === undefined) return 0;
  const saving = strategy === 'spread' ? Math.min(warmth.large * LARGE_SAVING, SAVING_MAX) : 0;
  return saving + (warmth.large + warmth.small) * TIE_SAVING;
}

/**
 * Returns the share of the scarcest resource that is in use once the job is placed. Spreading minimizes it, and packing
 * maximizes it.
 */
function takenShare({ total, free }: Offer, demand: Resources): number {
  let share = Math.max(
    part(total.cpuMilli, free.cpuMilli, demand.cpuMilli),
    part(total.memoryBytes, free.memoryBytes, demand.memoryBytes),
    part(total.gpu, free.gpu, demand.gpu),
    part(total.diskBytes, free.diskBytes, demand.diskBytes),
  );
  for (const name of Object.keys(demand.custom)) {
    const wanted = amountOf(demand.custom, name);
    share = Math.max(share, part(amountOf(total.custom, name), amountOf(free.custom, name), wanted));
  }
  return share;
}

/** Returns the cost of a placement. Runners that the strategy prefers cost less. */
export function costAt(offer: Offer, demand: Resources, strategy: QueueSettings['strategy']): number {
  const share = takenShare(offer, demand);
  switch (strategy) {
    case 'spread':
      return share;
    case 'pack':
      return -share;
    default:
      return unreachable(strategy);
  }
}

/**
 * Returns the candidate with the lowest cost, or null if there is none. Ties go to the one with the fewest attempts,
 * and then to a random one.
 */
export function pickBest<Candidate extends Offer>(
  candidates: readonly Candidate[],
  costOf: (candidate: Candidate) => number,
  random: Random,
): Candidate | null {
  let best: Candidate | null = null;
  let bestCost = 0;
  let equals = 0;
  for (const candidate of candidates) {
    const cost = costOf(candidate);
    const order = best === null ? -1 : cost - bestCost || candidate.attempts - best.attempts;
    if (order > 0) continue;
    equals = order === 0 ? equals + 1 : 1;
    if (order === 0 && random() * equals >= 1) continue;
    best = candidate;
    bestCost = cost;
  }
  return best;
}

function part(total: number, free: number, demand: number): number {
  return total === 0 ? 0 : (total - free + demand) / total;
}
