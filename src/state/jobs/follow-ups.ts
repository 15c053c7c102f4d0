import { assert, unreachable } from '../../base/errors.ts';
import type { JobId } from '../../base/ids.ts';
import { isRefusal } from '../../base/refusal.ts';
import { waitsForDependencies, type UnfinishedJob } from '../../jobs/job.ts';
import { hasKeptResourceGroup } from '../../jobs/kept-resource-group.ts';
import { cancelJob, dependsOnEnd, isRecordedCount, meetDependency } from '../../jobs/lifecycle.ts';
import { hasMembersToStop } from '../tables/cancelled-members.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { loseWithRunner, staleAttempts } from './lost-attempts.ts';
import type { FollowUpRecord } from '../tables/records.ts';

/**
 * The number of jobs that the follow-ups of one entry process, so that no entry takes long. The leader proposes the
 * next entry at once.
 */
export const FOLLOW_UPS_PER_ENTRY = 1000;
/** The number of a job's unmet dependencies that count as one job towards `FOLLOW_UPS_PER_ENTRY`. */
const DEPENDENCIES_PER_FOLLOW_UP = 16;

/** Carries out the next part of the pending follow-ups (see `FollowUpRecord`), up to `FOLLOW_UPS_PER_ENTRY` jobs. */
export function carryOutFollowUps(changes: ChangeSet): void {
  const { followUpOrder, followUps } = changes.state;
  let left = FOLLOW_UPS_PER_ENTRY;
  for (let first = followUpOrder.first(); first !== null && left > 0; first = followUpOrder.first()) {
    const record = followUps.get(first.key);
    assert(record !== undefined, 'the order of follow-ups lists only stored ones');
    const { part, cost } = nextPart(changes, record, left);
    left -= Math.max(1, cost);
    if (part.length === 0) changes.removeFollowUp(first.key);
    else carryOut(changes, record, part);
  }
}

/** Cancels a job. A follow-up cancels its children, except detached ones, in this entry or later ones. */
export function cancelWithChildren(changes: ChangeSet, id: JobId, by: string): void {
  const job = changes.state.jobs.get(id);
  if (job !== undefined) {
    const next = cancelJob(job, 'any', by, changes.now);
    if (!isRefusal(next)) changes.putJob(job, next);
  }
  if (changes.state.relations.childrenOf(id).size > 0) {
    changes.putFollowUp({ kind: 'children', job: id, by: `its parent ${id}`, after: 0, at: changes.now.at });
  }
}

function carryOut(changes: ChangeSet, record: FollowUpRecord, part: readonly JobId[]): void {
  const { jobs } = changes.state;
  const lastId = part.at(-1);
  const last = lastId === undefined ? undefined : jobs.get(lastId)?.sequence;
  assert(last !== undefined, 'a part of a follow-up consists of unfinished jobs');
  switch (record.kind) {
    case 'dependents':
      changes.putFollowUp({ ...record, after: last });
      for (const id of part) {
        const job = jobs.get(id);
        if (job?.state === 'waiting') changes.putJob(job, meetDependency(job, record.job, record.outcome, changes.now));
      }
      break;
    case 'members':
      changes.putFollowUp({ ...record, after: last });
      for (const id of part) {
        const job = jobs.get(id);
        const isSpared =
          job !== undefined && hasKeptResourceGroup(job) && hasMembersToStop(changes.state, record.group);
        if (!isSpared) cancelWithChildren(changes, id, record.by);
      }
      break;
    case 'children':
    case 'scheduled':
      changes.putFollowUp({ ...record, after: last });
      for (const id of part) cancelWithChildren(changes, id, record.by);
      break;
    case 'runner':
      for (const id of part) loseWithRunner(changes, id, record.reason);
      break;
    default:
      unreachable(record);
  }
}

/** Returns the next jobs of a follow-up, and what they cost. The follow-up is done if there are none. */
function nextPart(
  changes: ChangeSet,
  record: FollowUpRecord,
  costMax: number,
): { readonly part: readonly JobId[]; readonly cost: number } {
  const part: JobId[] = [];
  let cost = 0;
  for (const id of remaining(changes, record)) {
    const job = changes.state.jobs.get(id);
    if (cost >= costMax || (job !== undefined && !isAffected(changes, record, job))) break;
    part.push(id);
    cost += costOf(record, job);
  }
  return { part, cost };
}

/**
 * Returns whether a follow-up applies to a job. The cancellation of a group does not apply to a job that was retried
 * after it, nor to the jobs of the group with a later sequence.
 */
function isAffected({ state }: ChangeSet, record: FollowUpRecord, { sequence }: UnfinishedJob): boolean {
  if (record.kind !== 'members') return true;
  return sequence <= (state.groups.get(record.group)?.cancelled?.through ?? Infinity);
}

/**
 * Returns what a job costs in a follow-up. Meeting one dependency costs one unit, unless the job's record is written or
 * its wait ends. In those cases all remaining dependencies count.
 */
function costOf(record: FollowUpRecord, job: UnfinishedJob | undefined): number {
  if (job === undefined || !waitsForDependencies(job)) return 1;
  const isStep = record.kind === 'dependents' && !isRecordedCount(job.missing.length - 1);
  if (isStep && dependsOnEnd(job, record.job, record.outcome)) return 1;
  return Math.ceil(job.missing.length / DEPENDENCIES_PER_FOLLOW_UP);
}

function remaining({ state }: ChangeSet, record: FollowUpRecord): Iterable<JobId> {
  switch (record.kind) {
    case 'dependents':
      return state.relations.dependentsOf(record.job).values();
    case 'children':
      return state.relations.childrenOf(record.job).valuesFrom(record.after + 1);
    case 'members':
      return state.relations.membersOf(record.group).valuesFrom(record.after + 1);
    case 'runner':
      return staleAttempts(state, record.runner).map(({ id }) => id);
    case 'scheduled':
      return upTo(state.jobs, state.relations.scheduledBy(record.schedule).valuesFrom(record.after + 1), record.upTo);
    default:
      return unreachable(record);
  }
}

function* upTo(
  jobs: ReadonlyMap<JobId, UnfinishedJob>,
  ids: Iterable<JobId>,
  sequence: number,
): Generator<JobId, void> {
  for (const id of ids) {
    if ((jobs.get(id)?.sequence ?? 0) > sequence) return;
    yield id;
  }
}
