import type { Principal } from '../../access/auth.ts';
import { secretKey } from '../../access/secret.ts';
import type { GroupId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type Group, reopenGroup, unfinishedOf } from '../../jobs/group.ts';
import type { JobPlan } from '../../jobs/plan.ts';
import { type Pipeline, wokenPipeline } from '../../pipelines/pipeline.ts';
import { ownerFor } from '../access/delegation.ts';
import type { Caller } from '../access/permissions.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { followUpKey } from '../tables/follow-up-key.ts';
import type { ClusterState } from '../tables/state.ts';

/** A pipeline and its group are created and removed together. */
export interface PipelineWithGroup {
  readonly pipeline: Pipeline;
  readonly group: Group;
}

/** The fields of a pipeline that no controller has looked at yet. */
export const NOT_STARTED = {
  status: 'running',
  counts: {},
  problem: null,
  finishedAt: null,
  epoch: 0,
  asOf: 0,
} as const satisfies Partial<Pipeline>;

export function findPipeline({ pipelines, groups }: ClusterState, id: GroupId): PipelineWithGroup | Refusal {
  const [pipeline, group] = [pipelines.get(id), groups.get(id)];
  if (pipeline !== undefined && group !== undefined) return { pipeline, group };
  return refuse('notFound', `no pipeline has the id ${id}`);
}

/** Reopening ends the cancellation of a group, which must have reached all its jobs first. */
export function refuseReopening({ followUps }: ClusterState, id: GroupId): Refusal | null {
  if (!followUps.has(followUpKey('members', id))) return null;
  return refuse('wrongState', 'the jobs of the pipeline are still being cancelled; try again');
}

/** Refuses to let a pipeline run again while too many others do. */
export function refuseWaking(state: ClusterState, id: GroupId): Refusal | null {
  const pipeline = state.pipelines.get(id);
  if (pipeline === undefined || pipeline.status === 'running') return null;
  return refuseOverShare(state, 'runningPipelines', [pipeline.project, 1]);
}

/**
 * The pipeline that continues with the rights of a caller who retries one of its jobs. Null: the job has none. The children
 * of its jobs may be in its group too, but no stage depends on them.
 */
export function reopeningFor(
  state: ClusterState,
  caller: Caller,
  { group: id, parent }: JobPlan,
): Pick<Pipeline, 'id' | 'owner'> | Refusal | null {
  if (id === null || parent !== null || !state.pipelines.has(id)) return null;
  const owner = ownerFor(state, caller);
  return 'code' in owner ? owner : (refuseReopening(state, id) ?? refuseWaking(state, id) ?? { id, owner });
}

/** Lets the jobs start that have not run yet. `refuseReopening` must have allowed it. */
export function reopenPipeline(changes: ChangeSet, id: GroupId, owner: Principal): void {
  const found = findPipeline(changes.state, id);
  if ('code' in found) return;
  changes.putGroup(reopenGroup(found.group, changes.now));
  changes.putPipeline({ ...wokenPipeline(found.pipeline), owner });
}

/** Also removes its secrets and its group. Jobs that still run are cancelled, and their group stays as an ordinary one. */
export function removePipeline(changes: ChangeSet, id: GroupId): void {
  const { pipelines, groups, secrets } = changes.state;
  const found = findPipeline(changes.state, id);
  if ('code' in found) return;
  const { project, secrets: names } = found.pipeline;
  for (const name of names) changes.put(secrets, secretKey({ project, name }), null);
  changes.put(pipelines, id, null);
  const { pipeline: _, ...group } = found.group;
  if (unfinishedOf(group) === 0) changes.put(groups, id, null);
  else changes.cancelGroup(group, 'the expiry of its pipeline (pipelineTtlMs)');
}
