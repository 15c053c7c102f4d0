import { assert } from '../base/errors.ts';
import type { QueuedJob } from '../jobs/job.ts';
import { DEFAULT_PRIORITY, type JobPlan, ownPriority } from '../jobs/plan.ts';
import { LIMITS } from '../base/limits.ts';
import { formatConstraint } from '../resources/constraint.ts';
import { SortedRun } from './sorted-run.ts';

/** The range of sequence numbers within one priority. Keys stay safe integers, including the priority. */
const SEQUENCES = 2 ** 45;

/** Jobs with the same demand, constraints and precaution: if one of them does not fit on a runner, none does. */
export interface JobClass {
  /** The same in all lanes. */
  readonly key: string;
  readonly demand: JobPlan['demand'];
  readonly constraints: JobPlan['constraints'];
  readonly jobs: SortedRun<QueuedJob>;
}

/** The classes of all lanes by key, with the number of lanes that have jobs of each. */
export type SharedClasses = Map<string, Pick<JobClass, 'demand' | 'constraints'> & { lanes: number }>;

/**
 * The queued jobs of one project in one queue, in order: the highest priority first, then the oldest submission. They
 * are grouped by class, so that the scheduler can skip a million jobs that fit nowhere in one step.
 */
export class Lane {
  readonly queue: string;
  readonly project: string;
  /** Unique for each lane. */
  readonly number: number;
  readonly #classes = new Map<string, JobClass>();
  /** Classes in the order of their first jobs. */
  readonly #byFirst = new SortedRun<JobClass>();
  readonly #sharedClasses: SharedClasses;

  /** @param sharedClasses shared by all lanes, which keep it up to date */
  constructor({ queue, project }: Pick<JobPlan, 'queue' | 'project'>, number: number, sharedClasses: SharedClasses) {
    this.#sharedClasses = sharedClasses;
    this.queue = queue;
    this.project = project;
    this.number = number;
  }

  get classes(): Pick<SortedRun<JobClass>, 'values' | 'head' | 'sample' | 'size'> {
    return this.#byFirst;
  }

  /** Returns null if nothing is queued. */
  first(): { readonly job: QueuedJob; readonly jobClass: JobClass; readonly key: number } | null {
    const jobClass = this.#byFirst.first();
    const job = jobClass?.jobs.first();
    return jobClass === undefined || job === undefined ? null : { job, jobClass, key: orderKey(job) };
  }

  add(job: QueuedJob): void {
    const jobClass = this.#classFor(job.plan);
    const first = jobClass.jobs.firstKey();
    jobClass.jobs.insert(orderKey(job), job);
    this.#moveClass(jobClass, first);
  }

  remove(job: QueuedJob): void {
    const jobClass = this.#classes.get(classKey(job.plan));
    const first = jobClass?.jobs.firstKey();
    assert(jobClass?.jobs.delete(orderKey(job)) === true, 'a queued job is in the queue');
    this.#moveClass(jobClass, first);
    if (jobClass.jobs.size > 0) return;
    this.#classes.delete(jobClass.key);
    const shared = this.#sharedClasses.get(jobClass.key);
    assert(shared !== undefined, 'the classes of all lanes are known');
    shared.lanes -= 1;
    if (shared.lanes === 0) this.#sharedClasses.delete(jobClass.key);
  }

  /** The number of jobs with a smaller key. */
  rank(key: number): number {
    let rank = 0;
    for (const { jobs } of this.#classes.values()) rank += jobs.rank(key);
    return rank;
  }

  /** Yields the oldest job of each class and priority. The oldest job of the lane is one of them. */
  *oldest(): Generator<QueuedJob, undefined> {
    for (const { jobs } of this.#classes.values()) {
      let next = jobs.first();
      while (next !== undefined) {
        yield next;
        next = jobs.valuesFrom(orderKey(next) - next.sequence + SEQUENCES).next().value;
      }
    }
    return undefined;
  }

  /** Yields all jobs, in order only within each class. */
  *all(): Generator<QueuedJob, undefined> {
    for (const { jobs } of this.#classes.values()) yield* jobs.values();
    return undefined;
  }

  #classFor(plan: JobPlan): JobClass {
    const key = classKey(plan);
    const known = this.#classes.get(key);
    if (known !== undefined) return known;
    const { demand, constraints } = plan;
    const made: JobClass = { key, demand, constraints, jobs: new SortedRun() };
    this.#classes.set(key, made);
    const shared = this.#sharedClasses.get(key);
    if (shared === undefined) this.#sharedClasses.set(key, { demand, constraints, lanes: 1 });
    else shared.lanes += 1;
    return made;
  }

  #moveClass(jobClass: JobClass, before: number | undefined): void {
    const now = jobClass.jobs.firstKey();
    if (now === before) return;
    if (before !== undefined) this.#byFirst.delete(before);
    if (now !== undefined) this.#byFirst.insert(now, jobClass);
  }
}

export interface Ordered {
  readonly sequence: number;
  readonly plan: Pick<JobPlan, 'priority' | 'projectPriority'>;
}

/** A unique key that orders the jobs of a lane. Jobs of the default priority are ordered by that in their project. */
export function orderKey({ plan, sequence }: Ordered): number {
  const within = plan.priority === DEFAULT_PRIORITY ? LIMITS.priorityMax - ownPriority(plan) : 0;
  return firstKeyOf(plan.priority) + within * SEQUENCES + sequence;
}

/** The smallest possible key of this priority. It is larger than all keys of higher priorities. */
export function firstKeyOf(priority: number): number {
  const projectPriorities = priority < DEFAULT_PRIORITY ? LIMITS.priorityMax - DEFAULT_PRIORITY : 0;
  return (LIMITS.priorityMax - priority + projectPriorities) * SEQUENCES;
}

export function classKey({ demand, constraints, precaution }: JobPlan): string {
  const { cpuMilli, memoryBytes, gpu, diskBytes, custom } = demand;
  let key = `${cpuMilli} ${memoryBytes} ${gpu} ${diskBytes}`;
  for (const name of Object.keys(custom).toSorted()) key += ` ${name}=${custom[name]}`;
  for (const constraint of constraints) key += `\n${formatConstraint(constraint)}`;
  return precaution === undefined ? key : `${key}\n${precaution.kind}`;
}
