import { assert } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { FINAL_STATES, isFinal, type Job, type JobState, type LiveJob } from '../../../../src/jobs/job.ts';
import { isOpenTo, attemptLimit } from '../../../../src/matching/feasibility.ts';
import { projectAbove } from '../../../../src/projects/project-settings.ts';
import {
  NOTHING_STORED,
  addStoredBytes,
  storedBy,
  type ProjectStoredBytes,
} from '../../../../src/projects/stored-bytes.ts';
import type { ChangeEvent } from '../../../../src/state/tables/change-event.ts';
import { add, fits } from '../../../../src/resources/resources.ts';
import { jobTotals } from '../../../../src/state/tables/queries.ts';
import { isLive } from '../../../../src/state/tables/state.ts';
import type { TestReplica } from '../../builders.ts';
import { checkPipelines } from './pipeline-steps.ts';
import { checkTestRuns } from './test-run-steps.ts';

/** What a cluster promises about jobs over a whole history, and not only about one state. */
export class Promises {
  readonly #counted = new Map<string, string>();
  /** Each time of a schedule for which a job was made. */
  readonly #fired = new Set<string>();
  /** The time of the log at which a firing was buffered, by the id of its job. */
  readonly #bufferedAt = new Map<JobId, number>();
  readonly #endings = new Map<JobState, number>();
  readonly #attempts = new Map<JobId, number>();
  readonly #purged = new Set<JobId>();
  /** The time of the log. */
  #clock = 0;

  /** After each entry. */
  check(replica: TestReplica): void {
    this.#noteTime(replica);
    this.#checkTotals(replica);
    checkStoredBytes(replica);
    checkPipelines(replica);
    checkTestRuns(replica);
    for (const { buffered } of replica.state.schedules.values()) {
      if (buffered !== null) this.#bufferedAt.getOrInsert(buffered.job, this.#clock);
    }
    for (const event of replica.last.events) {
      if (event.kind === 'job') this.#checkJob(event.job);
      if (event.kind === 'job' && event.before === 'queued') checkRoom(event.job, replica);
      if (event.kind === 'job' && event.before === null) this.#checkFiring(event.job, replica);
      if (event.kind !== 'purged') continue;
      this.#purged.add(event.id);
      checkPurged(event.id, replica);
    }
  }

  /** After the last entry, when all jobs are final. */
  end({ disk }: TestReplica): void {
    for (const id of this.#attempts.keys()) {
      const job = disk.get(`job ${id}`)?.value as Job | null;
      assert(job === null ? this.#purged.has(id) : isFinal(job), 'a job is kept until it is purged');
    }
  }

  /** After the time was set back, only the firings that a schedule remembers do not happen again. */
  #noteTime({ state }: TestReplica): void {
    const clock = state.cluster?.clock ?? 0;
    if (clock < this.#clock) this.#fired.clear();
    this.#clock = clock;
  }

  /** The totals are the sum of the events, whatever was reloaded and purged meanwhile. */
  #checkTotals({ last, state }: TestReplica): void {
    for (const event of last.events) if (event.kind === 'job') this.#count(event);
    const { started, ended } = jobTotals(state);
    let attempts = 0;
    for (const count of this.#attempts.values()) attempts += count;
    assert(started === attempts, 'the total of started attempts is right');
    for (const final of FINAL_STATES) assert(ended[final] === (this.#endings.get(final) ?? 0), 'the totals are right');
  }

  #count({ job }: Extract<ChangeEvent, { kind: 'job' }>): void {
    if (isFinal(job)) this.#endings.set(job.state, (this.#endings.get(job.state) ?? 0) + 1);
    // A successor counts once it has resources or has ended, because until then it may be handed back.
    const hasRoom = isLive(job) && job.current.takesOverFrom === undefined;
    this.#attempts.set(job.id, job.past.length + (hasRoom ? 1 : 0));
  }

  /** No time of a schedule has two jobs, and none comes before its time. */
  #checkFiring({ id, schedule, plan: { project } }: Job, { state }: TestReplica): void {
    if (schedule === undefined || schedule.due === null) return;
    const time = `${schedule.name} ${project} ${schedule.due}`;
    assert(!this.#fired.has(time), 'a schedule fires once for each time');
    // The time may have been set back while it was buffered.
    assert(schedule.due <= Math.max(this.#clock, this.#bufferedAt.get(id) ?? 0), 'a schedule does not fire early');
    this.#fired.add(time);
    const firings = state.schedules.find({ name: schedule.name, project })?.firings ?? [];
    const same = firings.filter(({ due, outcome }) => due === schedule.due && outcome === 'fired');
    assert(same.length <= 1, 'a schedule fires once for each time that it remembers');
  }

  /** An ended attempt never changes, and no job has more attempts than its policy and its clients allow. */
  #checkJob({ id, past, plan, revivals: extra = 0 }: Job): void {
    for (const attempt of past) {
      const key = `${id}/${attempt.attempt}`;
      const text = JSON.stringify(attempt);
      assert((this.#counted.get(key) ?? text) === text, 'an ended attempt never changes');
      this.#counted.set(key, text);
    }
    const count = (...outcomes: readonly string[]) => past.filter(({ outcome }) => outcomes.includes(outcome)).length;
    const losses = past.filter(({ outcome, lostWith }) => outcome === 'lost' && lostWith !== 'leavingRunner').length;
    assert(losses <= plan.retry.lostMax + 1 + extra, 'a job is not lost more often than it allows');
    assert(count('failed', 'timedOut') <= plan.retry.max + 1 + extra, 'a job does not fail more often than it allows');
    assert(extra > 0 || count('succeeded') <= 1, 'a job succeeds once');
  }
}

/** What jobs have stored is the sum over those that are kept. */
function checkStoredBytes({ disk, state }: TestReplica): void {
  const sums = new Map<string, ProjectStoredBytes>();
  for (const { table, value } of disk.values()) {
    if (table !== 'job' || value === null) continue;
    const stored = storedBy(value.past);
    for (let name: string | null = value.plan.project; name !== null; name = projectAbove(name)) {
      sums.set(name, addStoredBytes(sums.get(name) ?? NOTHING_STORED, stored));
    }
  }
  const wanted = [...sums].filter(([, { files, logs }]) => files + logs > 0);
  assert(wanted.length === state.storedBytes.size, 'projects without stored bytes have no record');
  for (const [name, { files, logs }] of wanted) {
    const known = state.storedBytes.get(name);
    assert(known?.files === files && known?.logs === logs, 'the stored bytes of a project are right');
  }
}

/** A runner may come back with less room than its attempts take. No further attempt may start there then. */
function checkRoom(job: Job, { last, state }: TestReplica): void {
  if (!isLive(job) || job.current.takesOverFrom !== undefined) return;
  const { runner } = job.current;
  const allocation = state.allocations.get(runner);
  if (allocation === undefined || last.changes.some(({ table, key }) => table === 'runner' && key === runner)) return;
  const { record } = allocation;
  assert(isOpenTo(record, job.plan), 'a hosted runner runs only jobs that ask for its executor');
  assert(allocation.jobs.size <= attemptLimit(record), 'no runner has more jobs than it may');
  if (record.hosted?.resources === 'uncounted') return;
  const { demand } = job.plan;
  const room = add(allocation.free, demand);
  const there = [...state.jobs.values()].filter(isLive).filter(({ current }) => current.runner === runner);
  const cpuMilli = room.cpuMilli + lentTo(job, there, { last, state });
  const needsNone = demand.cpuMilli === 0 && there.some(({ current }) => current.borrowsAt !== undefined);
  assert(fits(demand, { ...room, cpuMilli: needsNone ? 0 : cpuMilli }), 'no runner is over-allocated');
}

/** The processors that did not count for a job: those of its lenders, and of loans later in the same entry. */
function lentTo(job: LiveJob, there: readonly LiveJob[], { last, state }: Pick<TestReplica, 'last' | 'state'>): number {
  const assigned = last.events.flatMap((event) =>
    event.kind === 'job' && event.before === 'queued' ? [event.job.id] : [],
  );
  const later = assigned.slice(assigned.indexOf(job.id) + 1);
  const waiters = new Set(state.jobs.values().flatMap(({ plan }) => [plan.parent, plan.awaitedBy]));
  const isLent = ({ id, depth = 0, current }: LiveJob): boolean =>
    (waiters.has(id) && depth < (job.current.borrowsAt ?? 0)) ||
    (current.borrowsAt !== undefined && later.includes(id));
  return there.filter(isLent).reduce((sum, { plan }) => sum + plan.demand.cpuMilli, 0);
}

/** Only a final job is purged, and only as the leader read it. */
function checkPurged(id: JobId, { state, disk }: TestReplica): void {
  assert(!state.jobs.has(id), 'only final jobs are purged');
  assert(disk.get(`job ${id}`)?.value === null, 'a purged job is not stored');
}
