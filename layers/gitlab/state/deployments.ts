import { LIMITS } from '../../../src/base/limits.ts';
import type { FinalJob } from '../../../src/jobs/job.ts';
import type { ChangeSet } from '../../../src/state/index.ts';
import { deploymentKey, ENVIRONMENT_LABELS } from '../rules/pipelines/deployment.ts';
import { CHILD_LABEL } from '../rules/pipelines/pipeline.ts';
import { putNewest } from './put-newest.ts';
import { GitlabTables } from './tables.ts';

/** Records the deployment that a job has made, or forgets the environment that it has stopped. */
export function noteDeployment(changes: ChangeSet, { id: job, spec, plan, state, trust }: FinalJob): void {
  const { [ENVIRONMENT_LABELS.name]: environment, [ENVIRONMENT_LABELS.action]: action } = spec.labels ?? {};
  if (typeof environment !== 'string' || state !== 'succeeded' || plan.parent !== null || trust === 'fork') return;
  // The placeholder of a trigger job ends whatever becomes of its child.
  if (spec.labels?.[CHILD_LABEL] !== undefined) return;
  const { pipelines, deployments } = changes.state.of(GitlabTables);
  const pipeline = plan.group === null ? undefined : pipelines.get(plan.group);
  if (pipeline === undefined) return;
  const { id, project, repository, ref, commit, localChanges } = pipeline;
  const subject = { project, ...(repository !== undefined && { repository }), environment };
  const key = deploymentKey(subject);
  if (action === 'stop' && deployments.has(key)) changes.put(deployments, key, null);
  if (action !== undefined) return;
  const deployment = { ...subject, ref, commit, pipeline: id, job, endedAt: changes.now.at };
  const limits = { ofProject: LIMITS.deployments, shared: 'allDeployments' } as const;
  putNewest(changes, deployments, { ...deployment, ...(localChanges && { localChanges }) }, deploymentKey, limits);
}

/** Moves the deployments of a repository to its new name. Of two to one environment, the later one stays. */
export function renameDeployments(changes: ChangeSet, project: string, earlier: string, repository: string): void {
  const { deployments } = changes.state.of(GitlabTables);
  for (const deployment of deployments.by.project.of(project).from().toArray()) {
    if (deployment.repository !== earlier) continue;
    changes.put(deployments, deploymentKey(deployment), null);
    const renamed = { ...deployment, repository };
    const other = deployments.get(deploymentKey(renamed));
    if (other === undefined || other.endedAt < renamed.endedAt)
      changes.put(deployments, deploymentKey(renamed), renamed);
  }
}
