import { stripVTControlCharacters } from 'node:util';
import { RE2JS } from 're2js';
import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { formatCommand, formatDuration } from '../../../client/format.ts';
import { logLines } from '../../../client/log-lines.ts';
import { plain } from '../../../client/plain-text.ts';
import { table } from '../../terminal/table.ts';
import { type PipelineJobView, type PipelineView, plannedViews } from '../../../pipelines/results/pipeline-view.ts';
import {
  allJobs,
  fullName,
  isPlayable,
  type JobState,
  type PipelineState,
} from '../../../pipelines/run/pipeline-state.ts';
import { startOrder } from '../../../pipelines/run/status.ts';
import type { StoredRun } from '../../../pipelines/run/stored-run.ts';

type Coverage = ReadonlyMap<JobState, number | null>;

/** Prints the state of all jobs of a run, and what a person can do next. */
export async function printResult(
  { stdout }: CommandContext,
  run: StoredRun,
  { json }: { readonly json?: true },
): Promise<void> {
  const state = run.state();
  const { id } = run.group;
  const jobs = allJobs(state);
  const coverage = new Map(
    await Array.fromAsync(jobs, async (job) => [job, await coverageOf(run.client, job)] as const),
  );
  if (json) return stdout.json({ pipeline: { id, ...viewOf(state, coverage) } });
  const rows = jobs.map((job) => [
    fullName(job),
    job.planned.stage,
    statusOf(job),
    timeOf(job.view),
    job.view?.id ?? '',
    notesOf(job, coverage),
  ]);
  await stdout.line(table(['JOB', 'STAGE', 'STATUS', 'TIME', 'ID', 'NOTES'], rows, stdout.columns, ['ID', 'STAGE']));
  await stdout.line(`\npipeline ${id}: ${state.status === 'manual' ? 'waits for a manual job' : state.status}`);
  const next = jobs.filter(isPlayable).map((job) => ['play', fullName(job), id]);
  if (jobs.some(({ status }) => status === 'ready')) next.push(['resume', id]);
  for (const words of next) await stdout.line(`  next: quorate pipeline ${plain(formatCommand(words))}`);
}

/** While it has not ended, what the cluster says. */
export function statusOf({ status, optional, view, child }: JobState): string {
  if (status === 'running' && view !== null && child === null) return view.state;
  return status === 'failed' && optional ? 'failed (allowed)' : status;
}

/** Of its last attempt. */
export function timeOf(view: JobView | null): string {
  const { startedAt, endedAt } = view?.attempts.at(-1) ?? {};
  return startedAt && endedAt ? formatDuration(Date.parse(endedAt) - Date.parse(startedAt)) : '';
}

function notesOf(job: JobState, coverage: Coverage): string {
  const { environment } = job.planned;
  const attempts = job.view?.attempts.length ?? 0;
  const percent = coverage.get(job) ?? null;
  return [
    ...(attempts > 1 ? [`${attempts} attempts`] : []),
    ...(percent === null ? [] : [`coverage ${percent}%`]),
    ...(environment === null ? [] : [`environment ${environment.name}`]),
  ].join(', ');
}

function viewOf(state: PipelineState, coverage: Coverage): PipelineView {
  const { plan } = state;
  const plannedView = plannedViews(state);
  const jobs = state.jobs.map((job) => ({ ...plannedView(job.planned, job.status), ...resultOf(job, coverage) }));
  const submitted = new Map(state.jobs.filter(({ view }) => view !== null).map((job) => [job.planned, job]));
  const starts = startOrder(plan, (job) => submitted.get(job) ?? null);
  return { ...(plan.name !== null && { name: plan.name }), jobs, starts, ends: state.status };
}

function resultOf(job: JobState, coverage: Coverage): Partial<PipelineJobView> {
  const { planned, view, child, status, optional } = job;
  if (view === null) return {};
  const { id, exitCode, attempts } = view;
  if (child !== null) return { id, child: viewOf(child, coverage) };
  if (planned.kind === 'trigger') return { id, ...(isFinalView(view) && { child: null }) };
  const percent = coverage.get(job) ?? null;
  return {
    id,
    ...(status === 'failed' && planned.allowFailure !== false && { allowFailure: optional }),
    ...(exitCode !== null && exitCode !== 0 && { exitCode }),
    ...(attempts.length > 1 && { attempts: attempts.length }),
    ...(percent !== null && { coverage: percent }),
  };
}

/** The first number in the last match of its `coverage` pattern. Null also if the log is gone. */
async function coverageOf(client: QuorateClient, { planned, view }: JobState): Promise<number | null> {
  if (planned.kind !== 'script' || planned.coverage === null || view === null || !isFinalView(view)) return null;
  const pattern = RE2JS.compile(planned.coverage);
  let found: string | undefined;
  try {
    for await (const lines of logLines(client.jobs.logs(view.id))) {
      for (const line of lines) {
        const matcher = pattern.matcher(stripVTControlCharacters(line));
        while (matcher.find()) found = /\d+(?:\.\d+)?/.exec(matcher.group(matcher.groupCount()) ?? '')?.[0] ?? found;
      }
    }
  } catch (error) {
    if (!isClientError(error)) throw error;
    return null;
  }
  return found === undefined ? null : Number(found);
}
