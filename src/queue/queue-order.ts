import { assert } from '../base/errors.ts';
import { LIMITS } from '../base/limits.ts';
import type { QueuedJob } from '../jobs/job.ts';
import type { JobPlan } from '../jobs/plan.ts';
import type { JobClass } from './job-classes.ts';
import { Lane, type SharedClasses } from './lane.ts';
import { firstKeyOf } from './order-key.ts';
import { SortedRun } from './sorted-run.ts';

/** The queued jobs of one queue. */
export interface QueueOfLanes {
  readonly name: string;
  /** The lanes, by project. */
  readonly lanes: ReadonlyMap<string, Lane>;
  readonly size: number;
  readonly priorities: Pick<PriorityCounts, 'highest'>;
}

interface Mutable extends QueueOfLanes {
  readonly lanes: Map<string, Lane>;
  readonly sizes: Map<string, number>;
  readonly priorities: PriorityCounts;
  size: number;
}

/** All queued jobs by queue and project. `FairShareOrder` decides which of them is next. */
export class JobQueue {
  readonly #queues = new Map<string, Mutable>();
  /** All lanes, for random sampling. */
  readonly #lanes = new SortedRun<Lane>();
  readonly #sharedClasses: SharedClasses = new Map();
  readonly #priorities = new PriorityCounts();
  #lanesMade = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The highest priority of any job, or -1 if nothing is queued. */
  get highestPriority(): number {
    return this.#priorities.highest;
  }

  get laneCount(): number {
    return this.#lanes.size;
  }

  /** The number of different classes, which lanes share. */
  get classCount(): number {
    return this.#sharedClasses.size;
  }

  /**
   * Whether `isWanted` may hold for the demand of a queued job. With more classes than lanes, returns true unchecked.
   */
  mayHaveDemand(isWanted: (demand: JobPlan['demand']) => boolean): boolean {
    return (
      this.#sharedClasses.size > this.#lanes.size || this.#sharedClasses.values().some(({ demand }) => isWanted(demand))
    );
  }

  /** Whether `isWanted` may hold for a class of queued jobs. With more than `most` classes, returns true unchecked. */
  mayHaveClass(isWanted: (jobClass: Pick<JobClass, 'demand' | 'constraints'>) => boolean, most: number): boolean {
    return this.#sharedClasses.size > most || this.#sharedClasses.values().some(isWanted);
  }

  get queues(): ReadonlyMap<string, QueueOfLanes> {
    return this.#queues;
  }

  sizeOfLane(queue: string, project: string): number {
    return this.#queues.get(queue)?.sizes.get(project) ?? 0;
  }

  add(job: QueuedJob): void {
    const { queue: name, project, priority } = job.plan;
    const queue = this.#queues.get(name) ?? emptyQueue(name);
    this.#queues.set(name, queue);
    const lane = queue.lanes.get(project) ?? this.#openLane(queue, project);
    lane.add(job);
    this.#size += 1;
    queue.size += 1;
    queue.sizes.set(project, (queue.sizes.get(project) ?? 0) + 1);
    queue.priorities.add(priority);
    this.#priorities.add(priority);
  }

  remove(job: QueuedJob): void {
    const { queue: name, project, priority } = job.plan;
    const queue = this.#queues.get(name);
    const lane = queue?.lanes.get(project);
    assert(queue !== undefined && lane !== undefined, 'a queued job is in the queue');
    lane.remove(job);
    this.#size -= 1;
    queue.size -= 1;
    const left = (queue.sizes.get(project) ?? 0) - 1;
    assert(left >= 0, 'a lane counts its jobs');
    if (left > 0) queue.sizes.set(project, left);
    else this.#closeLane(queue, lane);
    assert(queue.size > 0 || queue.lanes.size === 0, 'an empty queue has no lanes');
    if (queue.size === 0) this.#queues.delete(name);
    queue.priorities.remove(priority);
    this.#priorities.remove(priority);
  }

  /**
   * Returns the number of jobs that certainly come before the given job: those of higher priority, and those that its
   * lane puts first.
   */
  ahead(job: QueuedJob): number {
    const { queue, project, priority } = job.plan;
    const own = this.#queues.get(queue)?.lanes.get(project);
    let ahead = 0;
    for (const lane of this.#lanes.values()) ahead += lane === own ? lane.ahead(job) : lane.rank(firstKeyOf(priority));
    return ahead;
  }

  /**
   * Returns the oldest queued job in the projects that `sees` accepts, or null if there is none.
   * @param candidates the maximum number of jobs to compare; beyond it, the result may not be the oldest
   */
  oldest(candidates: number, sees: (project: string) => boolean = () => true): QueuedJob | null {
    let oldest: QueuedJob | null = null;
    let left = candidates;
    for (const lane of this.#lanes.values()) {
      for (const job of lane.oldest()) {
        if (!sees(job.plan.project)) break;
        if (oldest === null || job.sequence < oldest.sequence) oldest = job;
        left -= 1;
        if (left === 0) return oldest;
      }
    }
    return oldest;
  }

  /**
   * Returns a random lane.
   * @param draw in [0, 1)
   */
  sampleLane(draw: number): Lane | undefined {
    return this.#lanes.sample(draw);
  }

  /** Yields all jobs, in order only within each class. */
  *all(): Generator<QueuedJob, undefined> {
    for (const lane of this.#lanes.values()) yield* lane.all();
    return undefined;
  }

  #openLane(queue: Mutable, project: string): Lane {
    this.#lanesMade += 1;
    const lane = new Lane({ queue: queue.name, project }, this.#lanesMade, this.#sharedClasses);
    queue.lanes.set(project, lane);
    this.#lanes.insert(lane.number, lane);
    return lane;
  }

  #closeLane(queue: Mutable, lane: Lane): void {
    queue.lanes.delete(lane.project);
    queue.sizes.delete(lane.project);
    this.#lanes.delete(lane.number);
  }
}

function emptyQueue(name: string): Mutable {
  return { name, lanes: new Map(), sizes: new Map(), priorities: new PriorityCounts(), size: 0 };
}

/** Counts jobs by priority. */
class PriorityCounts {
  readonly #counts = new Uint32Array(LIMITS.priorityMax + 1);
  #highest = -1;

  /** The highest priority of any job, or -1 if there is none. */
  get highest(): number {
    return this.#highest;
  }

  add(priority: number): void {
    this.#counts[priority] = (this.#counts[priority] ?? 0) + 1;
    this.#highest = Math.max(this.#highest, priority);
  }

  remove(priority: number): void {
    const left = (this.#counts[priority] ?? 0) - 1;
    this.#counts[priority] = left;
    if (left === 0 && priority === this.#highest) this.#highest = this.#counts.findLastIndex((count) => count > 0);
  }
}
