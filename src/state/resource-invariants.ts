import { assert } from '../base/errors.ts';
import type { Job, LiveJob, UnfinishedJob } from '../jobs/job.ts';
import { LIMITS } from '../base/limits.ts';
import { takesJobs } from '../matching/feasibility.ts';
import { add, amountOf, type Resources, ZERO } from '../resources/resources.ts';
import { projectAbove } from '../projects/project-settings.ts';
import { pathOfShare, type ShareAccount } from '../queue/share-account.ts';
import { compareTurns, type LaneTurn, type ShareTurn, TurnOrder } from '../queue/turn-order.ts';
import { NO_USE, type ResourceUse, withOneMore } from '../queue/use.ts';
import { type Allocation, type ClusterState, isLive } from './tables/state.ts';

/** Checks that the queue, the accounts of queues and projects, and the room of runners agree with the jobs. */
export function checkResources(state: ClusterState): void {
  checkQueue(state);
  checkUse(state);
  checkShares(state);
  checkProjectUse(state);
  checkTurns(state);
  checkClaims(state);
  for (const allocation of state.allocations.values()) checkAllocation(state, allocation);
  assert(state.allocations.size === state.runners.size, 'each runner has one allocation');
  const ofMembers = [...state.allocations.values()].filter(({ record }) => record.hosted === undefined);
  assert(state.allocationList.length === ofMembers.length, 'each allocation of a member is listed once');
  assert(new Set(state.allocationList).symmetricDifference(new Set(ofMembers)).size === 0, 'no other one is listed');
}

function checkQueue(state: ClusterState): void {
  const queued = new Set<Job>();
  for (const job of state.queue.all()) {
    assert(!queued.has(job), 'no job is queued twice');
    queued.add(job);
    assert(state.jobs.get(job.id) === job, 'the queue contains the current record of each job');
  }
  const wanted = [...state.jobs.values()].filter((job) => job.state === 'queued');
  assert(wanted.length === queued.size, 'every queued job is in the queue');
  assert(state.queue.size === queued.size, 'the queue knows its size');
  const highest = wanted.reduce((most, { plan }) => Math.max(most, plan.priority), -1);
  assert(state.queue.highestPriority === highest, 'the queue knows its highest priority');
  const byQueue = Map.groupBy(wanted, ({ plan }) => plan.queue);
  assert(byQueue.size === state.queue.queues.size, 'no empty queue is listed');
  for (const { name, size, lanes, priorities } of state.queue.queues.values()) {
    const plans = byQueue.get(name)?.map(({ plan }) => plan) ?? [];
    assert(size === plans.length, 'a queue knows its size');
    assert(
      priorities.highest === Math.max(...plans.map(({ priority }) => priority)),
      'a queue knows its highest priority',
    );
    assert(lanes.size === new Set(plans.map(({ project }) => project)).size, 'a queue knows its projects');
    for (const project of lanes.keys()) {
      const own = plans.filter((plan) => plan.project === project).length;
      assert(state.queue.sizeOfLane(name, project) === own && own > 0, 'a queue knows how many jobs a project has');
    }
  }
}

function checkTurns(state: ClusterState): void {
  const rebuilt = new TurnOrder(state);
  assert(isSameOrder(state.turns.root(), rebuilt.root()), 'the order of the lanes is the one that would be built now');
  for (const name of state.queue.queues.keys()) {
    const kept = state.turns.get(name);
    const own = rebuilt.get(name);
    assert(
      kept?.settings === own?.settings &&
        kept?.byProject.size === own?.byProject.size &&
        [...(own?.byProject ?? [])].every(([project, lane]) => isSameTurn(kept?.byProject.get(project), lane)),
      'all lanes of open queues are known, those at a limit included',
    );
  }
  assert(
    frontJobsOf(state.turns).symmetricDifference(frontJobsOf(rebuilt)).size === 0,
    'the classes at the front of the lanes are known with their first jobs',
  );
}

function frontJobsOf(turns: TurnOrder): Set<Job> {
  const jobs = new Set<Job>();
  for (let priority = 0; priority <= LIMITS.priorityMax; priority += 1) {
    for (const sameClass of turns.frontClasses().ofPriority(priority)) {
      for (const { first } of sameClass.values()) jobs.add(first);
    }
  }
  return jobs;
}

function isSameOrder(kept: ShareTurn, rebuilt: ShareTurn): boolean {
  const below = [...kept.below.values()];
  const wanted = [...rebuilt.below.values()];
  return (
    kept.name === rebuilt.name &&
    kept.isOneQueue === rebuilt.isOneQueue &&
    below.length === wanted.length &&
    wanted.every((turn, i) => isSameTurn(below[i], turn))
  );
}

function isSameTurn(kept: LaneTurn | ShareTurn | undefined, rebuilt: LaneTurn | ShareTurn): boolean {
  if (kept === undefined || compareTurns(kept, rebuilt) !== 0 || kept.use !== rebuilt.use) return false;
  if ('lane' in kept) return 'lane' in rebuilt && kept.lane === rebuilt.lane && kept.head.job === rebuilt.head.job;
  return !('lane' in rebuilt) && isSameOrder(kept, rebuilt);
}

function checkUse({ use, jobs, runners }: ClusterState): void {
  const counted = [...jobs.values()].filter(({ state }) => state !== 'waiting');
  const byQueue = Map.groupBy(counted, ({ plan }) => plan.queue);
  assert(byQueue.size === use.queues.size, 'a queue has an account while jobs of it are queued or run');
  for (const [queue, account] of use.queues) {
    const own = byQueue.get(queue) ?? [];
    assert(account.jobs === own.length && isUseOf(account.use, own), 'the account of a queue holds what it uses');
    const byProject = Map.groupBy(own, ({ plan }) => plan.project);
    assert(byProject.size === account.projects.size, 'a project has an account while jobs of it are queued or run');
    for (const [project, { jobs: count, use: used }] of account.projects) {
      const its = byProject.get(project) ?? [];
      assert(count === its.length && isUseOf(used, its), 'the account of a project holds what it uses');
    }
    const byPriority = Map.groupBy(own.filter(isLive), ({ plan }) => plan.priority);
    assert(
      byPriority.size === account.livePriorities.size &&
        [...byPriority].every(([priority, live]) => account.livePriorities.get(priority) === live.length),
      'the account of a queue holds the priorities of what runs',
    );
  }
  assert(use.capacity.runners === runners.size, 'all runners count');
  const total = [...runners.values()].reduce((sum, runner) => add(sum, runner.total), ZERO);
  assert(
    amountsOf(ZERO, total, use.capacity.total).every((amount) => amount.total === amount.free),
    'what runners have adds up',
  );
}

function checkShares(state: ClusterState): void {
  const { queues, shares } = state.use;
  const counted = new Map<ShareAccount, UnfinishedJob[]>([[shares, []]]);
  const queued = [...state.jobs.values()].filter((job) => job.state !== 'waiting');
  for (const own of Map.groupBy(queued, ({ plan }) => `${plan.queue} ${plan.project}`).values()) {
    const [{ plan }] = own as [UnfinishedJob];
    const path: string[] = [];
    let share = queues.get(plan.queue)?.projects.get(plan.project)?.above ?? null;
    for (; share !== null; share = share.above) {
      const known = counted.get(share) ?? [];
      for (const job of own) known.push(job);
      counted.set(share, known);
      if (share.above !== null) path.unshift(share.name);
    }
    const wanted = pathOfShare(state, plan.queue, plan.project);
    assert(path.join(' ') === wanted.join(' '), 'a project in a queue counts for the shares that settings say');
  }
  const below = Map.groupBy(counted.keys(), ({ above }) => above);
  for (const [share, own] of counted) {
    assert(share.jobs === own.length && isUseOf(share.use, own), 'a share holds what the jobs below it use');
    assert(
      share.below.size === (below.get(share)?.length ?? 0),
      'a share has an account while jobs of it are queued or run',
    );
  }
}

function checkProjectUse({ projectUse, jobs }: ClusterState): void {
  const counted = new Map<string, UnfinishedJob[]>();
  for (const [project, own] of Map.groupBy(jobs.values(), ({ plan }) => plan.project)) {
    for (let name: string | null = project; name !== null; name = projectAbove(name)) {
      const known = counted.get(name) ?? [];
      for (const job of own) known.push(job);
      counted.set(name, known);
    }
  }
  assert(counted.size === projectUse.accounts.size, 'a project has an account while jobs below it are not final');
  for (const { name, queued, use } of projectUse.accounts.values()) {
    const own = counted.get(name) ?? [];
    assert(queued === own.filter((job) => !isLive(job)).length, 'the account of a project counts what does not run');
    assert(isUseOf(use, own), 'the account of a project holds what it uses in all queues');
  }
}

function isUseOf(
  { running, taken, extraCpuMilli, extraMemoryBytes }: ResourceUse,
  own: readonly UnfinishedJob[],
): boolean {
  const sum = own.filter(isLive).reduce((all, { plan }) => withOneMore(all, plan.demand), NO_USE);
  return (
    running === sum.running &&
    extraCpuMilli === sum.extraCpuMilli &&
    extraMemoryBytes === sum.extraMemoryBytes &&
    amountsOf(ZERO, sum.taken, taken).every(({ total, free }) => total === free)
  );
}

function checkClaims(state: ClusterState): void {
  let claims = 0;
  for (const job of state.jobs.values()) {
    if (job.state !== 'queued' || job.claim === undefined) continue;
    claims += 1;
    const allocation = state.allocations.get(job.claim.runner);
    assert(allocation?.claims?.get(job.id) === job, 'a claim is known at its runner, as the job now is');
    assert(allocation.record.incarnation === job.claim.incarnation, 'a claim is on the current incarnation');
    assert(takesJobs(allocation.record), 'a claim is on a runner that takes jobs');
  }
  const known = [...state.allocations.values()].map((allocation) => allocation.claims?.size ?? 0);
  assert(known.reduce((sum, size) => sum + size, 0) === claims, 'every claim at a runner belongs to a job');
}

function checkAllocation(state: ClusterState, { record, free, jobs }: Allocation): void {
  assert(state.runners.get(record.id) === record, 'an allocation has the current record of its runner');
  const held: LiveJob[] = [];
  for (const id of jobs) {
    const job = state.jobs.get(id);
    assert(job?.state === 'assigned' || job?.state === 'running', 'what a runner holds is live');
    assert(job.current.runner === record.id, 'what a runner holds is assigned to it');
    if (job.current.takesOverFrom === undefined) held.push(job);
  }
  let taken = ZERO;
  for (const job of held) taken = add(taken, job.plan.demand);
  for (const amount of amountsOf(taken, record.total, free)) {
    assert(amount.free === amount.total - amount.taken, 'the free resources are the total minus those in use');
  }
}

function amountsOf(taken: Resources, total: Resources, free: Resources) {
  const getters: ((resources: Resources) => number)[] = [
    (resources) => resources.cpuMilli,
    (resources) => resources.memoryBytes,
    (resources) => resources.gpu,
    (resources) => resources.diskBytes,
  ];
  for (const name of new Set([taken, total, free].flatMap(({ custom }) => Object.keys(custom)))) {
    getters.push((resources) => amountOf(resources.custom, name));
  }
  return getters.map((of) => ({ taken: of(taken), total: of(total), free: of(free) }));
}
