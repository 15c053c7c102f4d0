import { assert } from '../base/errors.ts';
import type { GroupId } from '../base/ids.ts';
import { cancellationFor, countUnfinishedJobs } from '../jobs/group.ts';
import { claimReviewAt, type Job, type LiveJob, type UnfinishedJob } from '../jobs/job.ts';
import { hasKeptResourceGroup } from '../jobs/kept-resource-group.ts';
import { attemptOf } from '../jobs/lifecycle.ts';
import { NestedJobs } from '../queue/nested-jobs.ts';
import { fits } from '../resources/resources.ts';
import { dueOf as dueOfSchedule } from '../schedules/schedule.ts';
import { machinesOf, workerTermsOf } from './cluster/machines.ts';
import { clusterHasLending } from './placement/lending.ts';
import { checkResources } from './resource-invariants.ts';
import { waitEndsAt } from './tables/derived.ts';
import { hooksOf } from './tables/layer-hooks.ts';
import { followUpKey } from './tables/records.ts';
import type { JobsInOrder } from './tables/relations.ts';
import { type ClusterState, isLive } from './tables/state.ts';

/**
 * Checks the whole state. Tests call this after each step, but it is too slow for a running cluster.
 * @throws AssertionError
 */
export function checkInvariants(state: ClusterState): void {
  checkResources(state);
  checkCounts(state);
  checkDue(state);
  checkRelations(state);
  checkNested(state);
  checkSchedules(state);
  checkWorkers(state);
  checkMachines(state);
  for (const layer of hooksOf(state)) layer.checkInvariants?.(state);
  const successors = [...state.jobs.values()].filter((job) => isLive(job) && job.current.takesOverFrom !== undefined);
  assert(state.successors.size === successors.length, 'the index of successors has one entry for each successor');
  const shared = [...state.jobs.values()].filter((job) => job.shared !== undefined);
  assert(state.shared.size === shared.length, 'of jobs that are shared under one key, one is not final');
  for (const job of state.jobs.values()) checkJob(state, job);
}

function checkCounts(state: ClusterState): void {
  const counts: Record<string, number> = { waiting: 0, queued: 0, assigned: 0, running: 0 };
  for (const job of state.jobs.values()) counts[job.state] = (counts[job.state] ?? 0) + 1;
  for (const [name, count] of Object.entries(state.counts))
    assert(counts[name] === count, `the count of ${name} jobs holds`);
}

function checkWorkers({ workerCredentials, tokens, runners, allocations }: ClusterState): void {
  const byToken = Map.groupBy(workerCredentials.values(), ({ token }) => token);
  for (const { id, workers } of tokens.values())
    assert((workers?.present ?? 0) === (byToken.get(id)?.length ?? 0), 'the token of a pool counts its workers');
  for (const [id, { token, expiresAt }] of workerCredentials) {
    assert(token === undefined || tokens.has(token), 'the credential of a worker ends with the token of its pool');
    assert((expiresAt === null) === runners.has(id), 'the credential of a worker expires unless it has a runner');
  }
  for (const { record, jobs } of allocations.values()) {
    const { id, worker, state } = record;
    assert(workerCredentials.has(id) === (worker !== undefined), 'workers, and no other runners, have a credential');
    assert(workerCredentials.get(id)?.token === worker?.token, 'a worker and its credential name the same token');
    if (worker === undefined) continue;
    assert((state === 'lost') === (worker.lostAt !== undefined), 'the record of a lost worker expires');
    assert(jobs.size <= (worker.jobsLeft ?? Infinity), 'a worker holds no more jobs than it may still run');
  }
}

function checkMachines(state: ClusterState): void {
  const { pools, machines, poolUse, workerCredentials, runners, nodes } = state;
  for (const { name, state: mode, manager } of pools.values()) {
    assert(manager === null || nodes.has(manager.node), 'the manager of a pool is a member');
    assert(mode !== 'deleting' || machinesOf(state, name).length > 0, 'a deleted pool goes with its last machine');
  }
  for (const { pool } of poolUse.values()) assert(pools.has(pool), 'the use of a pool goes with the pool');
  for (const [id, credential] of workerCredentials) {
    const { token, machine } = credential;
    const { worker } = runners.get(id) ?? {};
    assert(
      machine === undefined ? token !== undefined : machines.get(machine)?.worker === id,
      'a worker has a token or a machine',
    );
    if (worker === undefined) continue;
    assert(worker.machine === machine, 'a worker and its credential name the same machine');
    assert(
      String(worker.projects) === String(workerTermsOf(state, credential)?.projects),
      'a worker serves the projects of its pool',
    );
  }
  for (const { name, pool, state: mode, worker, joinedAt, lostAt } of machines.values()) {
    assert(pools.has(pool), 'the pool of a machine exists');
    const hasCredential = worker !== undefined && workerCredentials.get(worker)?.machine === name;
    assert(hasCredential === (worker !== undefined && mode !== 'stopping'), 'a machine has its worker until it stops');
    if (mode === 'stopping') continue;
    const runner = worker && runners.get(worker);
    const hasJoined = mode === 'running' || mode === 'draining';
    assert(
      hasJoined === (runner !== undefined) && hasJoined === (joinedAt !== undefined),
      'a machine runs once it has a runner',
    );
    assert((lostAt !== undefined) === (runner?.state === 'lost'), 'a machine shows that its worker is lost');
    assert(mode !== 'draining' || runner?.state !== 'ready', 'a draining machine gets no jobs');
    assert(
      mode === 'draining' || runner?.worker?.drainedByPool === undefined,
      'a drain of a pool ends with its cancellation',
    );
  }
}

function checkDue(state: ClusterState): void {
  let due = 0;
  for (const table of state.tables.values()) {
    for (const [key, value] of table) {
      const at = table.options.expiresAt?.(value) ?? null;
      due += at === null ? 0 : 1;
      assert(state.due.get(table.name, key) === at, 'a record is due when it expires');
    }
  }
  for (const job of state.jobs.values()) {
    const at = dueOf(job);
    due += at === null ? 0 : 1;
    assert(state.due.get('job', job.id) === at, 'a job is due when its state says');
    const claim = job.state === 'queued' ? job.claim : undefined;
    due += claim === undefined ? 0 : 1;
    const until = claim === undefined ? null : claimReviewAt(claim);
    assert(state.due.get('claim', job.id) === until, 'a claim is due when it expires');
  }
  assert(state.due.size === due, 'everything that is due exists');
}

function checkRelations(state: ClusterState): void {
  const { relations, jobs, groups } = state;
  const inside = new Map<object, number>();
  const unfinished = new Map<string, number>();
  for (const job of jobs.values()) {
    const { parent, withParent, group } = job.plan;
    if (parent !== null && withParent === 'cancelled')
      assert(holds(relations.childrenOf(parent), job), 'a child is known');
    if (group !== null) {
      assert(holds(relations.membersOf(group), job), 'a member of a group is known');
      unfinished.set(group, (unfinished.get(group) ?? 0) + 1);
    }
    if (job.state === 'waiting' && job.why === 'dependencies') {
      for (const on of job.missing) {
        assert(holds(relations.dependentsOf(on), job), 'a dependent is known');
        assert(
          jobs.has(on) || state.followUps.has(`dependents ${on}`),
          'a job depends on one whose end will be reported',
        );
      }
    }
    for (const semaphore of semaphoresHeld(state, job)) inside.set(semaphore, (inside.get(semaphore) ?? 0) + 1);
  }
  for (const { key } of [...state.leasedPermits.values()].flatMap(({ semaphores }) => semaphores)) {
    const semaphore = relations.semaphores.get(key);
    assert(semaphore !== undefined, 'a semaphore with a leased permit is stored');
    inside.set(semaphore, (inside.get(semaphore) ?? 0) + 1);
  }
  for (const [key, semaphore] of relations.semaphores) {
    assert(semaphore.inside === (inside.get(semaphore) ?? 0), 'a semaphore counts the jobs that hold a permit');
    const isLent = key.startsWith('group ') && clusterHasLending(state);
    for (const holders of Map.groupBy(semaphore.holders, (id) => (isLent ? jobs.get(id)?.depth : 0)).values())
      assert(holders.length <= semaphore.capacity, 'a semaphore exceeds its capacity only by loans to deeper jobs');
    const next = semaphore.next();
    assert(next === null || willBeCancelled(state, next), 'no job waits for a semaphore with a free permit');
    assert(!semaphore.isIdle, 'an idle semaphore is not stored');
  }
  for (const group of groups.values()) {
    assert(countUnfinishedJobs(group) === (unfinished.get(group.id) ?? 0), 'a group counts its jobs');
    const isOver = group.state !== 'open' && countUnfinishedJobs(group) === 0;
    assert((group.state === 'finished') === isOver, 'a group is finished when it is closed and all its jobs are final');
  }
  assert(state.followUpOrder.size === state.followUps.size, 'each follow-up is to be carried out');
}

function checkNested({ nested, jobs, allocations }: ClusterState): void {
  const rebuilt = new NestedJobs(jobs);
  for (const job of jobs.values()) rebuilt.enter(job);
  assert(new Set(nested.lenders).symmetricDifference(rebuilt.lenders).size === 0, 'the lenders are known');
  for (const id of nested.lenders)
    assert(nested.below(id).size === rebuilt.below(id).size, 'their nested jobs are known');
  const kept = pendingOf(nested);
  const wanted = pendingOf(rebuilt);
  assert(kept.symmetricDifference(wanted).size === 0, 'the jobs that could borrow are known as they now are');
  const loans = [...jobs.values()].filter(isLive).filter(({ current }) => current.borrowsAt !== undefined);
  const loansAt = Map.groupBy(loans, ({ current }) => current.runner);
  for (const [runner, { borrowers = 0 }] of allocations)
    assert(borrowers === (loansAt.get(runner)?.length ?? 0), 'a runner counts its borrowers');
}

function pendingOf({ pending }: NestedJobs): Set<Job> {
  return new Set(pending.values().flatMap((run) => run.values()));
}

function checkSchedules({ schedules, schedulesDue, relations, jobs }: ClusterState): void {
  let due = 0;
  for (const [key, schedule] of schedules) {
    const at = dueOfSchedule(schedule);
    due += at === null ? 0 : 1;
    assert(schedulesDue.get('schedule', key) === at, 'a schedule is due when its timing says');
    assert(schedules.find(schedules.nameOf(schedule)) === schedule, 'a schedule is found by its name and project');
    assert((schedule.mode === 'paused') === (schedule.timing.state === 'paused'), 'what is paused has no next time');
    assert(
      schedule.buffered === null || relations.scheduledBy(schedule.name).size > 0,
      'a firing waits only while a job of its schedule is not final',
    );
  }
  assert(schedulesDue.size === due, 'every schedule that is due exists');
  for (const job of jobs.values()) {
    if (job.schedule === undefined) continue;
    assert(holds(relations.scheduledBy(job.schedule.name), job), 'a job of a schedule is known');
  }
}

function holds(run: JobsInOrder, job: Job): boolean {
  return run.valuesFrom(job.sequence).next().value === job.id;
}

function semaphoresHeld({ relations }: ClusterState, job: UnfinishedJob): object[] {
  const passages = relations.passagesOf(job.plan);
  const at =
    job.state === 'waiting' && job.why !== 'reuse' ? passages.findIndex(({ why }) => why === job.why) : passages.length;
  return passages.slice(0, Math.max(at, hasKeptResourceGroup(job) ? 1 : 0)).map(({ semaphore }) => semaphore);
}

function dueOf(job: UnfinishedJob): number | null {
  if (job.state === 'waiting') return 'until' in job ? job.until : null;
  return job.state === 'queued' && waitEndsAt(job) < Infinity ? waitEndsAt(job) : null;
}

function cancellationOf({ groups }: ClusterState, job: UnfinishedJob) {
  return job.plan.group === null ? null : cancellationFor(groups.get(job.plan.group), job);
}

/** Returns whether the follow-up of its group will cancel the job. */
function willBeCancelled(state: ClusterState, job: UnfinishedJob): boolean {
  return cancellationOf(state, job) !== null && state.followUps.has(followUpKey('members', job.plan.group as GroupId));
}

function checkJob(state: ClusterState, job: UnfinishedJob): void {
  assert(!('finalAt' in job), 'no final job is in memory');
  assert(
    job.state !== 'queued' || cancellationOf(state, job) === null || willBeCancelled(state, job),
    'no job of a cancelled group is queued any more',
  );
  assert(
    job.past.every(({ attempt }, i) => attempt === i + 1),
    'attempts are counted without gaps',
  );
  if (job.state !== 'assigned' && job.state !== 'running') return;
  assert(job.current.attempt === attemptOf(job), 'the live attempt follows the ended ones');
  const allocation = state.allocations.get(job.current.runner);
  assert(allocation?.jobs.has(job.id) === true, 'a live attempt is counted at its runner');
  checkSuccession(state, job);
  if (state.followUps.has(`runner ${job.current.runner}`)) return;
  const { incarnation, ended = [] } = allocation.record;
  const counts = incarnation === job.current.incarnation || ended.includes(job.id);
  assert(counts, 'a live attempt is of the current incarnation, or has ended at an earlier one');
  assert(allocation.record.state !== 'lost', 'a lost runner holds nothing that is not to be lost');
}

function checkSuccession(state: ClusterState, job: LiveJob): void {
  const { takesOverFrom } = job.current;
  if (takesOverFrom === undefined) return;
  const before = state.jobs.get(takesOverFrom.job);
  assert(before !== undefined && isLive(before), 'a successor takes over from a live attempt');
  assert(before.current.runner === job.current.runner, 'a successor is on the runner of its predecessor');
  assert(fits(job.plan.demand, before.plan.demand), 'a successor needs no more than its predecessor has');
  assert(state.successors.get(before.id) === job.id, 'an attempt has at most one successor');
}
