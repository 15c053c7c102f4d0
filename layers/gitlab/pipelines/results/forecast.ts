import { Rejection } from '../../../../src/base/errors.ts';
import { InvalidConfig, type ConfigProblem } from '../config/problem.ts';
import type { PlanningResult, PlannedJob, PlanRequest, ScriptJob, TriggerJob } from '../plan/plan.ts';
import { type JobImageVariables, imageUsersOf, whyNoImage } from '../plan/unset-in-images.ts';
import { isGenerated, planChild } from '../run/child-pipeline.ts';
import { isNamed, outcomeOfTrigger } from '../run/pipeline-state.ts';
import type { PipelineRecord, RunRecord } from '../run/record.ts';
import { combinedStatus, type PipelineJobOutcome, outcomesOf, startOrder } from '../run/status.ts';
import { type PipelineJobReport, type PipelineReport, plannedViews } from './pipeline-report.ts';

interface Forecast {
  readonly request: PlanRequest;
  readonly played: readonly string[];
  /** The names of the trigger jobs above the pipeline. */
  readonly above: readonly string[];
  /** The list that collects the warnings of child pipelines. */
  readonly warnings: ConfigProblem[];
}

type Child = Pick<PipelineJobReport, 'child' | 'error'>;

/**
 * Predicts what would happen if every script succeeded, without contacting a cluster.
 * @returns the pipeline, or null if the event creates none, and the warnings about its child pipelines
 */
export async function forecastRun(
  request: PlanRequest,
  { plan, excluded, played }: PlanningResult & Pick<RunRecord, 'played'>,
): Promise<{ readonly pipeline: PipelineReport | null; readonly warnings: readonly ConfigProblem[] }> {
  const context: Forecast = { request, played, above: [], warnings: [] };
  const pipeline = plan && (await forecast({ plan, variables: request.variables, excluded }, context));
  return { pipeline, warnings: context.warnings };
}

async function forecast(
  pipeline: PipelineRecord & Pick<PlanningResult, 'excluded'>,
  context: Forecast,
): Promise<PipelineReport> {
  const { plan, excluded } = pipeline;
  const children = new Map<PlannedJob, Child>();
  const users = context.request.images === 'ignore' ? null : imageUsersOf(plan.jobs, pipeline.variables);
  for (const job of plan.jobs) {
    children.set(
      job,
      job.kind === 'script' ? failureOf(job, users?.get(job.name)) : await childOf(job, pipeline, context),
    );
  }
  const ends = new Map<PlannedJob, PipelineJobOutcome>();
  const starts = startOrder(plan, (job, status) => {
    const isPlayed = context.played.some((name) => isNamed({ planned: job, path: [...context.above, job.name] }, name));
    return status === 'ready' || isPlayed ? ends.getOrInsert(job, endOf(job, children.get(job) ?? {})) : null;
  });
  const outcomes = outcomesOf(plan, (job) => ends.get(job) ?? null);
  const viewOf = plannedViews(pipeline);
  const jobs = plan.jobs.map((job) => ({
    ...viewOf(job, outcomes.get(job.name)?.status ?? 'blocked'),
    ...children.get(job),
  }));
  return {
    ...(plan.name !== null && { name: plan.name }),
    jobs,
    starts,
    ends: combinedStatus(outcomes.values()),
    excluded,
  };
}

function endOf(job: PlannedJob, { child, error }: Child): PipelineJobOutcome {
  if (job.kind === 'trigger' && child) return outcomeOfTrigger(job, child.ends);
  return { status: error === undefined ? 'success' : 'failed', optional: job.allowFailure === true };
}

/**
 * Returns the error that would keep a job from starting, if any. An empty image is no error: the job runs without one.
 */
function failureOf({ unsupported, image, services }: ScriptJob, user: JobImageVariables | undefined): Child {
  const names = [image ?? [], services].flat().map(({ name }) => name);
  const invalid = names.map((name) => (user?.variables.expand(name) ? whyNoImage(name, user) : null));
  const error = unsupported ?? invalid.find((reason) => reason !== null);
  return error === undefined ? {} : { error };
}

async function childOf(job: TriggerJob, { variables: given }: PipelineRecord, context: Forecast): Promise<Child> {
  if (isGenerated(job.target)) return {};
  const path = [...context.above, job.name];
  try {
    const child = await planChild(
      { job, path, given, dotenv: [] },
      { ...context.request, known: [], readArtifact: async () => null },
    );
    context.warnings.push(...child.warnings);
    return { child: await forecast(child, { ...context, above: path }) };
  } catch (error) {
    if (error instanceof Rejection || error instanceof InvalidConfig) return { child: null, error: error.message };
    throw error;
  }
}
