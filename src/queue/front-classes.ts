import type { QueuedJob } from '../jobs/job.ts';
import { type HeapEntry, IndexedHeap } from './indexed-heap.ts';
import type { JobClass } from './job-classes.ts';
import type { Lane } from './lane.ts';

/** How many classes at the front of each lane are considered. */
export const CLASSES_PER_LANE = 8;

/** A class at the front of a lane, with its first job. */
export interface FrontClass extends HeapEntry {
  readonly lane: Lane;
  readonly jobClass: JobClass;
  readonly first: QueuedJob;
}

type SameClass = IndexedHeap<FrontClass>;

/** The classes at the front of all lanes, so that the longest waiting job of each class is found without a search. */
export class FrontClasses {
  /** The front classes, indexed by the priority of their first jobs and then by the key of the class. */
  readonly #byPriority = new Map<number, Map<string, SameClass>>();

  /** Adds the front classes of a lane, and returns the entries to pass to `remove` when the lane has changed. */
  add(lane: Lane): readonly FrontClass[] {
    const added: FrontClass[] = [];
    for (const jobClass of lane.classes.head(CLASSES_PER_LANE)) {
      const first = jobClass.jobs.first();
      if (first === undefined) continue;
      const front: FrontClass = { lane, jobClass, first, heapIndex: -1 };
      this.#sameAs(front).put(front);
      added.push(front);
    }
    return added;
  }

  remove(fronts: readonly FrontClass[]): void {
    for (const front of fronts) {
      const { priority } = front.first.plan;
      const same = this.#sameAs(front);
      same.remove(front);
      if (same.length > 0) continue;
      const classes = this.#byPriority.get(priority);
      classes?.delete(front.jobClass.key);
      if (classes?.size === 0) this.#byPriority.delete(priority);
    }
  }

  /**
   * Returns one heap for each class whose first job in some lane has this priority. Each heap has the longest waiting
   * entry first.
   */
  ofPriority(priority: number): Iterable<Pick<SameClass, 'values'>> {
    return this.#byPriority.get(priority)?.values() ?? [];
  }

  #sameAs({ first, jobClass }: FrontClass): SameClass {
    const classes = this.#byPriority.get(first.plan.priority) ?? new Map<string, SameClass>();
    this.#byPriority.set(first.plan.priority, classes);
    const same =
      classes.get(jobClass.key) ?? new IndexedHeap<FrontClass>((a, b) => a.first.queuedAt - b.first.queuedAt);
    classes.set(jobClass.key, same);
    return same;
  }
}
