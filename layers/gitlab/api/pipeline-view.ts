import { z } from 'zod';
import { secretKey } from '../../../src/access/secret.ts';
import { secretOfVariable } from '../rules/pipelines/pipeline-settings.ts';
import { expiryOfPipeline, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { PIPELINE_JOB_STATUSES, PIPELINE_STATUSES } from '../rules/pipelines/statuses.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { count, time } from '../../../src/api/fields/fields.ts';
import type { Wire } from '../../../src/api/fields/wire.ts';
import { toTime } from '../../../src/api/views/job-view.ts';
import { GitlabTables } from '../state/tables.ts';

const text = z.string().nullable();

export const pipelineView = z
  .object({
    id: z.string().describe('Also the id of the group of its jobs.'),
    project: z.string(),
    name: text,
    number: count.optional().describe('Counts the pipelines of its project from 1. Absent below level 4.'),
    title: z.string().optional().describe('The `workflow:name` of the pipeline, or else the title of its commit.'),
    record: z.string().describe('The digest of the blob with its plan.'),
    commit: text,
    ref: text,
    source: text.describe('As in `CI_PIPELINE_SOURCE`.'),
    origin: text.describe('Equal for the pipelines of one ref from one working copy.'),
    job: text.describe('The job that started it.'),
    status: z.enum(PIPELINE_STATUSES).describe('`manual`: nothing runs, and a job waits to be played.'),
    counts: z
      .record(z.enum(PIPELINE_JOB_STATUSES), count)
      .describe('How many of its jobs have each status, those of child pipelines included.'),
    problem: text.describe('Why it cannot advance.'),
    createdBy: z.string(),
    owner: z.string().describe('The principal with whose rights the jobs are submitted.'),
    createdAt: time,
    finishedAt: time.nullable(),
    expiresAt: time.describe('When it is removed at the latest.'),
    epoch: count.describe('Grows when it is cancelled, resumed, played or retried.'),
    index: z.int(),
  })
  .meta({ id: 'Pipeline' });
export type PipelineView = Wire<typeof pipelineView>;

export const pipelineJobView = z
  .object({
    name: z.string().describe('The names of the trigger jobs above it and its own, joined by ` > `.'),
    path: z.array(z.string()).describe('The same names as a list.'),
    kind: z.enum(['script', 'trigger']).describe('A trigger job is followed by the jobs of its child pipeline.'),
    stage: z.string(),
    needs: z.array(z.string()).nullable().describe('Jobs of the same pipeline. Null: it waits for all earlier stages.'),
    when: z.string(),
    status: z.enum(PIPELINE_JOB_STATUSES),
    allowFailure: z.boolean().describe('Others continue although it failed, or although it waits to be played.'),
    environment: text,
    confirmation: z.string().optional().describe('The `manual_confirmation` to show before the job is played.'),
    job: text.describe('The id of its job in the cluster. Null: it was not submitted.'),
    attempts: count,
    exitCode: z.int().nullable(),
    submittedAt: time.nullable(),
    startedAt: time.nullable(),
    finishedAt: time.nullable(),
    lastAttempt: z
      .object({ startedAt: time, endedAt: time.nullable() })
      .optional()
      .describe('The last attempt that has started, whose duration is that of the job.'),
    child: z
      .object({ status: z.enum(PIPELINE_JOB_STATUSES), stages: z.array(z.string()) })
      .nullable()
      .describe('The pipeline that this trigger job has started.'),
  })
  .meta({ id: 'PipelineJob' });
export type PipelineJobView = Wire<typeof pipelineJobView>;

export const commitView = z
  .object({
    sha: z.string(),
    author: text.describe('As `NAME <EMAIL>`.'),
    url: text.describe('The http or https URL of the page of the commit, or null if no server is known.'),
  })
  .meta({ id: 'Commit' });
export type CommitView = Wire<typeof commitView>;

export const jobDefinitionView = z
  .object({
    kind: z.enum(['script', 'trigger']),
    needs: z.array(z.string()).nullable().describe('The full names of jobs. Null: it waits for all earlier stages.'),
    preGetSourcesScript: z.array(z.string()),
    script: z.array(z.string()).describe('`before_script`, then `script`.'),
    afterScript: z.array(z.string()),
    variables: z
      .array(
        z.object({
          key: z.string(),
          value: text.describe('Null: it is private.'),
          source: z.enum(['predefined', 'configuration', 'project', 'pipeline']),
        }),
      )
      .describe('Without those that it gets only when it starts, such as those of dotenv reports.'),
    commit: commitView.nullable(),
  })
  .meta({ id: 'JobDefinition' });
export type JobDefinitionView = Wire<typeof jobDefinitionView>;

export const pipelineJobsView = z.object({
  status: z.enum(PIPELINE_JOB_STATUSES).describe('The status of the whole pipeline, computed from the same jobs.'),
  stages: z.array(z.object({ name: z.string(), status: z.enum(PIPELINE_JOB_STATUSES) })).describe('In their order.'),
  commit: commitView.optional().describe('Absent: the pipeline runs for a folder without commits.'),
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
        value: text.describe('Null: it is private.'),
        secret: text.describe('The secret in which jobs get a private value.'),
        state: z
          .enum(['set', 'lost'])
          .describe('`lost`: the cluster was restored from a backup, and the value must be set again.'),
        protected: z.boolean(),
        file: z.boolean(),
        raw: z.boolean(),
      }),
    ),
    allowIncludes: z.array(z.string()),
    defaultImage: text,
    changedAt: time.nullable().describe('Null: the project has no settings.'),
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
    record,
    commit,
    ref,
    source,
    origin,
    job,
    status,
    counts: Object.fromEntries(counts) as PipelineView['counts'],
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
  return { ...settings, variables, changedAt: toTime(settings.changedAt) };
}
