import { EXIT } from '../../../client/exit-codes.ts';
import { plain } from '../../../client/plain-text.ts';
import { claimResultsFolder } from '../../../client/results-folder.ts';
import { problemsOf } from '../../../pipelines/config/problem.ts';
import { type PlannedRun, planRun } from '../../../pipelines/plan-run.ts';
import type { Planned } from '../../../pipelines/plan/plan.ts';
import { openProject, type Project } from '../../../pipelines/project/open-project.ts';
import { forecastRun } from '../../../pipelines/results/forecast.ts';
import { flatten, type PipelineJobView, type PipelineView } from '../../../pipelines/results/pipeline-view.ts';
import { startPipeline } from '../../../pipelines/start-pipeline.ts';
import { connect } from '../../flags/connect.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { table } from '../../terminal/table.ts';
import { printProblems } from './check.ts';
import { follow, type FollowOptions, printEvent } from './follow.ts';
import { type JobOptions, jobSettingsOf, type ProjectOptions, readProjectSettings } from './read-settings.ts';

export interface RunPipelineOptions extends ProjectOptions, FollowOptions, JobOptions {
  readonly dryRun?: true;
  readonly job?: readonly string[];
  readonly play?: readonly string[];
}

export async function runPipeline(
  context: CommandContext,
  _operands: readonly [],
  options: RunPipelineOptions,
): Promise<number> {
  await using project = await openProject(await readProjectSettings(context, options), context.env);
  let planned: PlannedRun;
  try {
    planned = await planRun(project, { jobs: options.job, play: options.play });
  } catch (error) {
    const errors = problemsOf(error);
    await (options.json
      ? context.stdout.json({ pipeline: null, errors })
      : printProblems(context.stderr, 'error', errors));
    return EXIT.failed;
  }
  if (!options.json) await warn(context, project, planned);
  const { plan, played } = planned;
  if (options.dryRun || plan === null) {
    const pipeline = await forecastRun(project.request, planned);
    await (options.json ? context.stdout.json({ pipeline }) : printForecast(context, pipeline, planned));
    return EXIT.done;
  }
  const client = connect(context, options);
  const request = { plan, played, settings: jobSettingsOf(options) };
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  const pipeline = await undoneByInterrupt(context, 'no job was started', (signal) =>
    startPipeline(client, project, request, { signal, onEvent: (event) => printEvent(context, options, event) }),
  );
  return await follow(context, pipeline, options.job ?? [], options);
}

async function warn({ stderr }: CommandContext, { withheld }: Project, { warnings }: Planned): Promise<void> {
  await printProblems(stderr, 'warning', warnings);
  if (withheld.length === 0) return;
  await stderr.line(
    `quorate: this ref does not get the protected variables ${plain([...new Set(withheld)].join(', '))}`,
  );
  await stderr.line('  next: if it should, add --variable CI_COMMIT_REF_PROTECTED=true');
}

async function printForecast(
  { stdout }: CommandContext,
  pipeline: PipelineView | null,
  { reason, excluded }: Planned,
): Promise<void> {
  await stdout.line(plain(pipeline === null ? `no pipeline: ${reason}` : `${pipeline.name ?? 'pipeline'}: ${reason}`));
  const jobs = pipeline === null ? [] : flatten(pipeline);
  const ofChildren = jobs.flatMap(({ name, child }) =>
    (child?.excluded ?? []).map((job) => ({ ...job, name: `${name} > ${job.name}` })),
  );
  const others = [...excluded, ...ofChildren].map((job) => [job.name, job.stage, job.reason]);
  if (jobs.length > 0) await stdout.line(`\n${table(['JOB', 'STAGE', 'WHEN', 'REASON'], jobs.map(rowOf))}`);
  if (others.length > 0) await stdout.line(`\n${table(['EXCLUDED', 'STAGE', 'REASON'], others)}`);
}

function rowOf({ name, stage, when = 'on_success', needs, reason, error }: PipelineJobView): readonly string[] {
  const notes = [
    reason,
    ...(needs ? [`needs ${needs.join(', ') || 'nothing'}`] : []),
    ...(error ? [`would fail: ${error}`] : []),
  ];
  return [name, stage, when, notes.join('; ')];
}
