import type { GroupId } from '../../base/ids.ts';
import { cancellationFor } from '../../jobs/group.ts';
import type { UnfinishedJob } from '../../jobs/job.ts';
import { hasKeptResourceGroup } from '../../jobs/kept-resource-group.ts';
import type { ClusterState } from './state.ts';

// The cancellation of a group spares the jobs that keep a resource group until its other jobs are final.

/** Whether the cancellation of a group must still spare the jobs that keep a resource group. */
export function hasMembersToStop(state: ClusterState, group: GroupId): boolean {
  return cancelledMembersOf(state, group).some((job) => !hasKeptResourceGroup(job));
}

/** Whether a cancelled group has a job that keeps a resource group, and has not been told to stop. */
export function hasSparedMembers(state: ClusterState, group: GroupId): boolean {
  return cancelledMembersOf(state, group).some(
    (job) => hasKeptResourceGroup(job) && !('cancel' in job && job.cancel !== null),
  );
}

/** Returns the unfinished jobs to which the cancellation of a group applies. */
function* cancelledMembersOf(
  { jobs, groups, relations }: ClusterState,
  group: GroupId,
): Generator<UnfinishedJob, void> {
  for (const id of relations.membersOf(group).values()) {
    const job = jobs.get(id);
    if (job === undefined || cancellationFor(groups.get(group), job) === null) return;
    yield job;
  }
}
