import type { JobId } from '../base/ids.ts';
import type { LiveJob, QueuedJob, UnfinishedJob, WaitingJob } from '../jobs/job.ts';
import { depthOf } from '../jobs/nesting.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { couldRun, demandsByResource } from '../matching/feasibility.ts';
import { classKey } from '../queue/job-classes.ts';
import { NO_USE, withOneMore } from '../queue/use.ts';
import { subtract } from '../resources/resources.ts';
import { type Allocation, type ClusterState, isLive, roomInPools, queueSettingsOf } from '../state/index.ts';
import {
  asHost,
  findLimit,
  fitsWithLoan,
  hasDevicesBeside,
  hostsOf,
  lendersAmong,
  clusterHasLending,
  withoutLent,
} from '../state/placement/index.ts';

/**
 * Which jobs count as waiting. `declared`: those that `awaitedBy` names. `presumed`: also parents of children that are
 * not detached, although a parent may end without waiting for them.
 */
type Waits = 'declared' | 'presumed';

/** What keeps a job from starting or ending, however long it waits. */
export interface DeadlockCause {
  /** What the job needs, for example "the resource group deploy". */
  readonly needs: string;
  /** The jobs that hold what is needed. */
  readonly by: readonly UnfinishedJob[];
}

/** Chains of dependencies are followed for this many steps. Beyond that, a job is assumed to start eventually. */
const MOST_STEPS = 200;
const NAMED_HOLDERS = 3;
const RESOURCE_NAMES: Readonly<Record<string, string>> = {
  cpuMilli: 'processors',
  memoryBytes: 'memory',
  diskBytes: 'disk space',
  gpu: 'a GPU',
};

/**
 * Finds the lenders (see `NestedJobs.lenders`) that are stuck: none of their nested jobs could start or end even if all
 * other jobs ended. It begins with all lenders and removes those that can make progress, until none is left to remove.
 */
export class Deadlocks {
  readonly #state: ClusterState;
  readonly #waits: Waits;
  readonly #stuck: Set<LiveJob>;
  #stuckAt: ReadonlyMap<string, readonly LiveJob[]> = new Map();
  /** Cached obstacles, by depth. Equal queued jobs share an entry, and so do the jobs that wait for one semaphore. */
  readonly #obstacles = new Map<object | string, Map<number, DeadlockCause | null>>();
  readonly #classes = new Map<JobPlan, string>();

  constructor(state: ClusterState, waits: Waits) {
    this.#state = state;
    this.#waits = waits;
    this.#stuck = new Set(clusterHasLending(state) ? lendersAmong(state, state.nested.lenders, Infinity) : []);
    for (let before = Infinity; this.#stuck.size < before;) {
      before = this.#stuck.size;
      this.#obstacles.clear();
      this.#stuckAt = Map.groupBy(this.#stuck, ({ current }) => current.runner);
      for (const lender of this.#stuck) if (!this.#waitsInVain(lender)) this.#stuck.delete(lender);
    }
  }

  get stuck(): ReadonlySet<LiveJob> {
    return this.#stuck;
  }

  /** Yields the nested jobs that a lender waits for. */
  *awaitedBy({ id }: LiveJob): Generator<UnfinishedJob, undefined> {
    for (const nested of this.#state.nested.below(id)) {
      const job = this.#state.jobs.get(nested);
      if (job === undefined) continue;
      if (job.plan.awaitedBy === id || (this.#waits === 'presumed' && job.plan.withParent === 'cancelled')) yield job;
    }
    return undefined;
  }

  /** Returns the jobs because of which a job makes no progress. */
  blockersOf(job: UnfinishedJob): readonly UnfinishedJob[] {
    return isLive(job) ? [...this.awaitedBy(job)] : (this.#obstacleOf(job, 0)?.by ?? []);
  }

  /** Describes the deadlock that keeps a job from starting, or returns null if there is none. */
  describe(job: QueuedJob | WaitingJob): string | null {
    const obstacle = this.#stuck.size === 0 ? null : this.#obstacleOf(job, 0);
    if (obstacle === null) return null;
    const ids: JobId[] = obstacle.by.slice(0, NAMED_HOLDERS).map(({ id }) => id);
    const more = obstacle.by.length > ids.length ? ` and ${obstacle.by.length - ids.length} more` : '';
    return `it needs ${obstacle.needs}, but the jobs in the way wait for nested jobs that cannot start: ${ids.join(', ')}${more}`;
  }

  #waitsInVain(lender: LiveJob): boolean {
    if (lender.cancel !== null || lender.preempt !== undefined) return false;
    let isWaiting = false;
    for (const job of this.awaitedBy(lender)) {
      if (!this.#isBlocked(job, 0)) return false;
      isWaiting = true;
    }
    return isWaiting;
  }

  #isBlocked(job: UnfinishedJob, steps: number): boolean {
    return isLive(job) ? this.#stuck.has(job) : steps < MOST_STEPS && this.#obstacleOf(job, steps + 1) !== null;
  }

  #obstacleOf(job: QueuedJob | WaitingJob, steps: number): DeadlockCause | null {
    const key = job.state === 'queued' ? this.#classOf(job.plan) : (this.#state.relations.semaphoreOf(job) ?? job);
    const known = this.#obstacles.get(key) ?? new Map<number, DeadlockCause | null>();
    this.#obstacles.set(key, known);
    const depth = depthOf(job);
    if (!known.has(depth))
      known.set(depth, job.state === 'queued' ? this.#ofQueued(job.plan, depth) : this.#ofWaiting(job, steps));
    return known.get(depth) ?? null;
  }

  #classOf(plan: JobPlan): string {
    const hosts = () => hostsOf(this.#state, plan).map(({ record }) => record.id);
    const key = this.#classes.get(plan) ?? `${plan.queue} ${plan.project} ${hosts().join()} ${classKey(plan)}`;
    this.#classes.set(plan, key);
    return key;
  }

  #ofWaiting(job: WaitingJob, steps: number): DeadlockCause | null {
    const blocked = (ids: Iterable<JobId>): UnfinishedJob[] =>
      [...ids].flatMap((id) => this.#state.jobs.get(id) ?? []).filter((other) => this.#isBlocked(other, steps));
    if (job.why === 'dependencies') {
      const by = blocked(job.missing);
      return by.length === 0 ? null : { needs: 'the jobs in its dependsOn to end', by };
    }
    if (job.why === 'reuse') {
      const by = blocked(job.equal === undefined ? [] : [job.equal]);
      return by.length === 0 ? null : { needs: 'an equal job to end', by };
    }
    const semaphore = this.#state.relations.semaphoreOf(job);
    if (semaphore === null) return null;
    const holders = blocked(semaphore.holders);
    if (job.why === 'resourceGroup')
      return holders.length === 0 ? null : { needs: `the resource group ${job.plan.resourceGroup}`, by: holders };
    const by = holders.filter((other) => !isLive(other) || depthOf(other) >= depthOf(job));
    return by.length < semaphore.capacity ? null : { needs: 'a place within the maxRunning of its group', by };
  }

  /**
   * Returns the obstacle of a queued job, or null. Anything that would also keep the job from starting in an empty
   * cluster is not a deadlock, because an operator can change it.
   */
  #ofQueued(plan: JobPlan, depth: number): DeadlockCause | null {
    const state = this.#state;
    if (queueSettingsOf(state, plan.queue).state !== 'open' || findLimit(state, plan, () => NO_USE) !== null)
      return null;
    const lent = withoutLent(() => [...this.#stuck].filter((lender) => depthOf(lender) < depth));
    const coveredBy = (covers: (other: JobPlan) => boolean) => [...this.#stuck].filter((job) => covers(job.plan));
    const limit = findLimit(state, plan, (_, covers) => {
      const use = coveredBy(covers).reduce((sum, job) => withOneMore(sum, job.plan.demand), NO_USE);
      return lent(use, covers);
    });
    if (limit === null) return this.#onRunners(plan, depth);
    const needs = `${RESOURCE_NAMES[limit.limit] ?? 'a place'} within the limit of ${limit.whose}`;
    return { needs, by: coveredBy(limit.covers) };
  }

  /**
   * Returns an obstacle if stuck lenders leave the job no room on any runner, and otherwise null. Lost and draining
   * runners count, because they may come back, and so do the machines that pools can add.
   */
  #onRunners(plan: JobPlan, depth: number): DeadlockCause | null {
    const by: LiveJob[] = [];
    const needs = new Set<string>();
    const hosts = hostsOf(this.#state, plan);
    for (const allocation of hostsFirst(hosts, this.#state.allocations.values())) {
      const { record } = allocation;
      if (!couldRun(record, plan)) continue;
      const held = this.#stuckAt.get(record.id) ?? [];
      const free = held.reduce((left, job) => subtract(left, job.plan.demand), record.total);
      const lenders = held.filter((job) => depthOf(job) < depth);
      const offered = hosts.includes(allocation) ? asHost(allocation, held.length) : allocation;
      if (fitsWithLoan(offered, { free, attempts: held.length }, lenders, plan)) {
        // A device that is kept for another project may be cleaned, so the project is left out.
        if (hasDevicesBeside(allocation, held, { demand: plan.demand, constraints: plan.constraints })) return null;
        needs.add('a device that suits it');
        by.push(...held);
        continue;
      }
      const missing = demandsByResource(plan).filter(({ of, wanted }) => wanted > of(free));
      const { resource } = missing.find((one) => one.resource !== 'cpuMilli') ?? missing[0] ?? {};
      const isCounted = resource !== undefined && record.hosted?.resources !== 'uncounted';
      needs.add(isCounted ? (RESOURCE_NAMES[resource] ?? `the resource ${resource}`) : 'a job slot of a runner');
      by.push(...held);
    }
    if (by.length === 0 || roomInPools(this.#state, plan).length > 0) return null;
    return { needs: [...needs].join(' or '), by };
  }
}

/**
 * Yields the hosts (see `hostsOf`), then all other runners. A job usually fits on its host, which saves a search of all
 * runners for each lender.
 */
function* hostsFirst(hosts: readonly Allocation[], all: Iterable<Allocation>): Generator<Allocation, undefined> {
  yield* new Set(hosts);
  for (const allocation of all) if (!hosts.includes(allocation)) yield allocation;
  return undefined;
}
