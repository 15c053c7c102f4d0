import { assert } from '../base/errors.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { add, type Resources, subtract, ZERO } from '../resources/resources.ts';
import {
  type Account,
  countIn,
  countOut,
  openShare,
  pathOfShare,
  type ShareAccount,
  type SharingSettings,
  weightOfShare,
} from './share-account.ts';
import {
  type ClusterCapacity,
  dominantShare,
  NO_USE,
  type ResourceUse,
  useOfOne,
  withOneLess,
  withOneMore,
} from './use.ts';

/** The usage of one project in one queue. */
export interface ProjectInQueue extends Account {
  /** The innermost share that the project is a part of. */
  above: ShareAccount;
}

export interface QueueAccount {
  use: ResourceUse;
  /** The number of jobs that are queued or have a live attempt. */
  jobs: number;
  readonly projects: Map<string, ProjectInQueue>;
  /** The number of live attempts by priority. */
  readonly livePriorities: Map<number, number>;
}

type Owner = Pick<JobPlan, 'queue' | 'project'>;

/** The usage of the cluster by queue and project, derived from the jobs and the runners. */
export class QueueUse {
  /** The root of the tree of shares. */
  readonly shares: ShareAccount = openShare('', null);
  readonly #settings: SharingSettings;
  readonly #queues = new Map<string, QueueAccount>();
  #capacity: ClusterCapacity = { runners: 0, total: ZERO };

  constructor(settings: SharingSettings) {
    this.#settings = settings;
  }

  get capacity(): ClusterCapacity {
    return this.#capacity;
  }

  get queues(): ReadonlyMap<string, QueueAccount> {
    return this.#queues;
  }

  useOf(queue: string): ResourceUse {
    return this.#queues.get(queue)?.use ?? NO_USE;
  }

  useOfProject({ queue, project }: Owner): ResourceUse {
    return this.#queues.get(queue)?.projects.get(project)?.use ?? NO_USE;
  }

  /**
   * Updates the capacity after the total resources of a runner have changed.
   * @param before null for a new runner
   * @param after null for a removed one
   */
  changeRunner(before: Resources | null, after: Resources | null): void {
    if (before === after) return;
    const { runners, total } = this.#capacity;
    const less = before === null ? total : subtract(total, before);
    this.#capacity = {
      runners: runners - (before === null ? 0 : 1) + (after === null ? 0 : 1),
      total: after === null ? less : add(less, after),
    };
  }

  /** Adds a job that is queued or has a live attempt. */
  open({ queue, project }: Owner): void {
    const account = this.#queues.get(queue) ?? { use: NO_USE, jobs: 0, projects: new Map(), livePriorities: new Map() };
    const own = account.projects.get(project) ?? this.#openProject(queue, project);
    account.jobs += 1;
    own.jobs += 1;
    for (let share: ShareAccount | null = own.above; share !== null; share = share.above) share.jobs += 1;
    account.projects.set(project, own);
    this.#queues.set(queue, account);
  }

  /** The reverse of `open`. */
  close(owner: Owner): void {
    const [account, own] = this.#accountsOf(owner);
    account.jobs -= 1;
    own.jobs -= 1;
    for (let share: ShareAccount | null = own.above; share !== null; share = share.above) {
      share.jobs -= 1;
      if (share.jobs === 0) share.above?.below.delete(share.name);
    }
    if (own.jobs === 0) account.projects.delete(owner.project);
    if (account.jobs === 0) this.#queues.delete(owner.queue);
  }

  /** Adds the resources of a live attempt, between `open` and `close`. */
  addAttempt({ queue, project, demand, priority }: JobPlan): void {
    const [account, own] = this.#accountsOf({ queue, project });
    account.livePriorities.set(priority, (account.livePriorities.get(priority) ?? 0) + 1);
    account.use = withOneMore(account.use, demand);
    own.use = withOneMore(own.use, demand);
    for (let share: ShareAccount | null = own.above; share !== null; share = share.above) {
      share.use = withOneMore(share.use, demand);
    }
  }

  /** The reverse of `addAttempt`. */
  removeAttempt({ queue, project, demand, priority }: JobPlan): void {
    const [account, own] = this.#accountsOf({ queue, project });
    const left = (account.livePriorities.get(priority) ?? 0) - 1;
    assert(left >= 0, 'a queue counts its live attempts by priority');
    if (left > 0) account.livePriorities.set(priority, left);
    else account.livePriorities.delete(priority);
    assert(own.use.running > 0, 'a project in a queue counts its live attempts');
    account.use = withOneLess(account.use, demand);
    own.use = withOneLess(own.use, demand);
    for (let share: ShareAccount | null = own.above; share !== null; share = share.above) {
      share.use = withOneLess(share.use, demand);
    }
  }

  /**
   * Advances the virtual times (`Account.served`) for a new attempt. Call this once per attempt, between `open` and
   * `close`.
   */
  charge({ queue, project, demand }: JobPlan): void {
    const [, own] = this.#accountsOf({ queue, project });
    const cost = dominantShare(useOfOne(demand), this.#capacity);
    let { above } = own;
    above.now = Math.max(above.now, own.served);
    own.served += cost;
    for (; above.above !== null; above = above.above) {
      above.above.now = Math.max(above.above.now, above.served);
      above.served += cost / weightOfShare(this.#settings, above);
    }
  }

  /**
   * Moves projects to the shares that they belong to now, after a queue or a project got its first settings or lost
   * them.
   * @param isChanged selects the projects to move; by default, all
   */
  regroup(isChanged: (queue: string, project: string) => boolean = () => true): void {
    for (const [queue, { projects }] of this.#queues) {
      for (const [project, own] of projects) {
        if (!isChanged(queue, project)) continue;
        const { above } = own;
        own.above = this.#shareOf(queue, project);
        own.served = own.above.now;
        countIn(own.above, own);
        countOut(above, own);
      }
    }
  }

  #openProject(queue: string, project: string): ProjectInQueue {
    const above = this.#shareOf(queue, project);
    return { above, use: NO_USE, served: above.now, jobs: 0 };
  }

  #shareOf(queue: string, project: string): ShareAccount {
    let share = this.shares;
    for (const name of pathOfShare(this.#settings, queue, project)) {
      const next = share.below.get(name) ?? openShare(name, share);
      share.below.set(name, next);
      share = next;
    }
    return share;
  }

  #accountsOf({ queue, project }: Owner): [QueueAccount, ProjectInQueue] {
    const account = this.#queues.get(queue);
    const own = account?.projects.get(project);
    assert(account !== undefined && own !== undefined, 'a job that is queued or runs has accounts');
    return [account, own];
  }
}
