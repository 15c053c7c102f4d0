import { assert } from '../base/errors.ts';
import type { JobId, NodeId } from '../base/ids.ts';
import type { LiveJob } from '../jobs/job.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { add, fits, type Resources, subtract } from '../resources/resources.ts';
import { type Allocation, type ClusterState, type Command, isLive } from '../state/index.ts';
import { schedule } from './place.ts';
import type { Random } from './rank.ts';

// Overview: the early assignment of successors.
//
// A very short job runs for less time than it takes to commit its end, so its runner would be idle between jobs. Such a
// runner therefore gets more jobs than fit. Each extra job is the successor of one attempt (`takesOverFrom`), and
// starts when that attempt ends, without waiting for a commit. A successor can have a successor, which forms a chain.
//
// 1. `node/worker/attempts/reports.ts` reports ended attempts, and asks for successors if all of them were short.
// 2. `node/server/replica/attempt-reports.ts` calls `followOn`, and proposes its assignments together with the ends.
//    `followOn` first fills the free resources, and then appends each further job to the shortest chain that it fits.
// 3. The command `assign` checks each successor again (`checkSuccession` in `src/state/placement/placement.ts`).
// 4. `node/worker/attempts/start-queue.ts` lets the successor wait. If it needs no files, secrets or devices, it waits
//    in the runner process (`node/runner/attempts/successors.ts`), which starts it without a message from the node.
// 5. The successor starts when its predecessor has ended on the machine. The entry that ends the predecessor gives its
//    resources to the successor (`src/state/tables/change-set.ts`).
// 6. If the predecessor has not ended after `HAND_BACK_AFTER_MS`, the start queue proposes `handBack`. The job returns
//    to its place in the queue, and the assignment does not count as an attempt.
//
// Invariants:
// - An attempt has at most one successor, which is on the same runner and needs no more resources than it does.
// - A successor has no resources of its own until it takes over, but counts for its queue and project at once.
// - No other job can get the resources between the end of an attempt and the takeover, because both are in one entry.
//   If a successor leaves the middle of a chain, its own successor waits for the attempt before it.
// - Only the successor's own runner hands it back, so the early start cannot race with a decision of the leader. A
//   successor that waits in the runner process is handed back only after that process has confirmed its withdrawal.
// - Once the hand-back is proposed, the successor does not start while its job is unchanged. The command may still be
//   applied, and is refused if the job has changed.
//
// If the node's process dies, the runner process starts only successors that have waited for less than
// `successorWaitMs`, and drops the waiting ones when a node connects again. That node hands back every job that is
// still a successor and that the runner process has not started, because it cannot know which hand-backs were proposed
// before. If the runner process or the machine dies, successors are lost like the other attempts of that runner.

/**
 * The number of successors that one runner should have, which is divided among its chains. It is about the number of
 * short jobs that end within a few log entries.
 */
const AHEAD_TOGETHER = { some: 16, many: 32 } as const;
/**
 * The maximum number of waiting jobs in one chain. If an attempt turns out to run for long, the jobs after it have to
 * be handed back.
 */
const AHEAD_EACH = { some: 6, many: 16 } as const;

type Assign = Extract<Command, { kind: 'assign' }>;

export interface FollowOnOptions {
  readonly random: Random;
  /**
   * `some`: jobs on this runner are short, so more are assigned than fit. Each extra one waits for another to end.
   * `many`: they are so short that a log entry costs as much as several of them.
   */
  readonly ahead: 'many' | 'some' | 'none';
}

/**
 * Returns the jobs to start in the resources that the ending jobs free on a runner. They are proposed together with the
 * ends, in queue order, and leave out resources that a waiting successor takes over. As with any placement, `apply`
 * refuses an assignment if the job or the resources were taken first; the leader's scheduler then handles the job.
 */
export function followOn(
  state: ClusterState,
  runner: NodeId,
  ending: readonly JobId[],
  { random, ahead }: FollowOnOptions,
): readonly Assign[] {
  const allocation = state.allocations.get(runner);
  if (allocation === undefined || state.queue.size === 0) return [];
  const ends = new Set(ending);
  const room = freedResources(state, allocation, ends);
  // A runner with claims gets no successors, because they would take the resources that preemption frees for the
  // claiming jobs.
  const isClaimed = allocation.claims !== undefined;
  const depth = ahead === 'none' || isClaimed ? 0 : depthFor(room.chains.length + room.freed.length, ahead);
  const wanted = room.chains.flatMap(({ isQuick, waiting, demand }) =>
    isQuick && waiting < depth ? times(depth - waiting, demand) : [],
  );
  wanted.push(...room.freed.flatMap((demand) => times(depth, demand)));
  const free = wanted.reduce(add, room.free);
  const only = { ...allocation, free, jobs: room.staying };
  const jobsLeft = (allocation.record.worker?.jobsLeft ?? Infinity) - allocation.jobs.size;
  const limit = Math.min(jobsLeft, ends.size + wanted.length);
  const chosen = schedule(state, { limit, random, ending: room.plans, only });
  return depth === 0 ? chosen : appendToChains(state, room, chosen, { depth, places: ends.size });
}

/** Returns how many jobs may wait in each chain of a runner with this many chains. */
function depthFor(rooms: number, ahead: 'many' | 'some'): number {
  return Math.min(AHEAD_EACH[ahead], Math.max(1, Math.ceil(AHEAD_TOGETHER[ahead] / Math.max(rooms, 1))));
}

function times<Value>(count: number, value: Value): Value[] {
  return Array.from({ length: count }, () => value);
}

/** Attempts that use the same resources one after another. */
interface Chain {
  last: JobId;
  /** The demand of the last attempt. */
  demand: Resources;
  /** The number of jobs after the first one. */
  waiting: number;
  /** Whether the first attempt may end soon, so that successors are appended. A reported start rules that out. */
  readonly isQuick: boolean;
}

interface FreedResources {
  readonly free: Resources;
  readonly staying: Set<JobId>;
  readonly chains: readonly Chain[];
  /** The demands of ending jobs without a successor. */
  readonly freed: readonly Resources[];
  /** The plans of the ending jobs. */
  readonly plans: readonly JobPlan[];
}

function freedResources(state: ClusterState, allocation: Allocation, ending: ReadonlySet<JobId>): FreedResources {
  const chains: Chain[] = [];
  const plans: JobPlan[] = [];
  const freed: Resources[] = [];
  const staying = new Set<JobId>();
  let { free } = allocation;
  for (const id of allocation.jobs) {
    const first = liveJob(state, id);
    if (first === null || first.current.takesOverFrom !== undefined) continue;
    const stays: LiveJob[] = [];
    for (let job: LiveJob | null = first; job !== null; job = liveJob(state, state.successors.get(job.id))) {
      if (ending.has(job.id)) plans.push(job.plan);
      else stays.push(job);
    }
    free = add(free, first.plan.demand);
    for (const job of stays) staying.add(job.id);
    const [head] = stays;
    const last = stays.at(-1);
    if (head === undefined || last === undefined) {
      freed.push(first.plan.demand);
      continue;
    }
    free = subtract(free, head.plan.demand);
    // Fetching inputs and caches may delay a start, so a chain that needs them is not quick.
    const fetchesFiles = stays.some(({ spec }) => spec.inputs !== undefined || spec.caches !== undefined);
    const isQuick = head.state === 'assigned' && last.cancel === null && !fetchesFiles;
    chains.push({ last: last.id, demand: last.plan.demand, waiting: stays.length - 1, isQuick });
  }
  return { free, staying, chains, freed, plans };
}

/** Assigns free resources to jobs as long as there are any, and appends the other jobs to chains. */
function appendToChains(
  state: ClusterState,
  room: FreedResources,
  chosen: readonly Assign[],
  { depth, places }: { readonly depth: number; readonly places: number },
): readonly Assign[] {
  const chains = room.chains.filter(({ isQuick }) => isQuick);
  const commands: Assign[] = [];
  let { free } = room;
  let placed = 0;
  for (const command of chosen) {
    const job = state.jobs.get(command.job);
    assert(job !== undefined, 'the scheduler assigns only jobs of the state');
    const { demand } = job.plan;
    if (placed < places && fits(demand, free)) {
      placed += 1;
      free = subtract(free, demand);
      chains.push({ last: job.id, demand, waiting: 0, isQuick: true });
      commands.push(command);
      continue;
    }
    const chain = shortest(chains, demand, depth);
    if (chain === null) continue;
    commands.push({ ...command, takesOverFrom: chain.last });
    chain.last = job.id;
    chain.demand = demand;
    chain.waiting += 1;
  }
  return commands;
}

function shortest(chains: readonly Chain[], demand: Resources, depth: number): Chain | null {
  let best: Chain | null = null;
  for (const chain of chains) {
    if (chain.waiting >= depth || !fits(demand, chain.demand)) continue;
    if (best === null || chain.waiting < best.waiting) best = chain;
  }
  return best;
}

function liveJob({ jobs }: ClusterState, id: JobId | undefined): LiveJob | null {
  const job = id === undefined ? undefined : jobs.get(id);
  return job !== undefined && isLive(job) ? job : null;
}
