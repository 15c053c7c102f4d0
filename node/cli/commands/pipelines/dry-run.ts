import { Rejection } from '../../../../src/base/errors.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { plain } from '../../../client/plain-text.ts';
import { table } from '../../terminal/table.ts';
import { InvalidConfig } from '../../../pipelines/config/problem.ts';
import {
  flatten,
  type PipelineJobView,
  type PipelineView,
  plannedViews,
} from '../../../pipelines/results/pipeline-view.ts';
import type { Planned, PlannedJob, PlanRequest } from '../../../pipelines/plan/plan.ts';
import { isGenerated, planChild } from '../../../pipelines/run/child-pipeline.ts';
import { isNamed, outcomeOfTrigger } from '../../../pipelines/run/pipeline-state.ts';
import type { PipelineRecord } from '../../../pipelines/run/record.ts';
import { combine, type Outcome, outcomesOf, startOrder } from '../../../pipelines/run/status.ts';

interface Forecast {
  readonly request: PlanRequest;
  readonly played: readonly string[];
  /** The names of the trigger jobs above the pipeline. */
  readonly above: readonly string[];
}

type Child = Pick<PipelineJobView, 'child' | 'error'>;

/** Shows what would happen if every script succeeded. It needs no cluster. */
export async function dryRun(
  { stdout }: CommandContext,
  request: PlanRequest,
  { plan, reason, excluded }: Planned,
  { json, played }: { readonly json?: true; readonly played: readonly string[] },
): Promise<number> {
  const pipeline =
    plan && (await forecast({ plan, variables: request.variables, excluded }, { request, played, above: [] }));
  if (json) {
    await stdout.json({ pipeline });
    return EXIT.done;
  }
  await stdout.line(plain(pipeline === null ? `no pipeline: ${reason}` : `${pipeline.name ?? 'pipeline'}: ${reason}`));
  const jobs = pipeline === null ? [] : flatten(pipeline);
  const ofChildren = jobs.flatMap(({ name, child }) =>
    (child?.excluded ?? []).map((job) => ({ ...job, name: `${name} > ${job.name}` })),
  );
  const others = [...excluded, ...ofChildren].map((job) => [job.name, job.stage, job.reason]);
  if (jobs.length > 0) await stdout.line(`\n${table(['JOB', 'STAGE', 'WHEN', 'REASON'], jobs.map(rowOf))}`);
  if (others.length > 0) await stdout.line(`\n${table(['EXCLUDED', 'STAGE', 'REASON'], others)}`);
  return EXIT.done;
}

function rowOf({ name, stage, when = 'on_success', needs, reason, error }: PipelineJobView): readonly string[] {
  const notes = [
    reason,
    ...(needs ? [`needs ${needs.join(', ') || 'nothing'}`] : []),
    ...(error ? [`it fails: ${error}`] : []),
  ];
  return [name, stage, when, notes.join('; ')];
}

async function forecast(
  pipeline: PipelineRecord & Pick<Planned, 'excluded'>,
  context: Forecast,
): Promise<PipelineView> {
  const { plan, excluded } = pipeline;
  const children = new Map<PlannedJob, Child>();
  for (const job of plan.jobs) children.set(job, await childOf(job, pipeline, context));
  const ends = new Map<PlannedJob, Outcome>();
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
  return { ...(plan.name !== null && { name: plan.name }), jobs, starts, ends: combine(outcomes.values()), excluded };
}

function endOf(job: PlannedJob, { child, error }: Child): Outcome {
  if (job.kind === 'trigger' && child) return outcomeOfTrigger(job, child.ends);
  return { status: error === undefined ? 'success' : 'failed', optional: job.allowFailure === true };
}

async function childOf(job: PlannedJob, { variables: given }: PipelineRecord, context: Forecast): Promise<Child> {
  if (job.kind === 'script') return job.unsupported === null ? {} : { error: job.unsupported };
  if (isGenerated(job.target)) return {};
  const path = [...context.above, job.name];
  try {
    const child = await planChild(
      { job, path, given, dotenv: [] },
      { ...context.request, known: [], readArtifact: async () => null },
    );
    return { child: await forecast(child, { ...context, above: path }) };
  } catch (error) {
    if (error instanceof Rejection || error instanceof InvalidConfig) return { child: null, error: error.message };
    throw error;
  }
}
