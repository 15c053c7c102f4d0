import { EXIT } from '../../terminal/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import { plain } from '../../terminal/plain-text.ts';
import { claimResultsFolder } from '../../../client/results-folder.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { checkProject } from '../../../pipelines/check-project.ts';
import { distinctProblems, problemsOf } from '../../../pipelines/config/problem.ts';
import {
  cancelPipeline,
  findLastPipeline,
  findPlayable,
  playJobs,
  resumePipeline,
} from '../../../pipelines/existing-pipeline.ts';
import { type PlannedRun, planRun } from '../../../pipelines/plan-run.ts';
import { openProject, type Project } from '../../../pipelines/project/open-project.ts';
import { forecastRun } from '../../../pipelines/results/forecast.ts';
import type { ActivePipeline } from '../../../pipelines/run/job-starter.ts';
import { StoredRun } from '../../../pipelines/run/stored-run.ts';
import { startPipeline } from '../../../pipelines/start-pipeline.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { groupIdOf } from '../../flags/resolve-id.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import type { ActionContext, Result } from '../../terminal/result.ts';
import { eventPrinter, follow } from './follow.ts';
import type { PIPELINE } from './pipeline-commands.ts';
import {
  jobSettingsOf,
  parseVariables,
  readProjectSettings,
  readSourceSettings,
  type ResumeOptions,
  type RunOptions,
} from './read-settings.ts';
import { forecastResult, formatProblems, runResult, type Warning } from './results.ts';

export const pipeline: Action<typeof PIPELINE> = {
  async run(context, _, options) {
    const images = options.images === false ? 'ignore' : 'use';
    await using project = await openProject({ ...(await readProjectSettings(context, options)), images }, context.env);
    let planned: PlannedRun;
    try {
      planned = await planRun(project, { jobs: options.job, play: options.play });
    } catch (error) {
      const errors = problemsOf(error);
      return { value: { pipeline: null, errors }, note: formatProblems(errors, []), exitCode: EXIT.failed };
    }
    return await runPlanned(context, project, planned, options);
  },
  async check(context, _, options) {
    await using project = await openProject(await readProjectSettings(context, options), context.env);
    const { jobs, errors, warnings } = await checkProject(project);
    const valid = errors.length === 0;
    await context.print({ note: formatProblems(errors, warnings) });
    return {
      value: { valid, errors, warnings },
      text: valid ? `the configuration is valid: ${formatCount(jobs, 'job')}` : undefined,
      exitCode: valid ? EXIT.done : EXIT.failed,
    };
  },
  async play(context, { job: name, id }, options) {
    const variables = parseVariables(options.variable);
    const run = await openRun(context, id, options);
    const jobs = findPlayable(run, name);
    const question = jobs.map(({ job }) => job.planned.confirmation).find((text) => text !== null);
    if (question && !options.yes) throw new UsageError(`${name} asks: ${question}`, 'confirm with --yes');
    await using active = await activate(context, run, options);
    await playJobs(active, jobs, variables);
    return await follow(context, active, [name], options);
  },
  async resume(context, { id }, options) {
    await using active = await activate(context, await openRun(context, id, options), options);
    return await follow(context, active, [], options);
  },
  async status(context, { id }, options) {
    return runResult(await openRun(context, id, options));
  },
  async cancel(context, { id }, options) {
    const run = await openRun(context, id, options);
    await cancelPipeline(run);
    return runResult(run);
  },
};

async function runPlanned(
  context: ActionContext,
  project: Project,
  planned: PlannedRun,
  options: RunOptions,
): Promise<Result | number> {
  const { plan, played } = planned;
  const forecast = options.dryRun ? await forecastRun(project.request, planned) : null;
  const problems = distinctProblems([...planned.warnings, ...(forecast?.warnings ?? [])]);
  await context.print({ note: formatProblems([], problems) });
  const warnings: Warning[] = [...problems];
  if (project.withheld.length > 0) {
    const message = `this ref does not get the protected variables ${[...new Set(project.withheld)].join(', ')}`;
    warnings.push({ message });
    const next = 'if it should, add --variable CI_COMMIT_REF_PROTECTED=true';
    await context.print({ note: `quorate: ${plain(message)}\n  next: ${next}` });
  }
  if (forecast !== null || plan === null) return forecastResult(forecast?.pipeline ?? null, planned, warnings);
  const client = connect(context, options);
  const request = { plan, played, settings: jobSettingsOf(options) };
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  const active = await undoneByInterrupt(context, 'no job was started', (signal) =>
    startPipeline(client, project, request, { signal, onEvent: eventPrinter(context, warnings) }),
  );
  return follow(context, active, options.job ?? [], options, warnings);
}

async function openRun(context: ActionContext, id: string | undefined, options: ConnectionOptions): Promise<StoredRun> {
  const client = connect(context, options);
  if (id !== undefined) return StoredRun.open(client, await groupIdOf(client, id));
  const last = await findLastPipeline(client, '.');
  if (last !== null) return last;
  throw new UsageError(
    'no pipeline was started in this working copy recently',
    'specify its id; see quorate group list',
  );
}

async function activate(
  context: ActionContext,
  run: StoredRun,
  options: ResumeOptions,
): Promise<ActivePipeline & AsyncDisposable> {
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  return resumePipeline(run, { ...(await readSourceSettings(context, options)), directory: '.' }, context.env);
}
