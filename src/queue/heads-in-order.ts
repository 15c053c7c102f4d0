import TinyQueue from 'tinyqueue';
import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import type { JobClass } from './job-classes.ts';
import { orderKey } from './order-key.ts';

/** The next job of a class. */
export interface ClassHead {
  readonly jobClass: JobClass;
  readonly job: QueuedJob;
  readonly key: number;
  /**
   * An iterator over the later jobs of the class. It is null for the first job, because most classes are not read
   * further.
   */
  readonly rest: Iterator<QueuedJob, undefined> | null;
}

/**
 * Iterates over jobs by their order keys, by merging their classes. The jobs of a class are read lazily, once its first
 * job is reached. The classes must not change during the iteration.
 */
export class HeadsInOrder {
  readonly #heads: MergedQueue<ClassHead>;

  /** @param classes in the order of their first jobs */
  constructor(classes: Iterable<JobClass, undefined>) {
    this.#heads = new MergedQueue(firstHeads(classes), (a, b) => a.key - b.key);
  }

  /** Returns the first head. It stays the same until it is advanced or dropped. */
  next(): ClassHead | null {
    return this.#heads.peek() ?? null;
  }

  /** Replaces the first head by the next job of the same class, if there is one. */
  advance(head: ClassHead): void {
    this.drop(head);
    const { jobClass } = head;
    const rest = head.rest ?? withoutFirst(jobClass.jobs.values());
    const { value: job } = rest.next();
    if (job !== undefined) this.#heads.push({ jobClass, job, key: orderKey(job), rest });
  }

  /** Removes the first head, and thereby skips all remaining jobs of its class. */
  drop(head: ClassHead): void {
    assert(this.#heads.pop() === head, 'only the first head can be taken');
  }
}

function* firstHeads(classes: Iterable<JobClass, undefined>): Generator<ClassHead, undefined> {
  for (const jobClass of classes) {
    const job = jobClass.jobs.first();
    assert(job !== undefined, 'a listed class holds a job');
    yield { jobClass, job, key: orderKey(job), rest: null };
  }
  return undefined;
}

function withoutFirst(jobs: Iterator<QueuedJob, undefined>): Iterator<QueuedJob, undefined> {
  jobs.next();
  return jobs;
}

/** A priority queue that starts with the values of an ordered source, which it reads only as far as they are needed. */
export class MergedQueue<Value> {
  readonly #source: Iterator<Value, undefined>;
  readonly #compare: (a: Value, b: Value) => number;
  readonly #pushed: TinyQueue<Value>;
  /** The next value of the source. */
  #next: Value | undefined;

  /** @param compare must order all values: no two of them are equal */
  constructor(source: Iterator<Value, undefined>, compare: (a: Value, b: Value) => number) {
    this.#source = source;
    this.#compare = compare;
    this.#pushed = new TinyQueue<Value>([], compare);
    this.#next = source.next().value;
  }

  peek(): Value | undefined {
    return this.#isNextPushed() ? this.#pushed.peek() : this.#next;
  }

  pop(): Value | undefined {
    if (this.#isNextPushed()) return this.#pushed.pop();
    const next = this.#next;
    this.#next = this.#source.next().value;
    return next;
  }

  push(value: Value): void {
    this.#pushed.push(value);
  }

  #isNextPushed(): boolean {
    const pushed = this.#pushed.peek();
    return this.#next === undefined || (pushed !== undefined && this.#compare(pushed, this.#next) < 0);
  }
}
