import type { JobId } from '../base/ids.ts';
import { orderKey, type Ordered } from './order-key.ts';
import { SortedRun } from './sorted-run.ts';

/**
 * Limits how many jobs of a resource group or group are queued or running at the same time. The others wait in queue
 * order.
 */
export class JobSemaphore<Job extends Ordered> {
  readonly capacity: number;
  /** Jobs that hold a permit: they are queued, have a live attempt, or keep it between their attempts. */
  readonly holders = new Set<JobId>();
  /** The number of permits held by lost attempts that may still be running. */
  leased = 0;
  readonly #waiting = new SortedRun<Job>();

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  /** The number of permits that are in use. */
  get inside(): number {
    return this.holders.size + this.leased;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  get hasRoom(): boolean {
    return this.inside < this.capacity;
  }

  get isIdle(): boolean {
    return this.inside === 0 && this.#waiting.size === 0;
  }

  wait(job: Job): void {
    this.#waiting.insert(orderKey(job), job);
  }

  remove(job: Job): boolean {
    return this.#waiting.delete(orderKey(job));
  }

  /** Returns the next waiting job, or null if none waits or no permit is free. */
  next(): Job | null {
    return this.hasRoom ? (this.#waiting.first() ?? null) : null;
  }

  /** Returns the number of jobs that wait ahead of the given job. */
  ahead(job: Job): number {
    return this.#waiting.rank(orderKey(job));
  }
}
