import { assert } from '../../base/errors.ts';
import type { GroupId, JobId } from '../../base/ids.ts';
import type { Group } from '../../jobs/group.ts';
import type { ScheduleOrigin, UnfinishedJob, UnmetJob, WaitingJob } from '../../jobs/job.ts';
import { hasKeptResourceGroup } from '../../jobs/kept-resource-group.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import { scopedNameKey } from '../../projects/project-names.ts';
import { JobSemaphore } from '../../queue/semaphore.ts';
import { SortedRun } from '../../queue/sorted-run.ts';
import type { SemaphoreKey } from './records.ts';

/**
 * A semaphore that a job must acquire before it is queued. That of the resource group comes before that of the group.
 */
export interface Passage {
  readonly why: SemaphoreKey['why'];
  readonly semaphore: JobSemaphore<WaitingJob>;
}

/** Jobs that are not final, in the order of submission. */
export type JobsInOrder = Pick<SortedRun<JobId>, 'size' | 'values' | 'valuesFrom'>;

const NO_KEYS: readonly SemaphoreKey[] = [];
const NO_PASSAGES: readonly Passage[] = [];
const NONE: JobsInOrder = new SortedRun<JobId>();

/** How jobs that are not final depend on each other; derived from the jobs. */
export class Relations {
  readonly #groups: ReadonlyMap<GroupId, Group>;
  readonly #dependents = new RunsByKey<JobId>();
  readonly #children = new RunsByKey<JobId>();
  readonly #detached = new RunsByKey<JobId>();
  readonly #members = new RunsByKey<GroupId>();
  readonly #scheduled = new RunsByKey<string>();
  readonly #semaphores = new Map<string, JobSemaphore<WaitingJob>>();

  /** @param groups the groups, whose `maxRunning` is the capacity of their semaphores */
  constructor(groups: ReadonlyMap<GroupId, Group>) {
    this.#groups = groups;
  }

  /** Returns the jobs that wait for this job to be final. */
  dependentsOf(job: JobId): JobsInOrder {
    return this.#dependents.get(job);
  }

  /** Returns all jobs that others wait for. */
  awaited(): Iterable<JobId> {
    return this.#dependents.keys();
  }

  /** Returns the children that are cancelled with the job. */
  childrenOf(job: JobId): JobsInOrder {
    return this.#children.get(job);
  }

  /** Returns the number of a job's unfinished children, including detached ones. */
  countChildrenOf(job: JobId): number {
    return this.#children.get(job).size + this.#detached.get(job).size;
  }

  membersOf(group: GroupId): JobsInOrder {
    return this.#members.get(group);
  }

  /**
   * Returns the unfinished jobs that a schedule submitted.
   * @param schedule the `scopedNameKey` of its name. A name without a project finds the jobs in all projects
   */
  scheduledBy(schedule: string): JobsInOrder {
    return this.#scheduled.get(schedule);
  }

  get semaphores(): ReadonlyMap<string, JobSemaphore<WaitingJob>> {
    return this.#semaphores;
  }

  /**
   * Returns the semaphores for jobs of this plan. The caller must not change them, because a semaphore that no job has
   * reached yet is not stored.
   */
  passagesOf(plan: JobPlan): readonly Passage[] {
    const keys = this.keysOf(plan);
    if (keys === NO_KEYS) return NO_PASSAGES;
    return keys.map(({ why, key, capacity }) => ({
      why,
      semaphore: this.#semaphores.get(key) ?? new JobSemaphore(capacity),
    }));
  }

  /** Returns the semaphore that a job waits for, or null if it waits for none. */
  semaphoreOf(job: WaitingJob): JobSemaphore<WaitingJob> | null {
    const waitsAt = semaphoreKeyOf(job, this.keysOf(job.plan));
    return waitsAt === null ? null : this.#semaphore(waitsAt);
  }

  enter(job: UnfinishedJob): void {
    const { plan, id, sequence, schedule } = job;
    if (plan.parent !== null) this.#siblingsOf(plan).insert(plan.parent, sequence, id);
    if (plan.group !== null) this.#members.insert(plan.group, sequence, id);
    if (schedule !== undefined)
      for (const key of keysOfSchedule(schedule, plan)) this.#scheduled.insert(key, sequence, id);
    if (job.state === 'waiting' && job.why === 'dependencies') {
      for (const on of job.missing) this.#dependents.insert(on, sequence, id);
    }
    const keys = this.keysOf(plan);
    if (keys === NO_KEYS) return;
    for (const key of keys.slice(0, passed(job, keys))) this.#semaphore(key).holders.add(id);
    if (job.state === 'waiting') this.semaphoreOf(job)?.wait(job);
  }

  /** Removes a job from all relations. This is the reverse of `enter`. */
  leave(job: UnfinishedJob): void {
    const { plan, sequence, schedule } = job;
    if (plan.parent !== null) this.#siblingsOf(plan).delete(plan.parent, sequence);
    if (plan.group !== null) this.#members.delete(plan.group, sequence);
    if (schedule !== undefined) for (const key of keysOfSchedule(schedule, plan)) this.#scheduled.delete(key, sequence);
    if (job.state === 'waiting' && job.why === 'dependencies') {
      for (const on of job.missing) this.#dependents.delete(on, sequence);
    }
    const keys = this.keysOf(plan);
    if (keys === NO_KEYS) return;
    for (const key of keys.slice(0, passed(job, keys))) this.#semaphore(key).holders.delete(job.id);
    if (job.state === 'waiting') {
      const semaphore = this.semaphoreOf(job);
      assert(semaphore === null || semaphore.remove(job), 'a job that waits for a semaphore is registered there');
    }
    for (const { key } of keys) if (this.#semaphores.get(key)?.isIdle === true) this.#semaphores.delete(key);
  }

  /** Takes or returns a leased permit of each of these semaphores. */
  countLeased(keys: readonly SemaphoreKey[], change: 1 | -1): readonly Passage[] {
    return keys.map((key) => {
      const semaphore = this.#semaphore(key);
      semaphore.leased += change;
      assert(semaphore.leased >= 0, 'a leased permit that is returned was taken');
      if (semaphore.isIdle) this.#semaphores.delete(key.key);
      return { why: key.why, semaphore };
    });
  }

  /**
   * Records that some dependencies of a job are met, while nothing else changes. The cost does not depend on how many
   * are left.
   */
  meet(before: UnmetJob, { missing }: UnmetJob): void {
    let kept = 0;
    for (const on of before.missing) {
      if (on === missing[kept]) kept += 1;
      else this.#dependents.delete(on, before.sequence);
    }
    assert(kept === missing.length, 'the missing dependencies of a job never grow');
  }

  #siblingsOf({ withParent }: JobPlan): RunsByKey<JobId> {
    return withParent === 'cancelled' ? this.#children : this.#detached;
  }

  keysOf({ project, group, resourceGroup }: JobPlan): readonly SemaphoreKey[] {
    const maxRunning = group === null ? null : (this.#groups.get(group)?.maxRunning ?? null);
    if (resourceGroup === null && maxRunning === null) return NO_KEYS;
    const keys: SemaphoreKey[] = [];
    if (resourceGroup !== null) {
      keys.push({ why: 'resourceGroup', key: `resourceGroup ${project} ${resourceGroup}`, capacity: 1 });
    }
    // The key includes the capacity, because leased permits can outlive their group, whose id may then be reused.
    if (maxRunning !== null) keys.push({ why: 'group', key: `group ${group} ${maxRunning}`, capacity: maxRunning });
    return keys;
  }

  #semaphore({ key, capacity }: SemaphoreKey): JobSemaphore<WaitingJob> {
    const known = this.#semaphores.get(key);
    if (known !== undefined) return known;
    const made = new JobSemaphore<WaitingJob>(capacity);
    this.#semaphores.set(key, made);
    return made;
  }
}

function keysOfSchedule({ name }: ScheduleOrigin, { project }: JobPlan): readonly string[] {
  return [name, scopedNameKey({ name, project })];
}

function semaphoreKeyOf(job: WaitingJob, keys: readonly SemaphoreKey[]): SemaphoreKey | null {
  return keys.find(({ why }) => why === job.why) ?? null;
}

/** Returns the number of its semaphores that a job has acquired. */
function passed(job: UnfinishedJob, keys: readonly SemaphoreKey[]): number {
  if (job.state !== 'waiting' || job.why === 'reuse') return keys.length;
  // The resource group is the first of them.
  if (hasKeptResourceGroup(job)) return 1;
  return Math.max(
    0,
    keys.findIndex(({ why }) => why === job.why),
  );
}

class RunsByKey<Key> {
  readonly #runs = new Map<Key, SortedRun<JobId>>();

  keys(): Iterable<Key> {
    return this.#runs.keys();
  }

  get(key: Key): JobsInOrder {
    return this.#runs.get(key) ?? NONE;
  }

  insert(key: Key, sequence: number, job: JobId): void {
    const run = this.#runs.get(key) ?? new SortedRun<JobId>();
    run.insert(sequence, job);
    this.#runs.set(key, run);
  }

  delete(key: Key, sequence: number): void {
    const run = this.#runs.get(key);
    assert(run?.delete(sequence) === true, 'a job that leaves a relation was in it');
    if (run.size === 0) this.#runs.delete(key);
  }
}
