import { z } from 'zod';
import { secretKey } from '../../../src/access/secret.ts';
import { secretOfVariable } from '../rules/pipelines/pipeline-settings.ts';
import { expiryOfPipeline, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { PIPELINE_JOB_STATUSES, PIPELINE_STATUSES } from '../rules/pipelines/statuses.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { count, time } from '../../../src/api/fields/fields.ts';
import type { Wire } from '../../../src/api/fields/wire.ts';
import { toTime } from '../../../src/api/views/job-view.ts';
import { reuseField } from '../../../src/api/views/reuse-view.ts';
import { GitlabTables } from '../state/tables.ts';

const text = z.string().nullable();

export const pipelineView = z
  .object({
    id: z.string().describe('The id of the pipeline, which is also the id of the group of its jobs.'),
    project: z.string(),
    name: text,
    number: count
      .optional()
      .describe('The number of the pipeline within its project, from 1. Absent below cluster level 4.'),
    title: z.string().optional().describe('The `workflow:name` of the pipeline, or else the title of its commit.'),
    repository: z
      .string()
      .optional()
      .describe('The path of the repository, as in `CI_PROJECT_PATH`. Absent below cluster level 6.'),
    localChanges: z.literal(true).optional().describe('Set if it runs on files or commits that were not pushed.'),
    fromFork: z.literal(true).optional().describe('Set for the pull request of a fork. Its `ref` is a branch of that.'),
    event: z.string().optional().describe('The id of the event of a connected repository that has started it.'),
    sequence: count
      .optional()
      .describe('Rises with each event of the same ref, in the order in which the cluster has read the ref.'),
    record: z.string().describe('The digest of the blob that contains the plan of the pipeline.'),
    commit: text,
    ref: text,
    source: text.describe('The event that started the pipeline, as in `CI_PIPELINE_SOURCE`; null if unknown.'),
    origin: text.describe(
      'A key that is equal for all pipelines of one ref from one working copy; null if the pipeline has none.',
    ),
    job: text.describe('The id of the job that started the pipeline, or null if no job did.'),
    status: z
      .enum(PIPELINE_STATUSES)
      .describe('The status of the pipeline. `manual` means that nothing runs and a job waits to be played.'),
    counts: z
      .record(z.enum(PIPELINE_JOB_STATUSES), count)
      .describe('The number of jobs in each status, including the jobs of child pipelines.'),
    allowedFailures: count.optional().describe('How many of the failed jobs were allowed to fail. Absent if none.'),
    problem: text.describe('Why the pipeline cannot advance, or null if there is no problem.'),
    createdBy: z.string(),
    owner: z.string().describe('The principal with whose rights the jobs are submitted.'),
    createdAt: time,
    finishedAt: time.nullable(),
    expiresAt: time.describe('The latest time at which the pipeline is removed.'),
    epoch: count.describe('A counter that increases whenever the pipeline is cancelled, resumed, played or retried.'),
    index: z.int(),
  })
  .meta({ id: 'Pipeline' });
export type PipelineView = Wire<typeof pipelineView>;

export const pipelineJobView = z
  .object({
    name: z
      .string()
      .describe('The full name of the job: the names of the trigger jobs above it and its own name, joined by ` > `.'),
    path: z.array(z.string()).describe('The parts of `name` as a list.'),
    kind: z
      .enum(['script', 'trigger'])
      .describe('The kind of job. In the list, a `trigger` job is followed by the jobs of its child pipeline.'),
    stage: z.string(),
    needs: z
      .array(z.string())
      .nullable()
      .describe('The jobs of the same pipeline that this job waits for, or null if it waits for all earlier stages.'),
    when: z.string(),
    status: z.enum(PIPELINE_JOB_STATUSES),
    allowFailure: z
      .boolean()
      .describe('Whether the pipeline continues even if this job has failed or waits to be played.'),
    environment: text,
    confirmation: z.string().optional().describe('The `manual_confirmation` to show before the job is played.'),
    job: text.describe('The id of the job in the cluster, or null if it has not been submitted.'),
    attempts: count,
    exitCode: z.int().nullable(),
    submittedAt: time.nullable(),
    startedAt: time.nullable(),
    finishedAt: time.nullable(),
    lastAttempt: z
      .object({ startedAt: time, endedAt: time.nullable() })
      .optional()
      .describe('The times of the last attempt that has started. Its duration counts as the duration of the job.'),
    reuse: reuseField,
    child: z
      .object({ status: z.enum(PIPELINE_JOB_STATUSES), stages: z.array(z.string()) })
      .nullable()
      .describe('The child pipeline that this trigger job has started, or null if there is none.'),
  })
  .meta({ id: 'PipelineJob' });
export type PipelineJobView = Wire<typeof pipelineJobView>;

export const commitView = z
  .object({
    sha: z.string(),
    author: text.describe('The author of the commit, as `NAME <EMAIL>`; null if unknown.'),
    url: text.describe('The http or https URL of the page of the commit, or null if no server is known.'),
  })
  .meta({ id: 'Commit' });
export type CommitView = Wire<typeof commitView>;

export const jobDefinitionView = z
  .object({
    kind: z.enum(['script', 'trigger']),
    needs: z
      .array(z.string())
      .nullable()
      .describe('The full names of the jobs that this job waits for, or null if it waits for all earlier stages.'),
    preGetSourcesScript: z.array(z.string()),
    script: z.array(z.string()).describe('The commands of `before_script`, followed by those of `script`.'),
    afterScript: z.array(z.string()),
    variables: z
      .array(
        z.object({
          key: z.string(),
          value: text.describe('The value of the variable, or null if it is private.'),
          source: z.enum(['predefined', 'configuration', 'project', 'pipeline']),
        }),
      )
      .describe(
        'The variables of the job, except those that it gets only when it starts, such as from dotenv reports.',
      ),
    commit: commitView.nullable(),
  })
  .meta({ id: 'JobDefinition' });
export type JobDefinitionView = Wire<typeof jobDefinitionView>;

export const pipelineJobsView = z.object({
  status: z.enum(PIPELINE_JOB_STATUSES).describe('The status of the whole pipeline, computed from the same jobs.'),
  stages: z
    .array(z.object({ name: z.string(), status: z.enum(PIPELINE_JOB_STATUSES) }))
    .describe('The stages of the pipeline, in order.'),
  commit: commitView
    .optional()
    .describe('The commit of the pipeline. Absent if the pipeline runs for a folder without commits.'),
  outdatedBy: pipelineView
    .optional()
    .describe('The newest pipeline of the same repository and ref, if that is for another commit.'),
  items: z.array(pipelineJobView),
  nextCursor: text,
});
export type PipelineJobsView = Wire<typeof pipelineJobsView>;

export const startedJobsView = z.object({
  pipeline: pipelineView,
  jobs: z
    .array(z.object({ name: z.string() }))
    .describe('The jobs that will run. The list of jobs has their ids once they are submitted.'),
});
export type StartedJobsView = Wire<typeof startedJobsView>;

export const pipelineSettingsView = z
  .object({
    project: z.string(),
    variables: z.array(
      z.object({
        key: z.string(),
        scope: z.string(),
        value: text.describe('The value of the variable, or null if it is private.'),
        secret: text.describe(
          'The name of the secret through which jobs get a private value; null for other variables.',
        ),
        state: z
          .enum(['set', 'lost'])
          .describe(
            'The state of the value. `lost` means that the cluster was restored from a backup, and the value must be set again.',
          ),
        protected: z.boolean(),
        file: z.boolean(),
        raw: z.boolean(),
      }),
    ),
    allowIncludes: z.array(z.string()),
    defaultImage: text,
    allowHosts: z
      .array(z.string())
      .optional()
      .describe('The hosts that members may contact. Absent if there are none.'),
    protectedBy: z
      .literal('forge')
      .optional()
      .describe('Set if only the protected refs of connected repositories count as protected.'),
    notify: z
      .object({ host: z.string(), problem: text.describe('Why the last request has failed, or null.') })
      .optional()
      .describe('Where failures are reported. The rest of the URL is a secret.'),
    changedAt: time.nullable().describe('When the settings were last changed, or null if the project has none.'),
  })
  .meta({ id: 'PipelineSettings' });
export type PipelineSettingsView = Wire<typeof pipelineSettingsView>;

export function toPipelineView(pipeline: Pipeline): PipelineView {
  const { id, project, name, record, commit, ref, source, origin, job, status, problem, createdBy } = pipeline;
  const counts = PIPELINE_JOB_STATUSES.map((jobStatus) => [jobStatus, pipeline.counts[jobStatus] ?? 0]);
  return {
    id,
    project,
    name,
    ...(pipeline.number !== undefined && { number: pipeline.number }),
    ...(pipeline.title !== undefined && { title: pipeline.title }),
    ...(pipeline.repository !== undefined && { repository: pipeline.repository }),
    ...(pipeline.localChanges && { localChanges: true }),
    ...(pipeline.fromFork && { fromFork: true }),
    ...(pipeline.event !== undefined && { event: pipeline.event }),
    ...(pipeline.sequence !== undefined && { sequence: pipeline.sequence }),
    record,
    commit,
    ref,
    source,
    origin,
    job,
    status,
    counts: Object.fromEntries(counts) as PipelineView['counts'],
    ...(pipeline.allowedFailures !== undefined && { allowedFailures: pipeline.allowedFailures }),
    problem,
    createdBy,
    owner: pipeline.owner.id,
    createdAt: toTime(pipeline.createdAt),
    finishedAt: pipeline.finishedAt === null ? null : toTime(pipeline.finishedAt),
    expiresAt: toTime(expiryOfPipeline(pipeline)),
    epoch: pipeline.epoch,
    index: pipeline.index,
  };
}

export function toPipelineSettingsView(
  state: Pick<ClusterState, 'of' | 'secrets'>,
  project: string,
): PipelineSettingsView {
  const { secrets } = state;
  const settings = state.of(GitlabTables).pipelineSettings.get(project);
  if (settings === undefined) return { project, variables: [], allowIncludes: [], defaultImage: null, changedAt: null };
  const variables = settings.variables.map((variable) => {
    const secret = variable.value === null ? secretOfVariable(variable) : null;
    const isLost = secret !== null && typeof secrets.get(secretKey({ project, name: secret }))?.sealed !== 'string';
    return { ...variable, secret, state: isLost ? ('lost' as const) : ('set' as const) };
  });
  const target = state.of(GitlabTables).notifyTargets.get(project);
  const notify = target && { notify: { host: target.host, problem: target.problem } };
  return { ...settings, variables, ...notify, changedAt: toTime(settings.changedAt) };
}
