import type { GroupId } from '../../base/ids.ts';
import type { Group } from '../../jobs/group.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type JobAsker, NOT_OWN } from '../access/permissions.ts';
import type { ClusterState } from '../tables/state.ts';

export function findGroup({ groups }: ClusterState, id: GroupId): Group | Refusal {
  return groups.get(id) ?? refuse('unknownGroup', `no group has the id ${id}`);
}

/** A job changes only groups that it created. */
export function permitOwnGroup({ groups }: ClusterState, asker: JobAsker, id: GroupId): Refusal | null {
  return groups.get(id)?.createdBy === asker.id ? null : NOT_OWN;
}
