import { isAnyJobId } from '../../base/checks.ts';
import { assert } from '../../base/errors.ts';
import type { JobId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { UnfinishedJob } from '../../jobs/job.ts';
import { shareJob } from '../../jobs/lifecycle.ts';
import { type JobCaller, ONLY_OWN_CHILDREN_REFUSAL } from '../access/permissions.ts';
import { projectsOfJob } from '../access/projects.ts';
import { cancelWithChildren } from '../jobs/follow-ups.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';
import { defineLogCommand } from './definition.ts';

/**
 * Joins the unfinished job with this share key, so that equal work is done once. Further submissions with the key
 * return the same job and wait for it. When no submission waits for the job any longer, it is cancelled.
 * @returns null if there is no such job, or if it is being cancelled
 */
export function joinShared(changes: ChangeSet, key: string | undefined): CommandResult | null {
  const id = key === undefined ? undefined : changes.state.shared.get(key);
  if (id === undefined) return null;
  const job = changes.state.jobs.get(id);
  assert(job?.shared !== undefined, 'the index of share keys lists only unfinished jobs that are shared');
  if (isBeingCancelled(job)) {
    changes.putJob(job, shareJob(job, null, changes.now));
    return null;
  }
  changes.putJob(job, shareJob(job, { ...job.shared, holders: job.shared.holders + 1 }, changes.now));
  return { ok: true, job: job.id, existed: true };
}

/** Adds a submission that waits for a shared job. */
export const addWaiter = defineLogCommand({
  kind: 'addWaiter',
  fields: { job: isAnyJobId },
  scope: 'jobs:write',
  system: 'mayNot',
  permitJob: permitWaiter,
  projectsOf: projectsOfJob,
  apply: (changes, { job }, { id: by }) => changeWaiters(changes, job, 'add', by),
});

/** Removes a submission that waited for a shared job. The job is cancelled when none is left. */
export const removeWaiter = defineLogCommand({
  kind: 'removeWaiter',
  fields: { job: isAnyJobId },
  scope: 'jobs:write',
  system: 'mayNot',
  permitJob: permitWaiter,
  projectsOf: projectsOfJob,
  apply: (changes, { job }, { id: by }) => changeWaiters(changes, job, 'remove', by),
});

/** Adds or removes one submission that waits for a shared job. */
function changeWaiters(changes: ChangeSet, id: JobId, change: 'add' | 'remove', by: string): CommandResult {
  const job = changes.state.jobs.get(id);
  if (job === undefined) return refuse('alreadyFinal', 'the job has already ended, or does not exist');
  const { shared } = job;
  if (shared === undefined) return refuse('wrongState', 'the job is not shared, or no longer is');
  const holders = shared.holders + (change === 'add' ? 1 : -1);
  changes.putJob(job, shareJob(job, holders === 0 ? null : { ...shared, holders }, changes.now));
  if (holders === 0) cancelWithChildren(changes, id, by);
  return DONE;
}

/** Refuses a job that wants to wait for anything but its own children. */
function permitWaiter(state: ClusterState, caller: JobCaller, { job }: { readonly job: JobId }): Refusal | null {
  const { parent = caller.job.id } = state.jobs.get(job)?.plan ?? {};
  return caller.access !== undefined && parent === caller.job.id ? null : ONLY_OWN_CHILDREN_REFUSAL;
}

function isBeingCancelled(job: UnfinishedJob): boolean {
  return 'cancel' in job && job.cancel !== null;
}

/** Returns the result of the first of two equal submissions, or null if it is no longer known. */
export function repeatedShare({ jobs, shared }: ClusterState, key: string, id: JobId): CommandResult | null {
  if (jobs.has(id)) return { ok: true, job: id };
  const joined = shared.get(key);
  return joined === undefined ? null : { ok: true, job: joined, existed: true };
}
