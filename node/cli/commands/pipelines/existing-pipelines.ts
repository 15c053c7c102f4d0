import type { QuorateClient } from '../../../../src/client/client.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { claimResultsFolder } from '../../../client/results-folder.ts';
import { UsageError } from '../../../client/usage-error.ts';
import {
  cancelPipeline,
  findLastPipeline,
  findPlayable,
  playJobs,
  resumePipeline,
} from '../../../pipelines/existing-pipeline.ts';
import type { ActivePipeline } from '../../../pipelines/run/job-starter.ts';
import { StoredRun } from '../../../pipelines/run/stored-run.ts';
import { connect } from '../../flags/connect.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { groupIdOf } from '../../flags/resolve-id.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { follow, type FollowOptions } from './follow.ts';
import { printResult } from './print-result.ts';
import { parseVariables, readSourceSettings, type SourceOptions } from './read-settings.ts';

type Which = readonly [id: string | undefined];
type ResumeOptions = FollowOptions & SourceOptions;

export async function play(
  context: CommandContext,
  [name, id]: readonly [job: string, ...Which],
  options: ResumeOptions & { readonly variable?: readonly string[]; readonly yes?: true },
): Promise<number> {
  const variables = parseVariables(options.variable);
  const run = await openRun(connect(context, options), id);
  const jobs = findPlayable(run, name);
  const question = jobs.map(({ job }) => job.planned.confirmation).find((text) => text !== null);
  if (question && !options.yes) throw new UsageError(`${name} asks: ${question}`, 'confirm with --yes');
  await using pipeline = await activate(context, run, options);
  await playJobs(pipeline, jobs, variables);
  return await follow(context, pipeline, [name], options);
}

export async function resume(context: CommandContext, [id]: Which, options: ResumeOptions): Promise<number> {
  await using pipeline = await activate(context, await openRun(connect(context, options), id), options);
  return await follow(context, pipeline, [], options);
}

export async function status(context: CommandContext, [id]: Which, options: ConnectionOptions): Promise<number> {
  await printResult(context, await openRun(connect(context, options), id), options);
  return EXIT.done;
}

export async function cancel(context: CommandContext, [id]: Which, options: ConnectionOptions): Promise<number> {
  const run = await openRun(connect(context, options), id);
  await cancelPipeline(run);
  await printResult(context, run, options);
  return EXIT.done;
}

async function openRun(client: QuorateClient, id: string | undefined): Promise<StoredRun> {
  if (id !== undefined) return StoredRun.open(client, await groupIdOf(client, id));
  const last = await findLastPipeline(client, '.');
  if (last !== null) return last;
  throw new UsageError(
    'no pipeline was started in this working copy recently',
    'specify its id; see quorate group list',
  );
}

async function activate(
  context: CommandContext,
  run: StoredRun,
  options: ResumeOptions,
): Promise<ActivePipeline & AsyncDisposable> {
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  return resumePipeline(run, { ...(await readSourceSettings(context, options)), directory: '.' }, context.env);
}
