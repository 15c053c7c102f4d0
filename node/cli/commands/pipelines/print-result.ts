import type { JobView } from '../../../../src/api/views/views.ts';
import { type Coverage, readCoverage, viewOfRun } from '../../../pipelines/results/run-view.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { formatCommand, formatDuration } from '../../../client/format.ts';
import { plain } from '../../../client/plain-text.ts';
import { table } from '../../terminal/table.ts';
import { allJobs, fullName, isPlayable, type JobState } from '../../../pipelines/run/pipeline-state.ts';
import type { StoredRun } from '../../../pipelines/run/stored-run.ts';

/** Prints the state of all jobs of a run, and the commands that continue it. */
export async function printResult(
  { stdout }: CommandContext,
  run: StoredRun,
  { json }: { readonly json?: true },
): Promise<void> {
  const state = run.state();
  const { id } = run.group;
  const jobs = allJobs(state);
  const coverage = await readCoverage(run.client, state);
  if (json) return stdout.json({ pipeline: { id, ...viewOfRun(state, coverage) } });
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

/** For a job that has not ended, its state in the cluster. */
export function statusOf({ status, optional, view, child }: JobState): string {
  if (status === 'running' && view !== null && child === null) return view.state;
  return status === 'failed' && optional ? 'failed (allowed)' : status;
}

/** The duration of its last attempt. */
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
