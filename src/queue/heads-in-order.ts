import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import { type JobClass, orderKey } from './lane.ts';
import { MergedQueue } from './merged-queue.ts';

/** The next job of a class. */
export interface Head {
  readonly jobClass: JobClass;
  readonly job: QueuedJob;
  readonly key: number;
  /** The jobs after this one. Null for the first job of the class: most classes are never opened. */
  readonly rest: Iterator<QueuedJob, undefined> | null;
}

/**
 * Iterates over the jobs of a lane in order, by merging its classes. A class is opened only when its first job is
 * reached. The lane must not change during the iteration.
 */
export class HeadsInOrder {
  readonly #heads: MergedQueue<Head>;

  /** @param classes in the order of their first jobs */
  constructor(classes: Iterable<JobClass, undefined>) {
    this.#heads = new MergedQueue(firstHeads(classes), (a, b) => a.key - b.key);
  }

  /** Returns the first head. It stays the same until it is advanced or dropped. */
  next(): Head | null {
    return this.#heads.peek() ?? null;
  }

  /** Moves on to the next job of its class. */
  advance(head: Head): void {
    this.drop(head);
    const { jobClass } = head;
    const rest = head.rest ?? withoutFirst(jobClass.jobs.values());
    const { value: job } = rest.next();
    if (job !== undefined) this.#heads.push({ jobClass, job, key: orderKey(job), rest });
  }

  /** Skips the remaining jobs of its class. */
  drop(head: Head): void {
    assert(this.#heads.pop() === head, 'only the first head can be taken');
  }
}

function* firstHeads(classes: Iterable<JobClass, undefined>): Generator<Head, undefined> {
  for (const jobClass of classes) {
    const job = jobClass.jobs.first();
    assert(job !== undefined, 'a class of a lane holds a job');
    yield { jobClass, job, key: orderKey(job), rest: null };
  }
  return undefined;
}

function withoutFirst(jobs: Iterator<QueuedJob, undefined>): Iterator<QueuedJob, undefined> {
  jobs.next();
  return jobs;
}
