import { SHORT_COMMIT_LENGTH } from '../../../../src/api/wording/describe-repository-event.ts';
import { isFinalView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { PipelineView } from '../../api/pipeline-view.ts';
import { ENVIRONMENT_LABELS } from '../../rules/pipelines/deployment.ts';
import type { StoredRun } from './stored-run.ts';

/**
 * Checks that no later pipeline of the same ref has begun to deploy another commit to this environment. A pipeline whose
 * tests take longer would otherwise replace that commit by an older one.
 * @throws Rejection `wrongState`
 */
export async function expectNoNewerDeployment(run: StoredRun, environment: string): Promise<void> {
  for (const { id, commit } of await laterPipelines(run)) {
    if (!(await deploysTo(run, id, environment))) continue;
    const newer = `the newer commit ${commit?.slice(0, SHORT_COMMIT_LENGTH)} has begun to deploy to ${environment}`;
    throw new Rejection('wrongState', `${newer}; to go back to this commit, retry the job`);
  }
}

/** Returns the later pipelines that the forge has started for other commits of the same branch, tag or pull request. */
async function laterPipelines({ client, group }: StoredRun): Promise<readonly PipelineView[]> {
  const own = await client.pipelines.get(group.id);
  const { project, repository, ref, origin } = own;
  const { items } = await client.pipelines.list({ project, repository, ref: ref ?? undefined, limit: LIMITS.listMax });
  const isOfPullRequest = ({ source }: PipelineView): boolean => source === 'merge_request_event';
  // The branch of a fork can have any name, so only the origin identifies a pull request.
  const hasSameRef = (other: PipelineView): boolean =>
    isOfPullRequest(own) || isOfPullRequest(other) ? other.origin === origin : true;
  return items.filter(
    (other) =>
      other.event !== undefined && other.createdAt > own.createdAt && other.commit !== own.commit && hasSameRef(other),
  );
}

async function deploysTo({ client }: StoredRun, pipeline: string, environment: string): Promise<boolean> {
  const label = [`${ENVIRONMENT_LABELS.name}=${shorten(environment)}`];
  for await (const job of client.jobs.all({ group: pipeline, label })) {
    const isDeployment = job.parent === null && job.spec.labels?.[ENVIRONMENT_LABELS.action] === undefined;
    if (isDeployment && (job.state === 'succeeded' || !isFinalView(job))) return true;
  }
  return false;
}
