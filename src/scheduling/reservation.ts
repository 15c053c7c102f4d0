import type { Timestamp } from '../base/time.ts';
import { fits, type Resources } from '../resources/resources.ts';
import type { Allocation, ClusterState } from '../state/index.ts';
import type { JobRequirements } from '../matching/feasibility.ts';
import { CLASSES_PER_LANE } from '../queue/front-classes.ts';
import type { Lane } from '../queue/lane.ts';
import type { QueuedJob } from '../jobs/job.ts';
import { type PlacementNeed, needOf } from './need.ts';
import { clearlyFitsOnMoreThan, shortfallOf, shortfallsIn } from './shortfalls.ts';

/**
 * A runner is reserved for a job that has waited longer than this and that is next, or nearly next, in fair-share
 * order.
 */
export const RESERVE_AFTER_MS = 60_000;
/**
 * At most one in this many runners is reserved, rounded up. That applies both to all runners and to those that could
 * run one kind of job.
 */
const RUNNERS_PER_RESERVATION = 8;
/** The maximum number of runners that are reserved for one kind of job. */
const MOST_RESERVED = 128;
/** The maximum size of the sample of runners with which `isAmongNearest` compares the shortfall of a runner. */
const COMPARED = 256;
/** The maximum number of kinds for which one call reserves runners. */
const MOST_KINDS = 8;

/** The lanes whose first job is next, or nearly next, in fair-share order. */
export interface NearTurns {
  readonly next: Lane;
  /**
   * Returns `next` if it is the turn of this class, `near` if it soon will be, and otherwise null. A class that a limit
   * blocks gets null too, except that it gets `near` if it is in the next lane and the block is temporary.
   */
  turnOf(lane: Lane, jobClass: JobRequirements): 'next' | 'near' | null;
}

/** A reserved runner, which accepts no job that needs less of any resource than `demand`. */
export interface RunnerReservation {
  readonly allocation: Allocation;
  readonly demand: Resources;
}

/** Jobs of one class with the same `PlacementNeed`, the first of which has waited for `RESERVE_AFTER_MS` or more. */
interface Kind {
  readonly wanted: PlacementNeed;
  /** `next` if one of them is next in fair-share order. */
  readonly turn: 'next' | 'near';
  readonly waitingSince: Timestamp;
  /** The number of these jobs. Counting stops once `MOST_RESERVED` is reached. */
  jobs: number;
}

type Cluster = Pick<ClusterState, 'cluster' | 'queue' | 'turns' | 'allocationList' | 'runnerIndex'>;

/**
 * Chooses runners to reserve for large jobs that smaller jobs keep overtaking. It picks the runners with the smallest
 * shortfall (see `shortfallOf`). A reserved runner keeps its free resources, so it is picked again in the next call.
 * Any job that needs at least the reserved demand may use the runner in its turn.
 * @param limit the maximum number of placements in this call: a job that fits on more runners than this needs no
 *   reservation
 */
export function chooseReservations(
  state: Cluster,
  near: NearTurns,
  priority: number,
  limit: number,
): readonly RunnerReservation[] {
  const { cluster, allocationList } = state;
  if (cluster === null) return [];
  const kinds = passedKinds(state, near, priority, cluster.clock - RESERVE_AFTER_MS).filter(
    ({ wanted }) => !clearlyFitsOnMoreThan(limit, allocationList, wanted),
  );
  if (kinds.length === 0) return [];
  const shortfallsFor = shortfallsIn(state.runnerIndex);
  const choices = kinds.map((kind) => {
    const shortfalls = shortfallsFor(kind.wanted);
    const isNeeded = shortfalls.roomy <= limit && (shortfalls.able > 1 || reservesOnlyRunner(kind, cluster.clock));
    const nearest = isNeeded ? shortfalls.nearest(mostOf(shortfalls.able)) : [];
    return { kind, nearest, untried: nearest.values() };
  });
  const most = Math.ceil(allocationList.length / RUNNERS_PER_RESERVATION);
  const kept = new Map<Allocation, Resources>();
  // Each kind gets one runner, then a second one, and so on, so that no kind takes them all.
  for (let round = 0; choices.some(({ nearest }) => round < nearest.length); round += 1) {
    for (const { kind, nearest, untried } of choices) {
      if (round >= Math.min(kind.jobs, nearest.length) || kept.size >= most) continue;
      const allocation = untried.find((one) => !kept.has(one));
      if (allocation !== undefined) kept.set(allocation, kind.wanted.demand);
    }
  }
  return [...kept].map(([allocation, demand]) => ({ allocation, demand }));
}

/**
 * Returns the demands for which one runner is reserved. As in `chooseReservations`, it is reserved if few enough
 * runners have a smaller shortfall.
 * @param only the allocation that the runner is about to have
 */
export function reservedDemandsOf(
  only: Allocation,
  state: Cluster,
  near: NearTurns,
  priority: number,
): readonly Resources[] {
  const { cluster, allocationList } = state;
  if (cluster === null) return [];
  const kinds = passedKinds(state, near, priority, cluster.clock - RESERVE_AFTER_MS);
  const { clock } = cluster;
  return kinds.filter((kind) => isAmongNearest(only, allocationList, kind, clock)).map(({ wanted }) => wanted.demand);
}

/** Whether a job may use a runner that is reserved for the demand `kept`. */
export function mayUse(kept: Resources, { demand }: Pick<JobRequirements, 'demand'>): boolean {
  return fits(kept, demand);
}

function mostOf(able: number): number {
  return Math.min(MOST_RESERVED, Math.ceil(able / RUNNERS_PER_RESERVATION));
}

/**
 * Whether to reserve the only runner that could run this kind of job, although other jobs may have nowhere else to go.
 * Unless a job of the kind is next, the runner alternates: it is reserved for one minute, then open for two, then
 * reserved for four, and so on. So both large and small jobs get it eventually, however long the current jobs run.
 */
function reservesOnlyRunner({ turn, waitingSince }: Kind, now: Timestamp): boolean {
  return turn === 'next' || Math.floor(Math.log2((now - waitingSince) / RESERVE_AFTER_MS)) % 2 === 0;
}

/**
 * Whether the runner is among those with the smallest shortfall. If there are many runners, it is compared with a
 * sample. A needless reservation does little harm, because the leader fills the idle runner in its next round.
 */
function isAmongNearest(only: Allocation, allocations: readonly Allocation[], kind: Kind, now: Timestamp): boolean {
  const shortfall = shortfallOf(only, kind.wanted);
  if (shortfall === Infinity) return false;
  const step = Math.ceil(allocations.length / COMPARED);
  const most = Math.min(kind.jobs, mostOf(allocations.length));
  let nearer = 0;
  let others = 0;
  for (let at = 0; at < allocations.length; at += step) {
    const other = allocations[at] as Allocation;
    if (other.record.id === only.record.id) continue;
    const otherShortfall = shortfallOf(other, kind.wanted);
    if (otherShortfall !== Infinity) others += step;
    if (otherShortfall < shortfall || (otherShortfall === shortfall && other.tieBreaker < only.tieBreaker))
      nearer += step;
    if (nearer >= most) return false;
  }
  return others > 0 || reservesOnlyRunner(kind, now);
}

/** Returns the kinds that jobs with smaller demands keep passing, the longest waiting first. */
function passedKinds(state: Cluster, near: NearTurns, priority: number, since: Timestamp): Kind[] {
  return kindsThatWait(state, near, priority, since)
    .filter(({ wanted }) => isOvertaken(state.queue, wanted))
    .toSorted((a, b) => a.waitingSince - b.waitingSince)
    .slice(0, MOST_KINDS);
}

function isOvertaken(queue: Cluster['queue'], wanted: JobRequirements): boolean {
  if (!queue.mayHaveDemand((demand) => !mayUse(wanted.demand, { demand }))) return false;
  for (const { lanes } of queue.queues.values()) {
    for (const { classes } of lanes.values()) {
      for (const other of classes.head(CLASSES_PER_LANE)) if (!mayUse(wanted.demand, other)) return true;
    }
  }
  return false;
}

function kindsThatWait(state: Cluster, near: NearTurns, priority: number, since: Timestamp): Kind[] {
  const hasWaited = (first: QueuedJob | undefined): boolean =>
    first !== undefined && first.plan.priority === priority && first.queuedAt <= since && first.claim === undefined;
  const next = near.next.classes
    .head(CLASSES_PER_LANE)
    .filter((jobClass) => hasWaited(jobClass.jobs.first()) && near.turnOf(near.next, jobClass) === 'next');
  const nextKeys = new Set(next.map(({ key }) => key));
  const kinds: Kind[] = [];
  for (const sameClass of state.turns.frontClasses().ofPriority(priority)) {
    // Workers may distinguish jobs of one class by their project and timeout, so a class can yield several kinds.
    const byNeed = new Map<string, Kind>();
    let jobs = 0;
    for (const { lane, jobClass, first } of sameClass.values()) {
      if (first.queuedAt > since || jobs >= MOST_RESERVED) break;
      if (!hasWaited(first) || near.turnOf(lane, jobClass) === null) continue;
      const turn = nextKeys.has(jobClass.key) ? 'next' : 'near';
      const wanted = needOf(state, jobClass, first.plan);
      const kind = byNeed.get(wanted.key) ?? { wanted, turn, waitingSince: first.queuedAt, jobs: 0 };
      byNeed.set(wanted.key, kind);
      jobs += jobClass.jobs.size;
      kind.jobs += jobClass.jobs.size;
    }
    kinds.push(...byNeed.values());
  }
  return kinds;
}
