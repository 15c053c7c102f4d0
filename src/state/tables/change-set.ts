import { assert } from '../../base/errors.ts';
import type { GroupId, JobId, NodeId } from '../../base/ids.ts';
import type { Refusal } from '../../base/refusal.ts';
import type { Moment } from '../../base/time.ts';
import {
  cancelGroup,
  cancellationFor,
  closeGroup,
  countJob,
  failsWith,
  type Group,
  type GroupCancellation,
  noteIdle,
} from '../../jobs/group.ts';
import { afterInterruption } from '../../jobs/interruptions.ts';
import {
  type PreemptionClaim,
  type FinalJob,
  isFinal,
  waitsForDependencies,
  waitsForLookUp,
  type Job,
  type LiveJob,
  type UnmetJob,
} from '../../jobs/job.ts';
import { hasKeptResourceGroup } from '../../jobs/kept-resource-group.ts';
import {
  cancelBeforeQueueing,
  giveUpClaim,
  needsLookUp,
  releaseJob,
  takeOverRoom,
  waitForLookUp,
  waitForTurn,
} from '../../jobs/lifecycle.ts';
import { tainted, taintsParent } from '../../jobs/reusable-job.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import { takesJobs } from '../../matching/feasibility.ts';
import { isInProject } from '../../projects/project-settings.ts';
import type { ProjectStoredBytes } from '../../projects/stored-bytes.ts';
import type { Schedule } from '../../schedules/schedule.ts';
import { AuditTrail } from './audit-trail.ts';
import { hasMembersToStop, hasSparedMembers } from './cancelled-members.ts';
import { clusterHas } from './cluster-level.ts';
import { allocate, deallocate, enterJob, leaveJob, setScheduleDue } from './derived.ts';
import {
  type ClusterRecord,
  type FollowUpRecord,
  keyOfFollowUp,
  type ProjectRecord,
  type QueueRecord,
  type RunnerRecord,
} from './records.ts';
import type { Passage } from './relations.ts';
import { hasFailedAttempt, replaceResults } from './replaced-results.ts';
import { type ClusterState, isLive, type TablesOfLayer } from './state.ts';
import { TableChanges } from './table-changes.ts';
import type { StateRecord } from './tables.ts';
import { JobTally, NO_TOTALS, StorageTally } from './tallies.ts';

/** The result of a command. It is the same at every replica. */
export type CommandResult =
  | {
      readonly ok: true;
      readonly job?: JobId;
      readonly group?: GroupId;
      /** Whether the object already existed, for example because it was created earlier under the same key. */
      readonly existed?: boolean;
    }
  | Refusal;

/** The result of a command that succeeded and has nothing to return. */
export const DONE: CommandResult = { ok: true };

/** How a layer continues a change of the core, within the same entry. */
export interface ChangeHooks extends TablesOfLayer {
  /** Called when a job has left its runner. The job may get another attempt. */
  attemptEnded?(changes: ChangeSet, job: JobId): void;
  jobEnded?(changes: ChangeSet, job: FinalJob): void;
  /** Called when the job of a schedule's firing has been refused. */
  firingRefused?(changes: ChangeSet, schedule: Schedule): void;
  /** Called when a new job has been counted in its group. */
  groupJoined?(changes: ChangeSet, group: GroupId, job: JobPlan): void;
  /** Called when a client has closed a group, which may have been closed already. */
  groupClosed?(changes: ChangeSet, group: GroupId): void;
  groupCancelled?(changes: ChangeSet, group: GroupId): void;
}

function hasClaim(job: Job | null): boolean {
  return job?.state === 'queued' && job.claim !== undefined;
}

/** The only way to change the state. It updates what is derived from records, and collects the changes of one entry. */
export class ChangeSet extends TableChanges {
  /** The time and the index of the entry. Only the command `setClock` changes the time, for the rest of the entry. */
  now: Moment;
  /** See `AppliedEntry.compareFrom`. */
  compareFrom: string | null = null;
  readonly audit = new AuditTrail();
  readonly #layers: readonly ChangeHooks[];
  readonly #jobs = new Map<JobId, Job | null>();
  readonly #tally = new JobTally();
  readonly #storage = new StorageTally();
  /** Schedules that had a job which became final. */
  readonly #endedSchedules = new Set<string>();

  constructor(state: ClusterState, now: Moment) {
    super(state);
    this.now = now;
    this.#layers = state.layers;
  }

  /**
   * Stores the next record of a job, and carries out all that follows from the change.
   * @param before the job as the state held it, or as it was when it was final, or null for a new job
   */
  putJob(before: Job | null, next: Job): void {
    if (before === next) return;
    assert(before === null || before.id === next.id, 'a job keeps its id');
    const isEntering = before === null || isFinal(before);
    assert(!isEntering || !this.state.jobs.has(next.id), 'a new or revived job replaces no unfinished one');
    const job = before !== null && isLive(before) ? this.#applyInterruption(before, next) : next;
    if (before !== null && waitsForDependencies(before) && waitsForDependencies(job) && before.shared === job.shared) {
      return this.#putMetDependency(before, job);
    }
    const after = this.#replaceInMemory(before, job);
    this.#recordChange(before, after);

    // The rest are the consequences for other records. Their order decides that of the events, so it must stay.
    this.#countInGroup(before, after);
    if (isFinal(after) && after.belowReusableJob) this.#taintParent(after);
    if (isFinal(after)) this.#notifyDependents(after);
    // If `admit` made the job final, its group was cancelled, so its children are cancelled too.
    if (isFinal(after) && !isFinal(job)) this.#cancelChildren(after);
    const hasLeftRunner = before !== null && isLive(before) && !isLive(after);
    if (hasLeftRunner) for (const layer of this.#layers) layer.attemptEnded?.(this, after.id);
    if (isFinal(after)) for (const layer of this.#layers) layer.jobEnded?.(this, after);
    this.letThrough(this.state.relations.passagesOf(after.plan));
    if (hasLeftRunner) {
      this.countUsage(before, after, this.now.at);
      this.#countAtWorker(before, after);
      if (hasFailedAttempt(before, after)) replaceResults(this, after, this.now.index);
      this.#passRoomToSuccessor(before);
    }
  }

  #taintParent(child: FinalJob): void {
    const parent = child.plan.parent === null ? undefined : this.state.jobs.get(child.plan.parent);
    if (parent === undefined || !taintsParent(child, parent.id)) return;
    const marked = tainted(parent);
    if (marked !== parent) this.putJob(parent, { ...marked, index: this.now.index });
  }

  /** Updates the jobs in memory, their indexes and what they use. Returns the job as `admit` has left it. */
  #replaceInMemory(before: Job | null, job: Job): Job {
    // The job is counted once more during the change, so that its accounts are not deleted and lose their virtual time.
    if (before !== null) this.state.use.open(job.plan);
    if (before !== null && !isFinal(before)) leaveJob(this.state, before);
    const after = this.admit(before, job);
    const growth = Number(!isFinal(after)) - Number(before !== null && !isFinal(before));
    if (growth !== 0) this.state.holdings.liveJobs.add(after.plan.project, growth);
    if (isFinal(after)) {
      this.state.jobs.delete(after.id);
      if ((after.revivals ?? 0) > 0) this.put(this.state.revived, after.id, { index: this.now.index });
      if (after.schedule !== undefined) this.#endedSchedules.add(after.schedule.name);
    } else {
      this.state.jobs.set(after.id, after);
      enterJob(this.state, after);
    }
    if (isLive(after) && (before === null || !isLive(before))) {
      this.state.use.charge(after.plan);
      this.state.turns.change(after.plan);
      this.audit.noteSecrets(after);
      this.audit.notePrivileged(after);
    }
    if (before !== null) this.state.use.close(job.plan);
    return after;
  }

  /** Adds the change to the totals, records and events of this entry. */
  #recordChange(before: Job | null, after: Job): void {
    this.#tally.count(before, after);
    this.#storage.count(before, after);
    this.#jobs.set(after.id, after);
    const changed = { kind: 'job', job: after, before: before?.state ?? null } as const;
    const waitedMs = waitEndedBy(before, after, this.now.at);
    const event = waitedMs === null ? changed : { ...changed, waitedMs };
    this.events.push(hasClaim(before) && !hasClaim(after) ? { ...event, claim: 'over' } : event);
  }

  /** Notifies the jobs that depend on a final job. They can be many, so a follow-up does the work. */
  #notifyDependents({ id, state: outcome, sequence: since }: FinalJob): void {
    if (this.state.relations.dependentsOf(id).size === 0) return;
    this.putFollowUp({ kind: 'dependents', job: id, outcome, since, at: this.now.at });
  }

  #cancelChildren({ id }: FinalJob): void {
    if (this.state.relations.childrenOf(id).size === 0) return;
    this.putFollowUp({ kind: 'children', job: id, by: `its parent ${id}`, after: 0, at: this.now.at });
  }

  /** Applies the special rules for an attempt that was lost because the end of its machine interrupted it. */
  #applyInterruption({ past, current }: LiveJob, job: Job): Job {
    if (job.past[past.length]?.outcome !== 'lost' || !clusterHas(this.state, 'interruptions')) return job;
    const rules = clusterHas(this.state, 'plannedEndsByCause') ? 'byCause' : 'everywhere';
    return afterInterruption(job, this.state.runners.get(current.runner)?.worker ?? {}, this.now, rules);
  }

  /**
   * Counts an ended attempt at its worker. An attempt that never started counts too, because the worker has seen its
   * secrets.
   */
  #countAtWorker(before: LiveJob, after: Job): void {
    const runner = this.state.runners.get(before.current.runner);
    if (runner?.worker === undefined) return;
    if (runner.worker.machine !== undefined) this.countAtMachine(runner.worker.machine, runner.total, before, after);
    if (runner.worker.jobsLeft === undefined) return;
    const jobsLeft = Math.max(0, runner.worker.jobsLeft - 1);
    const state = jobsLeft === 0 && runner.state === 'ready' ? 'draining' : runner.state;
    this.putRunner({ ...runner, state, worker: { ...runner.worker, jobsLeft } });
  }

  /**
   * Stores a job that waits for fewer jobs than before, and is otherwise unchanged. Most such steps are not written to
   * the database; see `dropMetDependencies`.
   */
  #putMetDependency(before: UnmetJob, job: UnmetJob): void {
    this.state.jobs.set(job.id, job);
    this.state.relations.meet(before, job);
    if (job.index === before.index) return;
    this.#jobs.set(job.id, job);
    this.events.push({ kind: 'job', job, before: before.state });
  }

  /** Removes a final job. Its record in `revived` stays, so that an older record of the job cannot revive it again. */
  purgeJob(id: JobId, project: string | undefined): void {
    this.#jobs.set(id, null);
    this.events.push({ kind: 'purged', id, ...(project !== undefined && { project }) });
  }

  putQueue(name: string, settings: QueueRecord | null): void {
    const isNew = this.state.queues.has(name) !== (settings !== null);
    this.put(this.state.queues, name, settings);
    if (isNew) this.state.use.regroup((queue) => queue === name);
    this.state.turns.rebuild();
  }

  putProject(name: string, settings: ProjectRecord | null): void {
    const isNew = this.state.projects.has(name) !== (settings !== null);
    this.put(this.state.projects, name, settings);
    if (isNew) this.state.use.regroup((_, project) => isInProject(project, name));
    this.state.turns.rebuild();
  }

  putSchedule(schedule: Schedule): void {
    this.#putSchedule(this.state.schedules.keyOf(this.state, schedule), schedule);
  }

  noteRefusedFiring(schedule: Schedule): void {
    for (const layer of this.#layers) layer.firingRefused?.(this, schedule);
  }

  removeSchedule(schedule: Schedule): void {
    this.#putSchedule(this.state.schedules.keyOf(this.state, schedule), null);
  }

  #putSchedule(key: string, schedule: Schedule | null): void {
    this.put(this.state.schedules, key, schedule);
    setScheduleDue(this.state, key, schedule);
  }

  /** Returns the names of the schedules that had a job which became final since the last call. */
  takeEndedSchedules(): readonly string[] {
    const names = [...this.#endedSchedules];
    this.#endedSchedules.clear();
    return names;
  }

  /** Replaces the follow-up of the same kind and subject. */
  putFollowUp(record: FollowUpRecord): void {
    const key = keyOfFollowUp(record);
    this.put(this.state.followUps, key, record);
    this.state.followUpOrder.set({ kind: 'followUp', key, at: record.at });
  }

  removeFollowUp(key: string): void {
    this.put(this.state.followUps, key, null);
    this.state.followUpOrder.delete('followUp', key);
  }

  putRunner(record: RunnerRecord): void {
    this.put(this.state.runners, record.id, record);
    allocate(this.state, record);
    this.#giveUpClaimsAt(record.id, (claim) => !takesJobs(record) || claim.incarnation !== record.incarnation);
  }

  /** Removes a runner. The caller must have ended all attempts at it. */
  removeRunner(id: NodeId): void {
    this.#giveUpClaimsAt(id, () => true);
    this.put(this.state.runners, id, null);
    deallocate(this.state, id);
  }

  /** Ends the claim of a queued job, which then waits like any other. */
  giveUpClaim(id: JobId): void {
    const job = this.state.jobs.get(id);
    if (job?.state === 'queued' && job.claim !== undefined) this.putJob(job, giveUpClaim(job, this.now));
  }

  /** Gives up the claims at a runner that are over, in the order of job ids, which is the same at every replica. */
  #giveUpClaimsAt(runner: NodeId, isOver: (claim: PreemptionClaim) => boolean): void {
    const { claims } = this.state.allocations.get(runner) ?? {};
    for (const job of [...(claims?.values() ?? [])].toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
      if (job.claim !== undefined && isOver(job.claim)) this.giveUpClaim(job.id);
    }
  }

  /** Removes a member permanently: its id can never join again. */
  removeNode(id: NodeId): void {
    const { nodes, removed } = this.state;
    if (nodes.has(id)) this.put(nodes, id, null);
    this.put(removed, id, { index: this.now.index });
  }

  /** Makes a node a member again, even if it was removed, and drops the role that a user requested for it. */
  readmitNode(id: NodeId): void {
    const { nodes, removed } = this.state;
    if (removed.has(id)) this.put(removed, id, null);
    const node = nodes.get(id);
    if (node?.desiredRole === undefined) return;
    const { desiredRole: _, ...free } = node;
    this.put(nodes, id, free);
  }

  /** Subtracts what a purged job had stored from the totals of its project. */
  freeStorage(project: string, stored: ProjectStoredBytes): void {
    this.#storage.subtract(project, stored);
  }

  /** Completes the entry, and returns each changed record once, with its final value. */
  finish(): readonly StateRecord[] {
    const { storedBytes } = this.state;
    for (const [project, stored] of this.#storage.addTo(storedBytes)) this.put(storedBytes, project, stored);
    const changes = this.finishTables();
    for (const [key, value] of this.#jobs) changes.push({ table: 'job', key, value });
    const cluster = this.#countTotals();
    if (cluster !== null) changes.push({ table: 'cluster', key: 'cluster', value: cluster });
    return changes;
  }

  #countTotals(): ClusterRecord | null {
    const { cluster } = this.state;
    if (cluster === null) return null;
    const before = cluster.totals ?? NO_TOTALS;
    const totals = this.#tally.addTo(before);
    if (totals !== before) this.state.cluster = { ...cluster, totals };
    return this.state.cluster;
  }

  /**
   * Returns the record that a job gets when it is about to be queued. The job waits at the first semaphore without a
   * free permit. If it asks for reuse, it then waits for its look-up, because the jobs before it may change its images.
   * It is cancelled if its group was, because the follow-up that cancels the group's members may not have reached it yet.
   */
  admit(before: Job | null, job: Job): Job {
    if (job.state !== 'queued' || before?.state === 'queued') return job;
    const cancelled = this.#cancellationFor(job);
    if (cancelled !== null) return cancelBeforeQueueing(job, cancelled.by, this.now);
    const passages = before !== null && waitsForLookUp(before) ? [] : this.state.relations.passagesOf(job.plan);
    const passed = passages.findIndex(({ why }) => before !== null && comesThrough(before, why));
    const closed = passages.slice(passed + 1).find(({ semaphore }) => !semaphore.hasRoom || semaphore.waiting > 0);
    if (closed !== undefined) return waitForTurn(job, closed.why, this.now);
    return needsLookUp(job) ? waitForLookUp(job, this.now) : job;
  }

  /** Gives the room of an ended attempt to its successor in the same entry, so that no other job gets it. */
  #passRoomToSuccessor({ id, current }: LiveJob): void {
    const { jobs, successors } = this.state;
    const next = successors.get(id);
    if (next === undefined) return;
    const job = jobs.get(next);
    assert(job !== undefined && isLive(job), 'the index of successors lists only live jobs');
    this.putJob(job, takeOverRoom(job, current, this.now));
  }

  /** Queues the jobs that can now acquire these semaphores. */
  letThrough(passages: readonly Passage[]): void {
    for (const { semaphore } of passages) {
      for (let next = semaphore.next(); next !== null; next = semaphore.next()) {
        // The follow-up of the job's group will cancel it, and then the jobs after it get their turn.
        if (this.#cancellationFor(next) !== null) break;
        this.putJob(next, releaseJob(next, this.now));
      }
    }
  }

  #cancellationFor(job: Job): GroupCancellation | null {
    return job.plan.group === null ? null : cancellationFor(this.state.groups.get(job.plan.group), job);
  }

  #countInGroup(before: Job | null, { id, plan, state }: Job): void {
    const group = plan.group === null ? undefined : this.state.groups.get(plan.group);
    if (group === undefined) return;
    const counted = countJob(group, before?.state ?? null, state, this.now);
    if (failsWith(counted, state)) this.cancelGroup(counted, `the end of ${id}`);
    else this.putGroup(counted);
    this.#cancelSparedMembers(counted);
    if (before === null) for (const layer of this.#layers) layer.groupJoined?.(this, group.id, plan);
  }

  /** Continues the cancellation of a group with the jobs that it has spared, once its other jobs are final. */
  #cancelSparedMembers({ id, cancelled }: Group): void {
    if (cancelled === null || hasMembersToStop(this.state, id) || !hasSparedMembers(this.state, id)) return;
    this.putFollowUp({ kind: 'members', group: id, by: cancelled.by, after: 0, at: this.now.at });
  }

  putGroup(group: Group): void {
    const noted = clusterHas(this.state, 'idleGroupExpiry') ? noteIdle(group, this.now) : group;
    this.put(this.state.groups, group.id, noted);
  }

  closeGroup(group: Group): void {
    const closed = closeGroup(group, this.now);
    if (closed !== group) this.putGroup(closed);
    for (const layer of this.#layers) layer.groupClosed?.(this, group.id);
  }

  cancelGroup(group: Group, by: string): void {
    const through = this.state.cluster?.submissions ?? 0;
    this.putGroup(cancelGroup(group, by, through, this.now));
    this.putFollowUp({ kind: 'members', group: group.id, by, after: 0, at: this.now.at });
    for (const layer of this.#layers) layer.groupCancelled?.(this, group.id);
  }
}

/** Whether a job that is about to be queued has the permit of this semaphore, and those before it. */
function comesThrough(job: Job, why: Passage['why']): boolean {
  return (job.state === 'waiting' && job.why === why) || (why === 'resourceGroup' && hasKeptResourceGroup(job));
}

/**
 * Returns how long a job was queued, or null unless this change gives it room. A successor has no room until it takes
 * over.
 */
function waitEndedBy(before: Job | null, after: Job, now: number): number | null {
  if (!isLive(after) || after.current.takesOverFrom !== undefined) return null;
  if (before === null || !isLive(before)) return before?.state === 'queued' ? now - before.queuedAt : 0;
  const { takesOverFrom } = before.current;
  return takesOverFrom === undefined ? null : now - takesOverFrom.queuedAt;
}
