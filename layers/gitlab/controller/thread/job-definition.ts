import type { JobView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { type JobDefinitionView, jobDefinitionView } from '../../api/pipeline-view.ts';
import type { PlannedJob } from '../../pipelines/plan/plan.ts';
import { type Decisions, fullName, hashJobPath, NO_DECISIONS } from '../../pipelines/run/pipeline-state.ts';
import { PIPELINE_LABELS, type PipelineRecord, readRecord } from '../../pipelines/run/record.ts';
import { type GivenVariables, inScope, type CiVariable, Variables } from '../../rules/job/variables.ts';
import { toCommitView } from './commit-view.ts';

/** A job in the plan of a pipeline, which may be a child. */
interface PlannedJobLocation {
  readonly record: PipelineRecord;
  readonly planned: PlannedJob;
  /** The names of the trigger jobs above the job. */
  readonly above: readonly string[];
}

/**
 * Answers `GET /v1/pipelines/:id/jobs/:job`. Unlike `StoredRun`, this does not read all jobs of the pipeline, and also
 * finds a job that a retry has replaced.
 */
export async function readJobDefinition(client: QuorateClient, id: string, jobId: string): Promise<JobDefinitionView> {
  const [{ labels }, job] = await Promise.all([client.groups.get(id), client.jobs.get(jobId)]);
  const { [PIPELINE_LABELS.record]: record, [PIPELINE_LABELS.decisions]: decisions } = labels;
  // Child jobs are excluded, because a job can add children to its group and forge their labels.
  const isCandidate = record !== undefined && job.group === id && job.parent === null;
  const found = isCandidate ? await findInPlan(client, job, record, []) : null;
  if (found === null) throw new Rejection('notFound', `the job ${jobId} is not in the plan of a pipeline ${id}`);
  const decided = decisions === undefined ? NO_DECISIONS : await readRecord<Decisions>(client, decisions);
  // The view is validated, because any client can write a record with fields of the wrong types.
  return jobDefinitionView.parse(toDefinitionView(found, playedWith(decided, job)));
}

async function findInPlan(
  client: QuorateClient,
  job: JobView,
  digest: string,
  above: readonly string[],
): Promise<PlannedJobLocation | null> {
  const record = await readRecord<PipelineRecord>(client, digest);
  const { jobs } = record.plan;
  const planned = jobs.find(({ name }) => hashJobPath([...above, name]) === job.spec.labels?.[PIPELINE_LABELS.job]);
  if (planned !== undefined) return { record, planned, above };
  for (const { kind, name } of jobs) {
    const path = [...above, name];
    if (kind !== 'trigger' || !job.spec.name?.startsWith(shorten(fullName({ path: [...path, ''] })))) continue;
    const child = await childRecordFor(client, job, path);
    const found = child === undefined ? null : await findInPlan(client, job, child, path);
    if (found !== null) return found;
  }
  return null;
}

/**
 * Returns the digest of the record of the child pipeline that a job belongs to. Each retry of a trigger job has a new
 * child, and the job belongs to the last one that was created before it.
 */
async function childRecordFor(
  client: QuorateClient,
  { group, submittedAt }: JobView,
  path: readonly string[],
): Promise<string | undefined> {
  const labels = { [PIPELINE_LABELS.job]: hashJobPath(path) };
  for await (const trigger of client.jobs.all({ group: group ?? undefined, labels })) {
    if (trigger.parent === null && trigger.submittedAt <= submittedAt)
      return trigger.spec.labels?.[PIPELINE_LABELS.child];
  }
  return undefined;
}

/**
 * Returns the variables with which a job was played. Only the last play and the last reset are stored, but a retry
 * passes the variables of a job on to its next generation.
 */
function playedWith({ played, reset = {} }: Decisions, { spec: { labels = {} } }: JobView): readonly CiVariable[] {
  const key = labels[PIPELINE_LABELS.job] ?? '';
  const generation = Number(labels[PIPELINE_LABELS.generation] ?? 0);
  if (played[key]?.generation === generation) return played[key].variables;
  return [reset[key], played[key]].find((next) => next?.generation === generation + 1)?.variables ?? [];
}

function toDefinitionView(
  { record, planned, above }: PlannedJobLocation,
  played: readonly CiVariable[],
): JobDefinitionView {
  const { preGetSourcesScript = [], script = [], afterScript = [] } = planned.kind === 'script' ? planned : {};
  const given = { ...record.variables, pipeline: [...record.variables.pipeline, ...played] };
  return {
    kind: planned.kind,
    needs: planned.needs?.map((name) => fullName({ path: [...above, name] })) ?? null,
    preGetSourcesScript,
    script,
    afterScript,
    variables: variableViews(given, planned),
    commit: toCommitView(given),
  };
}

/**
 * Returns the variables of a job with their sources. References are not expanded if they name a private variable, or
 * one that only the running job has.
 */
function variableViews(given: GivenVariables, planned: PlannedJob): JobDefinitionView['variables'] {
  const keysOf = (variables: readonly CiVariable[]): ReadonlySet<string> => new Set(variables.map(({ key }) => key));
  const ofPipeline = keysOf(given.pipeline);
  const ofProject = keysOf(inScope(given.project, planned.environment?.name ?? null));
  const ofConfiguration = keysOf(planned.variables);
  const sourceOf = (key: string): JobDefinitionView['variables'][number]['source'] => {
    if (ofPipeline.has(key)) return 'pipeline';
    if (ofProject.has(key)) return 'project';
    return ofConfiguration.has(key) ? 'configuration' : 'predefined';
  };
  return Variables.ofJob(given, planned)
    .forRunner()
    .map(({ key, value, private: isPrivate }) => ({ key, value: isPrivate ? null : value, source: sourceOf(key) }));
}
