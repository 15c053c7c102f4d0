import type { JobId } from '../base/ids.ts';
import type { QueuedJob, UnfinishedJob, WaitingJob } from '../jobs/job.ts';
import { depthOf, waitersOf } from '../jobs/nesting.ts';
import { classKey } from './job-classes.ts';
import { orderKey } from './order-key.ts';
import { SortedRun } from './sorted-run.ts';

const NONE: ReadonlySet<JobId> = new Set();

/** An index, derived from the jobs, of which jobs wait for nested jobs and which nested jobs could borrow from them. */
export class NestedJobs {
  readonly #jobs: ReadonlyMap<JobId, UnfinishedJob>;
  readonly #byWaiter = new Map<JobId, Set<JobId>>();
  readonly #lenders = new Set<JobId>();
  readonly #pending = new Map<string, SortedRun<QueuedJob | WaitingJob>>();

  constructor(jobs: ReadonlyMap<JobId, UnfinishedJob>) {
    this.#jobs = jobs;
  }

  /**
   * The lenders: jobs that have a live attempt and unfinished nested jobs, which may borrow their processors. The order
   * differs between replicas.
   */
  get lenders(): ReadonlySet<JobId> {
    return this.#lenders;
  }

  /**
   * The nested jobs that are queued or wait for a permit of their group. Jobs with the same depth and needs share one
   * list, because if one of them cannot borrow, none can.
   */
  get pending(): ReadonlyMap<string, Pick<SortedRun<QueuedJob | WaitingJob>, 'values' | 'size'>> {
    return this.#pending;
  }

  /** Returns the unfinished nested jobs that a job waits for. */
  below(waiter: JobId): ReadonlySet<JobId> {
    return this.#byWaiter.get(waiter) ?? NONE;
  }

  /** Adds a job to the index. */
  enter(job: UnfinishedJob): void {
    if (this.#byWaiter.size > 0 && 'current' in job && this.#byWaiter.has(job.id)) this.#lenders.add(job.id);
    if (depthOf(job) === 0) return;
    for (const id of waitersOf(job)) {
      this.#byWaiter.set(id, (this.#byWaiter.get(id) ?? new Set()).add(job.id));
      const waiter = this.#jobs.get(id);
      if (waiter !== undefined && 'current' in waiter) this.#lenders.add(id);
    }
    if (!isPending(job)) return;
    const key = nestedClassKey(job);
    const run = this.#pending.get(key) ?? new SortedRun();
    run.insert(orderKey(job), job);
    this.#pending.set(key, run);
  }

  /** The reverse of `enter`. */
  leave(job: UnfinishedJob): void {
    if (this.#lenders.size > 0) this.#lenders.delete(job.id);
    if (depthOf(job) === 0) return;
    for (const id of waitersOf(job)) {
      const nested = this.#byWaiter.get(id);
      nested?.delete(job.id);
      if (nested?.size !== 0) continue;
      this.#byWaiter.delete(id);
      this.#lenders.delete(id);
    }
    if (!isPending(job)) return;
    const key = nestedClassKey(job);
    const run = this.#pending.get(key);
    run?.delete(orderKey(job));
    if (run?.size === 0) this.#pending.delete(key);
  }
}

function isPending(job: UnfinishedJob): job is QueuedJob | WaitingJob {
  return job.state === 'queued' || (job.state === 'waiting' && job.why === 'group');
}

function nestedClassKey(job: QueuedJob | WaitingJob): string {
  const { group, queue, project } = job.plan;
  return `${depthOf(job)} ${job.state === 'waiting' ? group : `${queue} ${project} ${classKey(job.plan)}`}`;
}
