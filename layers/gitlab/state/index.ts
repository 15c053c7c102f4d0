import { assert } from '../../../src/base/errors.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { PIPELINE_SPACE } from '../../../src/content/content-name.ts';
import { defineStateLayer } from '../../../src/state/layer.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { type GitlabConnection, type GitlabJob, jobFactsName, runnerTokenName } from '../rules/connection.ts';
import { forgeSecretsName } from '../rules/forges/repository.ts';
import { GITLAB_JOB_LABEL } from '../rules/job/ci-job.ts';
import { notifySecretsName } from '../rules/pipelines/alert.ts';
import { cancelledPipeline, expiryOfPipeline, wokenPipeline } from '../rules/pipelines/pipeline.ts';
import { noteRefusedFiring, noteScheduledResult } from './alerts.ts';
import * as commands from './commands.ts';
import { noteDeployment } from './deployments.ts';
import { playedPipeline, prepareRetry, putPipeline, refuseDeletion, removePipeline } from './pipelines.ts';
import { detach, dropLost } from './restore.ts';
import { GitlabTables } from './tables.ts';
import { moveToken, usesOfTokens } from './token-uses.ts';

declare module '../../../src/state/tables/layer-types.ts' {
  interface LayerCommands {
    readonly gitlab: typeof commands;
  }
}

export const stateLayer = defineStateLayer({
  Tables: GitlabTables,
  commands,
  content: {
    // Only the plan is listed here, because content names keep a pipeline's sources and the plans of its children.
    pipeline: ({ record }) => [{ content: 'blob', digest: record }],
    pipelineCounter: null,
    pipelineSettings: null,
    gitlab: null,
    repository: null,
    repositoryHead: null,
    repositoryEvent: null,
    deployment: null,
    notifyTarget: null,
    alert: null,
  },
  sealed: {
    gitlab: (record: GitlabConnection | GitlabJob) =>
      'job' in record ? jobFactsName(record.job) : runnerTokenName(record.name),
    repositories: ({ id }) => forgeSecretsName(id),
    notifyTargets: ({ project }) => notifySecretsName(project),
  },
  expire: { pipeline: (changes, id) => removePipeline(changes, id as GroupId) },
  limitUses: {
    pipelines: ({ holdings }) => holdings.pipelines.total,
    runningPipelines: ({ holdings }) => holdings.runningPipelines.total,
    pipelineSecretBytes: ({ holdings }) => holdings.pipelineSecretBytes.total,
    allPipelineSettingsLength: ({ holdings }) => holdings.allPipelineSettingsLength.total,
    gitlabConnections: (state) => state.of(GitlabTables).gitlab.connections.size,
    repositories: ({ holdings }) => holdings.repositories.total,
  },
  // In a project without pipelines, a name that has the form of their sources was set by a tool.
  pinsName: (state, { space, project }) =>
    space === PIPELINE_SPACE && state.of(GitlabTables).pipelines.by.project.of(project).size === 0,
  checkInvariants(state) {
    const { pipelines } = state.of(GitlabTables);
    for (const id of pipelines.keys()) assert(state.groups.has(id), 'a pipeline has a group');
    for (const { id, pipeline = false } of state.groups.values())
      assert(pipeline === pipelines.has(id), 'a group knows that it has a pipeline');
  },

  ownerOfGroup(state, id) {
    const pipeline = state.of(GitlabTables).pipelines.get(id);
    return pipeline && { expiresAt: expiryOfPipeline(pipeline), secrets: pipeline.secrets };
  },
  groupJoined(changes, id, { parent }) {
    // A new job in an idle pipeline was played, so wake the controller to start the jobs after it. Child jobs are
    // ignored, because no stage depends on them.
    const pipeline = parent === null ? changes.state.of(GitlabTables).pipelines.get(id) : undefined;
    if (pipeline !== undefined && pipeline.status !== 'running')
      putPipeline(changes, playedPipeline(changes.state, pipeline));
  },
  groupClosed(changes, id) {
    // The jobs can no longer be played, so the controller must compute another status.
    const pipeline = changes.state.of(GitlabTables).pipelines.get(id);
    if (pipeline?.status === 'manual') putPipeline(changes, wokenPipeline(pipeline));
  },
  groupCancelled(changes, id) {
    const pipeline = changes.state.of(GitlabTables).pipelines.get(id);
    if (pipeline !== undefined) putPipeline(changes, cancelledPipeline(pipeline, changes.now.at));
  },
  jobEnded(changes, job) {
    if (!clusterHas(changes.state, 'repositories')) return;
    noteDeployment(changes, job);
    noteScheduledResult(changes, job);
  },
  firingRefused: noteRefusedFiring,
  requiresVerifiedRefs: (state, project) =>
    state.of(GitlabTables).pipelineSettings.get(project)?.protectedBy === 'forge',
  isCiJob: ({ labels }) => labels?.[GITLAB_JOB_LABEL] !== undefined,
  prepareRetry,
  refuseDeletion,

  usesOfTokens,
  moveToken,
  detach,
  dropLost,
});
