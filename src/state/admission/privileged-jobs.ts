import { privilegedGrants } from '../../access/grants.ts';
import type { GroupId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Group } from '../../jobs/group.ts';
import { isPrivileged } from '../../jobs/isolation.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { Caller } from '../access/permissions.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';

/** Who may submit jobs with privileged services, which are root on their machines. */

function mayUsePrivileged(caller: Caller, project: string): boolean {
  if (caller.kind !== 'token') return caller.kind === 'local';
  const grants = privilegedGrants(caller, project);
  return grants === null || grants.length > 0;
}

export function forbidPrivileged(why: string): Refusal {
  return refuse('forbidden', `services: a privileged service such as docker:dind is not allowed ${why}`, 'services');
}

export function refusePrivileged(caller: Caller, spec: JobSpec): Refusal | null {
  const { project = DEFAULT_NAME } = spec;
  if (!isPrivileged(spec) || mayUsePrivileged(caller, project)) return null;
  if (caller.kind === 'job')
    return forbidPrivileged('with the token of a job: use one that was created with --privileged');
  return forbidPrivileged(
    `with this token; an administrator can run: quorate token create --project ${project} --role submitter --privileged`,
  );
}

/** What a new group records of its creator. */
export function privilegeOf(state: ClusterState, creator: Caller, project: string): Pick<Group, 'privileged'> {
  return clusterHas(state, 'spec.services.privileged') && mayUsePrivileged(creator, project)
    ? { privileged: true }
    : {};
}

/**
 * Call this when the caller plays or adds a job. Its variables, artifacts or child pipeline decide what later jobs run,
 * and those may be submitted with another token.
 */
export function limitGroupPrivilege(changes: ChangeSet, id: GroupId | null, caller: Caller): void {
  const group = id === null ? undefined : changes.state.groups.get(id);
  if (group?.privileged === undefined || mayUsePrivileged(caller, group.project)) return;
  const { privileged: _, ...rest } = group;
  changes.putGroup(rest);
}

/** For a job under a key of its group, whose submitter continues what others have written. */
export function refusePrivilegedInGroup({ groups }: ClusterState, spec: JobSpec): Refusal | null {
  if (!isPrivileged(spec) || spec.group === undefined || groups.get(spec.group)?.privileged) return null;
  return forbidPrivileged(
    'in a pipeline that a job, or a token without that right, has started or continued: start a new one with a token that was created with --privileged',
  );
}
