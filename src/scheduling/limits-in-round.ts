import type { JobPlan } from '../jobs/plan.ts';
import type { QueueLimits } from '../jobs/queue-settings.ts';
import type { JobOwner, ShareTurn } from '../queue/turn-order.ts';
import { isFull, limitInTheWay, NO_USE, type ResourceUse } from '../queue/use.ts';
import { countingOf, ownLimitInTheWay } from '../state/placement/index.ts';
import type { ClusterState } from '../state/index.ts';

type Limited = Pick<ClusterState, 'cluster' | 'queues' | 'projects' | 'use' | 'projectUse'>;
type Change = (use: ResourceUse, demand: JobPlan['demand']) => ResourceUse;

/** The owner of a limit that keeps a job from starting. `lane` means the limit that a queue sets for each project. */
export interface LimitOwner {
  readonly of: 'queue' | 'lane' | 'project';
  readonly name: string;
}

/** The limits of queues and projects, with what is used after the decisions of a round. */
export class LimitsInRound {
  readonly #state: Limited;
  /** The use of accounts that the round has changed. */
  readonly #changed = new Map<{ readonly use: ResourceUse }, ResourceUse>();

  constructor(state: Limited) {
    this.#state = state;
  }

  /** Counts a job that starts (`withOneMore`) or ends (`withOneLess`). */
  count({ queue, project }: JobOwner, demand: JobPlan['demand'], change: Change): void {
    const { queues, projects, use, projectUse } = this.#state;
    if (queues.has(queue)) {
      const account = use.queues.get(queue);
      this.#change(account, demand, change);
      this.#change(account?.projects.get(project), demand, change);
    }
    if (projects.size === 0) return;
    for (let account = projectUse.accounts.get(project); account !== undefined; account = account.above ?? undefined) {
      this.#change(account, demand, change);
    }
  }

  /** Returns the owner of the limit that keeps a job with this demand from starting now, or null if no limit does. */
  inTheWay(owner: JobOwner, demand: JobPlan['demand']): LimitOwner | null {
    return this.#find(owner, (limits, account, of) => this.#exceeds(of, this.#useOf(account), limits, demand));
  }

  /** Whether the limits would allow a job with this demand if nothing else ran. */
  couldAllow(owner: JobOwner, demand: JobPlan['demand']): boolean {
    return this.#find(owner, (limits, _, of) => this.#exceeds(of, NO_USE, limits, demand)) === null;
  }

  /** Whether no further job of this project in this queue may start, whatever its demand is. */
  isFullFor(owner: JobOwner): boolean {
    return this.#find(owner, (limits, account) => isFull(this.#useOf(account), limits)) !== null;
  }

  /** Whether no further job below a share may start, whatever its demand is. */
  isFullBelow({ name, above, isOneQueue }: ShareTurn): boolean {
    const { queues, projects, use, projectUse } = this.#state;
    const isQueue = above?.above === null;
    const queueLimits = isQueue && isOneQueue ? queues.get(name)?.limits : undefined;
    const limits = isQueue ? queueLimits : projects.get(name)?.limits;
    const account = isQueue ? use.queues.get(name) : projectUse.accounts.get(name);
    return limits !== undefined && isFull(this.#useOf(account), limits);
  }

  #exceeds(of: LimitOwner['of'], use: ResourceUse, limits: QueueLimits, demand: JobPlan['demand']): boolean {
    if (of === 'project') return ownLimitInTheWay(this.#state, use, limits, demand) !== null;
    return limitInTheWay(use, limits, demand, countingOf(this.#state)) !== null;
  }

  #find(
    { queue, project }: JobOwner,
    isBlockedBy: (
      limits: QueueLimits,
      account: { readonly use: ResourceUse } | undefined,
      of: LimitOwner['of'],
    ) => boolean,
  ): LimitOwner | null {
    const { queues, projects, use, projectUse } = this.#state;
    const settings = queues.get(queue);
    if (settings !== undefined) {
      const account = use.queues.get(queue);
      if (isBlockedBy(settings.limits, account, 'queue')) return { of: 'queue', name: queue };
      if (isBlockedBy(settings.projectLimits, account?.projects.get(project), 'lane'))
        return { of: 'lane', name: project };
    }
    if (projects.size === 0) return null;
    for (let account = projectUse.accounts.get(project); account !== undefined; account = account.above ?? undefined) {
      const own = projects.get(account.name)?.limits;
      if (own !== undefined && isBlockedBy(own, account, 'project')) return { of: 'project', name: account.name };
    }
    return null;
  }

  #change(account: { readonly use: ResourceUse } | undefined, demand: JobPlan['demand'], change: Change): void {
    if (account !== undefined) this.#changed.set(account, change(this.#useOf(account), demand));
  }

  #useOf(account: { readonly use: ResourceUse } | undefined): ResourceUse {
    return account === undefined ? NO_USE : (this.#changed.get(account) ?? account.use);
  }
}
