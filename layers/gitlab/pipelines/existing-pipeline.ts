import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import { nullIfNeedsUpgrade } from './run/needs-upgrade.ts';
import { Checkout, findProject } from './project/checkout.ts';
import { otherSourcesOf, type SourceSettings } from './project/open-project.ts';
import { recordedOr } from './run/recorded-sources.ts';
import { dueJobs } from './run/advance.ts';
import { playableJobs } from './run/decisions.ts';
import { type ActivePipeline, JobStarter } from './run/job-starter.ts';
import { allJobs, locateJobs } from './run/pipeline-state.ts';
import { PIPELINE_LABELS } from './run/record.ts';
import { stopPipeline } from './run/stop-pipeline.ts';
import { StoredRun } from './run/stored-run.ts';
import { type PipelineAdvancer, workingCopyId, pipelineSubject } from './start-pipeline.ts';
import type { CiVariable } from '../rules/job/variables.ts';

/**
 * Returns the id of the last pipeline that was started in the working copy of this folder, or null if the cluster lists
 * none.
 */
export async function findLastPipeline(client: QuorateClient, directory: string): Promise<string | null> {
  const origin = workingCopyId(await findProject(directory));
  const [last] = (await client.pipelines.list({ origin, limit: 1 }).catch(nullIfNeedsUpgrade))?.items ?? [];
  if (last !== undefined) return last.id;
  // Pipelines that were started below cluster level 3 exist only as groups, so search the groups too.
  const { items } = await client.groups.list({ limit: LIMITS.listMax });
  return items.find(({ labels }) => labels[PIPELINE_LABELS.origin]?.startsWith(origin))?.id ?? null;
}

/**
 * Lets this process start jobs of a stored pipeline. The caller decides what else child pipelines may include, because
 * another user may have started the pipeline.
 * @param settings `directory` is a working copy, which only child pipelines need
 */
export async function activatePipeline(
  run: StoredRun,
  settings: SourceSettings & { readonly directory: string },
  env: NodeJS.ProcessEnv,
): Promise<ActivePipeline & AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const checkout = cleanup.use(await Checkout.open(await findProject(settings.directory), null));
  const others = cleanup.use(otherSourcesOf(await checkout.remote(), settings, env));
  const changes = async (ref: string | null): Promise<readonly string[] | null> => {
    if (ref === null) return run.record.changes;
    const commit = run.record.variables.predefined.find(({ key }) => key === 'CI_COMMIT_SHA')?.value;
    if (checkout.commit === commit) return checkout.changesSince(ref);
    throw new UsageError(`a child pipeline has compare_to, which needs a working copy of the commit ${commit}`);
  };
  const variables = (settings.variablesFiles ?? []).flatMap((file) => file.variables);
  const sources = recordedOr(run.record, { others, changes });
  const hasLocalProjects = Object.keys(settings.projectFolders ?? {}).length > 0;
  const local = { others: sources.others, changesSince: sources.changes, variables, hasLocalProjects };
  const starter = new JobStarter(run, local);
  const owned = cleanup.move();
  return { run, starter, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/**
 * Lets the cluster continue a pipeline with the caller's rights, even if the command line has advanced it so far.
 * @returns who advances the pipeline now: `cluster`, or `command` if the cluster is too old
 */
export async function handOver(run: StoredRun): Promise<PipelineAdvancer> {
  const adopt = { ...pipelineSubject(run.record), secrets: [...run.record.secrets] };
  const resumed = await run.client.pipelines
    .resume(run.group.id, { adopt, reopen: hasNewWork(run) })
    .catch(nullIfNeedsUpgrade);
  return resumed === null ? 'command' : 'cluster';
}

/** Returns whether the pipeline had ended by itself before `quorate job retry` ran one of its jobs again. */
function hasNewWork(run: StoredRun): boolean {
  if (run.group.state === 'open' || run.group.cancelledBy !== null) return false;
  return allJobs(run.state(run.decisions)).some(({ status }) => ['ready', 'running', 'manual'].includes(status));
}

/** Submits manual jobs without the cluster's help. The jobs after them start only while the pipeline is followed. */
export async function playJobs(
  { run, starter }: ActivePipeline,
  name: string,
  variables: readonly CiVariable[],
): Promise<void> {
  const state = run.state();
  const playable = playableJobs(state, name);
  for (const { pipeline, job } of locateJobs(state))
    if (playable.includes(job)) await starter.start(pipeline, job, variables);
}

/** Starts the trigger jobs that are due, so that their child pipelines get the sources of this machine. */
export async function startDueChildren({ run, starter }: ActivePipeline): Promise<void> {
  for (const { pipeline, job } of dueJobs(run.state(), run.record.played))
    if (job.planned.kind === 'trigger') await starter.start(pipeline, job);
}

/**
 * Cancels a pipeline, and waits until all its jobs have ended.
 * @returns the run, or null if its plan or its jobs are gone
 */
export async function cancelPipeline(client: QuorateClient, id: string): Promise<StoredRun | null> {
  await stopPipeline(client, id);
  await client.groups.wait(id);
  return await StoredRun.open(client, id).catch((error: unknown) => {
    if (error instanceof Rejection && error.code === 'gone') return null;
    throw error;
  });
}
