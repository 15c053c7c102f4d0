import type { PipelineView as SummaryView } from '../api/pipeline-view.ts';
import type { JobView, Page } from '../../../src/api/views/views.ts';
import { describeSaving, summarizeReuse } from '../../../src/api/wording/describe-reuse.ts';
import { formatCommand, formatShortDuration } from '../../../src/api/wording/format.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { pipelineName } from '../../../src/api/wording/pipeline-number.ts';
import { formatProblem, type ConfigProblem } from '../pipelines/config/problem.ts';
import type { PlanningResult } from '../pipelines/plan/plan.ts';
import {
  type Coverage,
  flattenJobs,
  type PipelineJobReport,
  type PipelineReport,
  readCoverage,
  viewOfRun,
} from '../pipelines/results/pipeline-report.ts';
import { waitsForRoom } from '../rules/pipelines/pipeline.ts';
import { allJobs, fullName, isPlayable, type PipelineJobState } from '../pipelines/run/pipeline-state.ts';
import type { StoredRun } from '../pipelines/run/stored-run.ts';
import type { PipelineAdvancer } from '../pipelines/start-pipeline.ts';
import { EXIT, pageResult, plain, type Result, table } from '../../../node/cli/index.ts';

const COMMIT_CHARACTERS = 8;
/** Matches the all-zero commit that a folder without commits gets. */
const NO_COMMIT = /^0+$/;

/** A warning for the user. Only warnings about the configuration have a position. */
export type PipelineWarning = ConfigProblem | Pick<ConfigProblem, 'message'>;

interface RunNotes {
  readonly controller: PipelineAdvancer;
  /** The cluster's summary of the pipeline, or null if it has none. */
  readonly summary: SummaryView | null;
  /** The reason why the pipeline cannot advance. If there is one, the exit code is 1. */
  readonly problem?: string | null | undefined;
  readonly warnings?: readonly PipelineWarning[];
}

/** Returns the result that shows the state of all jobs of a pipeline, and the commands that continue it. */
export async function runResult(
  run: StoredRun,
  { controller, summary, problem = null, warnings = [] }: RunNotes,
): Promise<Result> {
  const state = run.state();
  const { number, title } = summary ?? {};
  const coverage = await readCoverage(run.client, state);
  const text = (columns: number | null): string => {
    const id = columns === null ? run.group.id : ((summary && pipelineName(summary)) ?? shortId(run.group.id));
    const titleLines = columns === null || title === undefined ? [] : [`  title: ${plain(title)}`];
    const jobs = allJobs(state);
    const rows = jobs.map((job) => [
      fullName(job),
      job.planned.stage,
      displayedStatusOf(job),
      formatLastAttemptTime(job.view),
      job.view?.id ?? '',
      notesOf(job, coverage),
    ]);
    const next = jobs.filter(isPlayable).map((job) => ['pipeline', 'play', fullName(job), id]);
    const isLeftDue = controller === 'command' && jobs.some(({ status }) => status === 'ready');
    if (problem !== null && waitsForRoom(problem)) next.push(['project', 'show', run.group.project]);
    else if (isLeftDue || problem !== null) next.push(['pipeline', 'resume', id]);
    else if (controller === 'cluster' && state.status === 'failed') next.push(['pipeline', 'retry', id]);
    const saving = describeSaving(jobs.map(({ view }) => view?.reuse));
    const status = state.status === 'manual' ? 'waits for a manual job' : state.status;
    return [
      table(['JOB', 'STAGE', 'STATUS', 'TIME', 'ID', 'NOTES'], rows, columns, ['ID', 'STAGE']),
      `\npipeline ${id}: ${problem === null ? status : `cannot advance: ${plain(problem)}`}`,
      ...titleLines,
      ...(summary !== null && hasChangedCommit(summary) ? ['  with local changes'] : []),
      ...(saving === null ? [] : [`  ${saving}`]),
      ...next.map((words) => `  next: quorate ${plain(formatCommand(words))}`),
    ].join('\n');
  };
  return {
    // This is a getter, because `viewOfRun` expands the variables of all jobs, and only --json needs them.
    get value() {
      const pipeline = {
        id: run.group.id,
        number,
        title,
        localChanges: run.record.localChanges,
        ...viewOfRun(state, coverage),
        ...(problem !== null && { problem }),
      };
      return { pipeline, ...(warnings.length > 0 && { warnings }) };
    },
    text,
    exitCode: problem === null ? EXIT.done : EXIT.failed,
  };
}

export function listOfPipelines(page: Page<SummaryView>): Result {
  const factsOf = (summary: SummaryView): readonly string[] => [
    summary.commit === null || NO_COMMIT.test(summary.commit) ? '' : summary.commit.slice(0, COMMIT_CHARACTERS),
    summary.fromFork ? `${summary.ref} of a fork` : (summary.ref ?? ''),
    summary.problem === null || summary.finishedAt !== null ? summary.status : 'stuck',
    summary.createdAt,
    durationOf(summary),
  ];
  const facts = ['COMMIT', 'REF', 'RESULT', 'STARTED', 'DURATION'];
  const heading = ['ID', ...facts, 'PROJECT', 'NOTES'];
  const rowOf = (summary: SummaryView): readonly string[] => [
    summary.id,
    ...factsOf(summary),
    summary.project,
    (summary.problem ?? summary.name ?? '') + (hasChangedCommit(summary) ? ' (local changes)' : ''),
  ];
  const terminalRowOf = (summary: SummaryView): readonly string[] => [
    pipelineName(summary) ?? `${shortId(summary.id)} (${summary.project})`,
    ...factsOf(summary),
    (hasChangedCommit(summary) ? '(local changes) ' : '') + (summary.title ?? summary.name ?? ''),
  ];
  const text = (columns: number | null): string => {
    if (columns === null) return table(heading, page.items.map(rowOf));
    const problems = page.items.flatMap((summary) =>
      summary.problem === null ? [] : plain(`${pipelineName(summary) ?? shortId(summary.id)}: ${summary.problem}`),
    );
    const rows = page.items.map(terminalRowOf);
    return [table(['ID', ...facts, 'TITLE'], rows, columns, ['DURATION', 'COMMIT']), ...problems].join('\n');
  };
  const result = { ...pageResult(page, { heading, rowOf }), text };
  return page.items.length > 0
    ? result
    : { ...result, note: 'No pipelines found. For those from before an upgrade to level 3, see quorate group list' };
}

/** Returns whether a pipeline shows a commit from which its files differ. */
function hasChangedCommit({ localChanges, commit }: SummaryView): boolean {
  return localChanges === true && commit !== null && !NO_COMMIT.test(commit);
}

/**
 * Formats how long a pipeline has run. Returns an empty text while it waits for a manual job, which has no known end.
 */
function durationOf({ status, createdAt, finishedAt }: SummaryView): string {
  if (status === 'manual') return '';
  const end = finishedAt === null ? Date.now() : Date.parse(finishedAt);
  return formatShortDuration(Math.max(0, end - Date.parse(createdAt)));
}

/** Returns the result of a dry run: the jobs that would run, and those that are excluded. */
export function forecastResult(
  pipeline: PipelineReport | null,
  { reason, excluded }: PlanningResult,
  warnings: readonly PipelineWarning[],
): Result {
  const jobs = pipeline === null ? [] : flattenJobs(pipeline);
  const ofChildren = jobs.flatMap(({ name, child }) =>
    (child?.excluded ?? []).map((job) => ({ ...job, name: `${name} > ${job.name}` })),
  );
  const others = [...excluded, ...ofChildren].map((job) => [job.name, job.stage, job.reason]);
  const sections = (columns: number | null): readonly string[] => [
    plain(pipeline === null ? `no pipeline: ${reason}` : `${pipeline.name ?? 'pipeline'}: ${reason}`),
    ...(jobs.length > 0 ? [table(['JOB', 'STAGE', 'WHEN', 'REASON'], jobs.map(forecastRow), columns)] : []),
    ...(others.length > 0 ? [table(['EXCLUDED', 'STAGE', 'REASON'], others, columns)] : []),
  ];
  return {
    value: { pipeline, ...(warnings.length > 0 && { warnings }) },
    text: (columns) => sections(columns).join('\n\n'),
  };
}

/** Formats one line for each problem. Returns undefined if there are none. */
export function formatProblems(
  errors: readonly ConfigProblem[],
  warnings: readonly PipelineWarning[],
): string | undefined {
  const format = (kind: string) => (problem: PipelineWarning) => {
    const message = `${kind}: ${problem.message}`;
    return plain('file' in problem ? formatProblem({ ...problem, message }) : `quorate: ${message}`);
  };
  return [...errors.map(format('error')), ...warnings.map(format('warning'))].join('\n') || undefined;
}

/** Returns the status to show for a job. A running job without a child pipeline shows its state in the cluster. */
export function displayedStatusOf({ status, optional, view, child }: PipelineJobState): string {
  if (status === 'running' && view !== null && child === null) return view.state;
  return status === 'failed' && optional ? 'failed (allowed)' : status;
}

/** Formats the duration of a job's last attempt. Returns an empty text unless that attempt has run and ended. */
export function formatLastAttemptTime(view: JobView | null): string {
  if (view?.reuse?.state === 'hit') return '';
  const { startedAt, endedAt } = view?.attempts.at(-1) ?? {};
  return startedAt && endedAt ? formatShortDuration(Date.parse(endedAt) - Date.parse(startedAt)) : '';
}

function notesOf(job: PipelineJobState, coverage: Coverage): string {
  const { environment } = job.planned;
  const attempts = job.view?.attempts.length ?? 0;
  const reuse = job.view?.reuse;
  const percent = coverage.get(job) ?? null;
  return [
    ...(reuse === undefined || reuse.state === 'waiting' ? [] : [summarizeReuse(reuse)]),
    ...(attempts > 1 ? [`${attempts} attempts`] : []),
    ...(percent === null ? [] : [`coverage ${percent}%`]),
    ...(environment === null ? [] : [`environment ${environment.name}`]),
  ].join(', ');
}

function forecastRow({ name, stage, when = 'on_success', needs, reason, error }: PipelineJobReport): readonly string[] {
  const notes = [
    reason,
    ...(needs ? [`needs ${needs.join(', ') || 'nothing'}`] : []),
    ...(error ? [`would fail: ${error}`] : []),
  ];
  return [name, stage, when, notes.join('; ')];
}
