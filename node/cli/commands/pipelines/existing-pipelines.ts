import type { QuorateClient } from '../../../../src/client/client.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { groupIdOf } from '../../flags/resolve-id.ts';
import { claimResultsFolder } from '../../../client/results-folder.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { attend, type AttendOptions } from './attend.ts';
import { Checkout, findProject } from '../../../pipelines/project/checkout.ts';
import { originOf } from '../../../pipelines/start-pipeline.ts';
import { otherSourcesOf, parseVariables, readVariables, remoteOf, type SourceOptions } from './open-project.ts';
import { printResult } from './print-result.ts';
import { JobStarter } from '../../../pipelines/run/job-starter.ts';
import {
  allJobs,
  allPipelines,
  fullName,
  isNamed,
  isPlayable,
  type JobState,
  type PipelineState,
} from '../../../pipelines/run/pipeline-state.ts';
import { LABELS } from '../../../pipelines/run/record.ts';
import { StoredRun } from '../../../pipelines/run/stored-run.ts';

type Which = readonly [id: string | undefined];
type ResumeOptions = AttendOptions & SourceOptions;

export async function play(
  context: CommandContext,
  [name, id]: readonly [job: string, ...Which],
  options: ResumeOptions & { readonly variable?: readonly string[]; readonly yes?: true },
): Promise<number> {
  await using cleanup = new AsyncDisposableStack();
  const variables = parseVariables(options.variable);
  const run = await openRun(connect(context, options), id);
  const state = run.state();
  const jobs = findPlayable(state, name);
  const question = jobs.find(({ planned }) => planned.confirmation !== null)?.planned.confirmation;
  if (question && !options.yes) throw new UsageError(`${name} asks: ${question}`, 'agree with --yes');
  const starter = await prepare(context, cleanup, run, options);
  for (const pipeline of allPipelines(state)) {
    for (const job of pipeline.jobs) if (jobs.includes(job)) await starter.start(pipeline, job, variables);
  }
  return await attend(context, run, starter, { ...options, required: [name] });
}

export async function resume(context: CommandContext, [id]: Which, options: ResumeOptions): Promise<number> {
  await using cleanup = new AsyncDisposableStack();
  const run = await openRun(connect(context, options), id);
  return await attend(context, run, await prepare(context, cleanup, run, options), { ...options, required: [] });
}

export async function status(context: CommandContext, [id]: Which, options: ConnectionOptions): Promise<number> {
  await printResult(context, await openRun(connect(context, options), id), options);
  return EXIT.done;
}

export async function cancel(context: CommandContext, [id]: Which, options: ConnectionOptions): Promise<number> {
  const run = await openRun(connect(context, options), id);
  await run.end('cancel');
  await run.client.groups.wait(run.group.id);
  await run.reload();
  await printResult(context, run, options);
  return EXIT.done;
}

async function openRun(client: QuorateClient, id: string | undefined): Promise<StoredRun> {
  if (id !== undefined) return StoredRun.open(client, await groupIdOf(client, id));
  const origin = originOf(await findProject());
  const { items } = await client.groups.list({ limit: LIMITS.listMax });
  const last = items.find(({ labels }) => labels[LABELS.origin]?.startsWith(origin));
  if (last !== undefined) return StoredRun.open(client, last.id);
  throw new UsageError('no pipeline was started in this working copy recently', 'give its id: quorate group list');
}

/** What may be included is decided by the flags of this command: the pipeline may be that of someone else. */
async function prepare(
  context: CommandContext,
  cleanup: AsyncDisposableStack,
  run: StoredRun,
  options: ResumeOptions,
): Promise<JobStarter> {
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  const checkout = await Checkout.open(cleanup, await findProject(), null);
  const others = cleanup.use(otherSourcesOf(context, await remoteOf(checkout), options));
  const changesSince = async (ref: string): Promise<readonly string[]> => {
    const commit = run.record.variables.predefined.find(({ key }) => key === 'CI_COMMIT_SHA')?.value;
    if (checkout.commit === commit) return checkout.changesSince(ref);
    throw new UsageError(`a child pipeline has compare_to, which needs a working copy of the commit ${commit}`);
  };
  return new JobStarter(run, { others, changesSince, variables: await readVariables(context, options.variablesFile) });
}

/** @throws UsageError or Rejection if no job of this name waits for a person */
function findPlayable(state: PipelineState, name: string): readonly JobState[] {
  const all = allJobs(state);
  const named = all.filter((job) => isNamed(job, name));
  if (named.some(isPlayable)) return named.filter(isPlayable);
  const playable = `these can be played: ${all.filter(isPlayable).map(fullName).join(', ') || 'none'}`;
  if (named[0] === undefined) throw new UsageError(`the pipeline has no job ${name}; ${playable}`);
  throw new Rejection('wrongState', `the status of ${name} is ${named[0].status}; ${playable}`);
}
