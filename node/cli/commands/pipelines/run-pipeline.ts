import { checkJobSpec } from '../../../../src/jobs/check-spec.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import type { SpecOptions } from '../../flags/options.ts';
import { plain } from '../../../client/plain-text.ts';
import { claimResultsFolder } from '../../../client/results-folder.ts';
import { attend, type AttendOptions } from './attend.ts';
import { printProblems, problemsOf } from './check.ts';
import { createRun } from '../../../pipelines/start-pipeline.ts';
import { dryRun } from './dry-run.ts';
import { openProject, type Project, type ProjectOptions } from './open-project.ts';
import { planPipeline } from '../../../pipelines/plan/plan-pipeline.ts';
import type { Plan, Planned } from '../../../pipelines/plan/plan.ts';
import { JobStarter } from '../../../pipelines/run/job-starter.ts';
import type { JobSettings } from '../../../pipelines/run/record.ts';
import { cancelSuperseded } from '../../../pipelines/run/supersede.ts';
import { findJobs, selectJobs } from '../../../pipelines/plan-run.ts';

type JobOptions = Pick<SpecOptions, 'project' | 'queue' | 'priority' | 'cpu' | 'memory' | 'constraint' | 'isolation'>;

export interface RunPipelineOptions extends ProjectOptions, AttendOptions, JobOptions {
  readonly dryRun?: true;
  readonly job?: readonly string[];
  readonly play?: readonly string[];
  readonly defaultImage?: string;
  readonly images?: false;
  readonly waitForRunners?: true;
}

export async function runPipeline(
  context: CommandContext,
  _operands: readonly [],
  options: RunPipelineOptions,
): Promise<number> {
  await using cleanup = new AsyncDisposableStack();
  const project = await openProject(context, cleanup, options);
  let planned: Planned;
  try {
    planned = selectJobs(await planPipeline(project.request), options.job ?? []);
  } catch (error) {
    const errors = problemsOf(error);
    await (options.json
      ? context.stdout.json({ pipeline: null, errors })
      : printProblems(context.stderr, 'error', errors));
    return EXIT.failed;
  }
  // The jobs of child pipelines are not known yet.
  for (const name of options.play ?? []) if (!name.includes(' > ')) findJobs(planned, name);
  if (!options.json) await warn(context, project, planned);
  const played = [...(options.job ?? []), ...(options.play ?? [])];
  if (options.dryRun || planned.plan === null)
    return await dryRun(context, project.request, planned, { ...options, played });
  return await start(context, project, { plan: planned.plan, played }, options);
}

async function warn({ stderr }: CommandContext, { withheld }: Project, { warnings }: Planned): Promise<void> {
  await printProblems(stderr, 'warning', warnings);
  if (withheld.length === 0) return;
  await stderr.line(
    `quorate: this ref does not get the protected variables ${plain([...new Set(withheld)].join(', '))}`,
  );
  await stderr.line('  next: if it should, add --variable CI_COMMIT_REF_PROTECTED=true');
}

async function start(
  context: CommandContext,
  project: Project,
  wanted: { readonly plan: Plan; readonly played: readonly string[] },
  options: RunPipelineOptions,
): Promise<number> {
  const client = connect(context, options);
  const request = { ...wanted, settings: settingsOf(options), variablesFiles: options.variablesFile ?? [] };
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  const run = await undoneByInterrupt(context, 'no job was started', async (signal) => {
    const created = await createRun(client, project, { ...request, signal });
    for (const message of await cancelSuperseded(created)) {
      if (!options.json) await context.stderr.line(`quorate: ${plain(message)}`);
    }
    if (signal.aborted) await created.end('cancel');
    signal.throwIfAborted();
    return created;
  });
  const { others, changes: changesSince } = project.request;
  const starter = new JobStarter(run, { others, changesSince, variables: project.variables.files });
  return attend(context, run, starter, { ...options, required: options.job ?? [] });
}

/** @throws Rejection for a flag with an invalid value */
function settingsOf(options: RunPipelineOptions): JobSettings {
  const { project, queue, priority, isolation, cpu, memory, constraint: constraints } = options;
  const flags = { project, queue, priority, isolation, constraints, resources: { cpu, memory } };
  const { command: _, ...template } = checkJobSpec({ command: ['true'], ...flags });
  return {
    template,
    images: options.images === false ? 'ignore' : 'use',
    defaultImage: options.defaultImage ?? null,
    infeasible: options.waitForRunners ? 'wait' : 'refuse',
  };
}
