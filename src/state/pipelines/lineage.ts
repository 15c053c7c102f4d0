import type { JobId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse, refuseOver } from '../../base/refusal.ts';
import type { UnfinishedJob } from '../../jobs/job.ts';
import type { Lineage, Pipeline } from '../../pipelines/pipeline.ts';
import { type Caller, mayIn } from '../access/permissions.ts';
import type { ClusterState } from '../tables/state.ts';

/** Links a new pipeline to the job that starts it. @param named the job that the request names */
export function starterOf(
  state: ClusterState,
  caller: Caller,
  named: JobId | null,
): Pick<Pipeline, 'job' | 'lineage'> | Refusal {
  if (caller.kind === 'job' && named !== null && named !== caller.job.id)
    return refuse('forbidden', 'job: a job can start a pipeline only in its own name', 'job');
  const job = caller.kind === 'job' ? caller.job : named === null ? undefined : state.jobs.get(named);
  if (job === undefined) return { job: null };
  if (!mayIn(caller, 'jobs:write', job.plan.project))
    return refuse('forbidden', 'job: this needs the scope jobs:write in the project of that job', 'job');
  const lineage = lineageBelow(state, job);
  return refuseLineage(state, lineage) ?? { job: job.id, lineage };
}

/** A job cannot escape the limits by starting pipelines from its children. */
function lineageBelow({ jobs, pipelines }: ClusterState, starter: UnfinishedJob): Lineage {
  let job = starter;
  for (let step = 0; step <= LIMITS.childDepth; step += 1) {
    const { group, parent, awaitedBy = null } = job.plan;
    const pipeline = group === null ? undefined : pipelines.get(group);
    if (pipeline !== undefined) {
      const { root, depth } = pipeline.lineage ?? { root: pipeline.id, depth: 0 };
      return { root, depth: depth + 1 };
    }
    const id = parent ?? awaitedBy;
    const above = id === null ? undefined : jobs.get(id);
    if (above === undefined) return { root: id ?? job.id, depth: 1 };
    job = above;
  }
  return { root: job.id, depth: 1 };
}

function refuseLineage({ pipelines }: ClusterState, { root, depth }: Lineage): Refusal | null {
  const { pipelineDepth, startedPipelines } = LIMITS;
  if (depth > pipelineDepth) {
    const message = `pipelines that jobs start are nested more than ${pipelineDepth} deep (pipelineDepth)`;
    return refuseOver('tooLarge', { name: 'pipelineDepth', value: pipelineDepth }, message);
  }
  let started = 0;
  for (const { lineage } of pipelines.values()) if (lineage?.root === root) started += 1;
  if (started < startedPipelines) return null;
  const message = `${root} has started ${startedPipelines} pipelines, directly or through others (startedPipelines)`;
  return refuseOver('tooLarge', { name: 'startedPipelines', value: startedPipelines }, message);
}
