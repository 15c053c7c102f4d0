import { assert } from '../base/errors.ts';
import { buildOf } from '../jobs/action-labels.ts';
import type { QueuedJob } from '../jobs/job.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { BuildRota } from './build-rota.ts';
import { type JobClass, JobClasses } from './job-classes.ts';
import { orderKey, priorityKey, SEQUENCES_PER_PRIORITY } from './order-key.ts';

/** The classes of all lanes by key, with the number of lanes that have jobs of each. */
export type SharedClasses = Map<string, Pick<JobClass, 'demand' | 'constraints'> & { lanes: number }>;

/**
 * The queued jobs of one project in one queue, in order: the highest priority first, then the oldest submission.
 * Actions are also listed by their build, so that `LaneOrder` can let builds take turns.
 */
export class Lane {
  readonly queue: string;
  readonly project: string;
  /** A number that is unique to this lane. */
  readonly number: number;
  readonly #classes = new JobClasses();
  /** The rotas, by the `priorityKey` of their actions. */
  readonly #rotas = new Map<number, BuildRota>();
  readonly #sharedClasses: SharedClasses;

  /** @param sharedClasses shared by all lanes, which keep it up to date */
  constructor({ queue, project }: Pick<JobPlan, 'queue' | 'project'>, number: number, sharedClasses: SharedClasses) {
    this.#sharedClasses = sharedClasses;
    this.queue = queue;
    this.project = project;
    this.number = number;
  }

  /** The lane's classes, in the order of their first jobs. */
  get classes(): JobClasses['byFirst'] {
    return this.#classes.byFirst;
  }

  /** Returns the oldest job of the highest priority, or null if nothing is queued. */
  first(): { readonly job: QueuedJob; readonly jobClass: JobClass; readonly key: number } | null {
    const jobClass = this.#classes.byFirst.first();
    const job = jobClass?.jobs.first();
    return jobClass === undefined || job === undefined ? null : { job, jobClass, key: orderKey(job) };
  }

  /** Returns the class with this key, which must have jobs in this lane. */
  classOf(key: string): JobClass {
    const jobClass = this.#classes.byKey.get(key);
    assert(jobClass !== undefined, 'the class of a queued job is in its lane');
    return jobClass;
  }

  /**
   * Returns the builds that take turns with the build of this job, or null if the job is not an action or there is no
   * other build.
   */
  rotaOf({ spec, plan }: QueuedJob): BuildRota | null {
    const rota = buildOf(spec) === null ? undefined : this.#rotas.get(priorityKey(plan));
    return rota !== undefined && rota.size > 1 ? rota : null;
  }

  add(job: QueuedJob): void {
    const jobClass = this.#classes.add(job);
    if (jobClass.jobs.size === 1) this.#shareClass(jobClass);
    const build = buildOf(job.spec);
    if (build !== null) this.#addAction(build, job);
  }

  remove(job: QueuedJob): void {
    const jobClass = this.#classes.remove(job);
    if (jobClass.jobs.size === 0) this.#unshareClass(jobClass);
    const build = buildOf(job.spec);
    if (build !== null) this.#removeAction(build, job);
  }

  /** Returns the number of jobs with a smaller order key. */
  rank(key: number): number {
    return this.#classes.rank(key);
  }

  /**
   * Returns the number of jobs that certainly come before the given job. An action may overtake older jobs outside its
   * build, so those are not counted.
   */
  ahead(job: QueuedJob): number {
    const build = buildOf(job.spec);
    const rota = this.rotaOf(job);
    if (build === null || rota === null) return this.rank(orderKey(job));
    return this.rank(priorityKey(job.plan)) + rota.actionsOf(build).rank(orderKey(job));
  }

  /** Yields the oldest job of each class and priority. The oldest job of the lane is one of them. */
  *oldest(): Generator<QueuedJob, undefined> {
    for (const { jobs } of this.#classes.byKey.values()) {
      let next = jobs.first();
      while (next !== undefined) {
        yield next;
        next = jobs.valuesFrom(priorityKey(next.plan) + SEQUENCES_PER_PRIORITY).next().value;
      }
    }
    return undefined;
  }

  /** Yields all jobs, in order only within each class. */
  *all(): Generator<QueuedJob, undefined> {
    for (const { jobs } of this.#classes.byKey.values()) yield* jobs.values();
    return undefined;
  }

  #shareClass({ key, demand, constraints }: JobClass): void {
    const shared = this.#sharedClasses.get(key);
    if (shared === undefined) this.#sharedClasses.set(key, { demand, constraints, lanes: 1 });
    else shared.lanes += 1;
  }

  #unshareClass({ key }: JobClass): void {
    const shared = this.#sharedClasses.get(key);
    assert(shared !== undefined, 'the classes of all lanes are known');
    shared.lanes -= 1;
    if (shared.lanes === 0) this.#sharedClasses.delete(key);
  }

  #addAction(build: string, action: QueuedJob): void {
    const key = priorityKey(action.plan);
    const rota = this.#rotas.get(key) ?? new BuildRota();
    this.#rotas.set(key, rota);
    rota.add(build, action);
  }

  #removeAction(build: string, action: QueuedJob): void {
    const key = priorityKey(action.plan);
    const rota = this.#rotas.get(key);
    assert(rota !== undefined, 'the priority of a queued action has a rota');
    rota.remove(build, action);
    if (rota.size === 0) this.#rotas.delete(key);
  }
}
