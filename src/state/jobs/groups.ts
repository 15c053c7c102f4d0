import type { GroupId } from '../../base/ids.ts';
import type { Group } from '../../jobs/group.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type JobCaller, NOT_OWN } from '../access/permissions.ts';
import type { ClusterState } from '../tables/state.ts';

export function findGroup({ groups }: ClusterState, id: GroupId): Group | Refusal {
  return groups.get(id) ?? refuse('unknownGroup', `no group has the id ${id}`);
}

/** A job changes only groups that it created. */
export function permitOwnGroup({ groups }: ClusterState, caller: JobCaller, id: GroupId): Refusal | null {
  return groups.get(id)?.createdBy === caller.id ? null : NOT_OWN;
}
