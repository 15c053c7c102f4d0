import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { formatConstraint } from '../resources/constraint.ts';
import { orderKey } from './order-key.ts';
import { SortedRun } from './sorted-run.ts';

/** Jobs with the same demand, constraints and precaution: if one of them does not fit on a runner, none does. */
export interface JobClass {
  /** The key of the class, which is the same in all lanes. */
  readonly key: string;
  readonly demand: JobPlan['demand'];
  readonly constraints: JobPlan['constraints'];
  readonly jobs: SortedRun<QueuedJob>;
}

/**
 * Queued jobs in order, grouped by class, so that the scheduler can skip a million jobs that fit nowhere in one step.
 */
export class JobClasses {
  readonly #byKey = new Map<string, JobClass>();
  readonly #byFirst = new SortedRun<JobClass>();

  /** The classes that have jobs, in the order in which they were opened. */
  get byKey(): ReadonlyMap<string, JobClass> {
    return this.#byKey;
  }

  /** The same classes, in the order of their first jobs. */
  get byFirst(): Pick<SortedRun<JobClass>, 'values' | 'first' | 'head' | 'sample' | 'size'> {
    return this.#byFirst;
  }

  /** Adds a job and returns its class. */
  add(job: QueuedJob): JobClass {
    const jobClass = this.#classFor(job.plan);
    const first = jobClass.jobs.firstKey();
    jobClass.jobs.insert(orderKey(job), job);
    this.#moveClass(jobClass, first);
    return jobClass;
  }

  /** Removes a job and returns its class, which may be empty now. */
  remove(job: QueuedJob): JobClass {
    const jobClass = this.#byKey.get(classKey(job.plan));
    const first = jobClass?.jobs.firstKey();
    assert(jobClass?.jobs.delete(orderKey(job)) === true, 'a queued job is in the queue');
    this.#moveClass(jobClass, first);
    if (jobClass.jobs.size === 0) this.#byKey.delete(jobClass.key);
    return jobClass;
  }

  /** Returns the number of jobs with a smaller order key. */
  rank(key: number): number {
    let rank = 0;
    for (const { jobs } of this.#byKey.values()) rank += jobs.rank(key);
    return rank;
  }

  #classFor(plan: JobPlan): JobClass {
    const key = classKey(plan);
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;
    const made: JobClass = { key, demand: plan.demand, constraints: plan.constraints, jobs: new SortedRun() };
    this.#byKey.set(key, made);
    return made;
  }

  #moveClass(jobClass: JobClass, before: number | undefined): void {
    const now = jobClass.jobs.firstKey();
    if (now === before) return;
    if (before !== undefined) this.#byFirst.delete(before);
    if (now !== undefined) this.#byFirst.insert(now, jobClass);
  }
}

/** Returns a key that is equal for the jobs of one class. */
export function classKey({ demand, constraints, precaution }: JobPlan): string {
  const { cpuMilli, memoryBytes, gpu, diskBytes, custom } = demand;
  let key = `${cpuMilli} ${memoryBytes} ${gpu} ${diskBytes}`;
  for (const name of Object.keys(custom).toSorted()) key += ` ${name}=${custom[name]}`;
  for (const constraint of constraints) key += `\n${formatConstraint(constraint)}`;
  return precaution === undefined ? key : `${key}\n${precaution.kind}`;
}
