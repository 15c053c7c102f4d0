import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { UsageError } from '../client/usage-error.ts';
import { Checkout, findProject } from './project/checkout.ts';
import { otherSourcesOf, type SourceSettings } from './project/open-project.ts';
import { type ActivePipeline, JobStarter } from './run/job-starter.ts';
import { allJobs, fullName, isNamed, isPlayable, type LocatedJob, locateJobs } from './run/pipeline-state.ts';
import { LABELS } from './run/record.ts';
import { StoredRun } from './run/stored-run.ts';
import { originOf } from './start-pipeline.ts';
import type { Variable } from '../../src/gitlab/job/variables.ts';

/** The most recent pipeline that was started in the working copy of this folder. Null: the cluster lists none. */
export async function findLastPipeline(client: QuorateClient, directory: string): Promise<StoredRun | null> {
  const origin = originOf(await findProject(directory));
  const { items } = await client.groups.list({ limit: LIMITS.listMax });
  const last = items.find(({ labels }) => labels[LABELS.origin]?.startsWith(origin));
  return last === undefined ? null : StoredRun.open(client, last.id);
}

/**
 * Makes a stored pipeline ready for `followPipeline` and `playJobs`. The caller decides what its children may include,
 * because another user may have started it.
 * @param settings `directory` is a working copy, which only child pipelines need
 */
export async function resumePipeline(
  run: StoredRun,
  settings: SourceSettings & { readonly directory: string },
  env: NodeJS.ProcessEnv,
): Promise<ActivePipeline & AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const checkout = cleanup.use(await Checkout.open(await findProject(settings.directory), null));
  const others = cleanup.use(otherSourcesOf(await checkout.remote(), settings, env));
  const changesSince = async (ref: string): Promise<readonly string[]> => {
    const commit = run.record.variables.predefined.find(({ key }) => key === 'CI_COMMIT_SHA')?.value;
    if (checkout.commit === commit) return checkout.changesSince(ref);
    throw new UsageError(`a child pipeline has compare_to, which needs a working copy of the commit ${commit}`);
  };
  const variables = (settings.variablesFiles ?? []).flatMap((file) => file.variables);
  const starter = new JobStarter(run, { others, changesSince, variables });
  const owned = cleanup.move();
  return { run, starter, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** The manual jobs of this name that can start now. @throws UsageError or Rejection `wrongState` if there are none */
export function findPlayable(run: StoredRun, name: string): readonly LocatedJob[] {
  const state = run.state();
  const named = locateJobs(state).filter(({ job }) => isNamed(job, name));
  const playable = named.filter(({ job }) => isPlayable(job));
  if (playable.length > 0) return playable;
  const manual = allJobs(state).filter(isPlayable).map(fullName).join(', ');
  const hint = manual === '' ? 'the pipeline has no manual job to start' : `manual jobs that can be started: ${manual}`;
  if (named[0] === undefined) throw new UsageError(`the pipeline has no job ${name}; ${hint}`);
  throw new Rejection('wrongState', `the status of ${name} is ${named[0].job.status}; ${hint}`);
}

/** Submits manual jobs. The jobs after them start only while the pipeline is followed. */
export async function playJobs(
  { starter }: ActivePipeline,
  jobs: readonly LocatedJob[],
  variables: readonly Variable[],
): Promise<void> {
  for (const { pipeline, job } of jobs) await starter.start(pipeline, job, variables);
}

/** Cancels a pipeline, and waits until all its jobs have ended. */
export async function cancelPipeline(run: StoredRun): Promise<void> {
  await run.end('cancel');
  await run.client.groups.wait(run.group.id);
  await run.reload();
}
