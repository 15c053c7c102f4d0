import { type GroupView, isFinalView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import { failureSpec, holdsGroupForRunningChild, holdsResourceGroup } from './job-spec.ts';
import type { PipelineListener } from './pipeline-event.ts';
import {
  allJobs,
  allPipelines,
  hashJobPath,
  hasStarted,
  type PipelineJobState,
  type PipelineState,
} from './pipeline-state.ts';
import { PIPELINE_LABELS } from './record.ts';
import { hasEnded } from './status.ts';
import { stopPipeline } from './stop-pipeline.ts';
import { StoredRun } from './stored-run.ts';

/** After this time, the placeholder of a superseded job ends by itself if a crash has prevented its cancellation. */
const PLACEHOLDER_DELAY_MS = 10 * 60_000;

/**
 * Cancels the interruptible work of earlier pipelines of the same working copy and ref, as a new push does in GitLab.
 * Pipelines with the same revision are spared. A failure is only reported, because the new pipeline can run regardless.
 */
export async function cancelSuperseded(
  { client, group, record }: StoredRun,
  controller: 'cluster' | 'command',
  onEvent: PipelineListener,
): Promise<void> {
  const cancel = async ({ id }: GroupView): Promise<void> => {
    try {
      const earlier = await StoredRun.open(client, id);
      if (earlier.record.revision !== record.revision && (await interrupt(earlier)))
        onEvent({ kind: 'superseded', pipeline: id });
    } catch (error) {
      onEvent({ kind: 'supersedeFailed', pipeline: id, reason: reasonOf(error) });
    }
  };
  try {
    for (const other of await findRivals(client, group, controller))
      if (isEarlier(other, group) && isRunning(other)) await cancel(other);
  } catch (error) {
    onEvent({ kind: 'supersedeFailed', pipeline: null, reason: reasonOf(error) });
  }
}

/** Returns a list of groups that includes those of the running pipelines with the same origin. */
async function findRivals(
  client: QuorateClient,
  { project, labels }: GroupView,
  controller: 'cluster' | 'command',
): Promise<readonly GroupView[]> {
  const limit = LIMITS.listMax;
  // Pipelines that a command advances exist only as groups.
  const { items: newest } = await client.groups.list({ limit });
  if (controller === 'command') return newest;
  // In a busy cluster, the newest groups cover only an hour or two, so also list the running pipelines.
  const running = await client.pipelines.list({
    project,
    origin: labels[PIPELINE_LABELS.origin],
    status: ['running'],
    limit,
  });
  const older = running.items.filter((pipeline) => !newest.some(({ id }) => id === pipeline.id));
  return [...newest, ...(await Promise.all(older.map(({ id }) => client.groups.get(id))))];
}

function isEarlier({ labels, project, createdAt }: GroupView, than: GroupView): boolean {
  return (
    labels[PIPELINE_LABELS.origin] === than.labels[PIPELINE_LABELS.origin] &&
    project === than.project &&
    createdAt < than.createdAt
  );
}

function isRunning({ state, counts }: GroupView): boolean {
  const isAboutToStart = Object.values(counts).every((count) => count === 0);
  return state === 'open' && (isAboutToStart || counts.waiting + counts.queued + counts.assigned + counts.running > 0);
}

/** Returns the message of a client error or rejection. Any other error is a bug, and is rethrown. */
function reasonOf(error: unknown): string {
  if (isClientError(error) || error instanceof Rejection) return error.message;
  throw error;
}

/** Cancels as much of a run as its `on_new_commit` allows, and returns whether anything was cancelled. */
export async function interrupt(run: StoredRun): Promise<boolean> {
  const state = run.state();
  const jobs = allJobs(state);
  const { onNewCommit } = run.record.plan;
  // A pipeline that only waits for a manual job stays playable, unless that or a job after it is interruptible.
  const isWaiting =
    run.record.event !== undefined && jobs.every(({ status }) => status !== 'running' && status !== 'ready');
  if (isWaiting && !jobs.some((job) => job.planned.interruptible && isAhead(job))) return false;
  // The jobs of an unfinished child that forbids superseding. They also keep the parent from being cancelled as a whole.
  const exempt = allPipelines(state)
    .filter(({ plan, status }) => plan.onNewCommit === 'none' && !hasEnded(status))
    .flatMap(allJobs);
  if (onNewCommit === 'conservative' && exempt.length === 0 && !jobs.some(preventsCancellation)) {
    await stopPipeline(run.client, run.group.id);
    return true;
  }
  if (run.record.event !== undefined) return await cancelJobs(run, allPipelines(state).flatMap(supersededJobsOf));
  // A run from a working copy keeps the rule of earlier versions: its root decides, and its later jobs start.
  const interruptible = jobs.filter((job) => job.planned.interruptible && !exempt.includes(job));
  return onNewCommit === 'interruptible' && (await cancelSubmitted(run, interruptible));
}

/** Returns whether a job is still to come if the pipeline passes. */
function isAhead({ planned: { when }, status, optional }: PipelineJobState): boolean {
  if (status === 'ready') return true;
  return (status === 'blocked' || status === 'manual') && when !== 'on_failure' && !(when === 'manual' && optional);
}

function preventsCancellation({ planned, view }: PipelineJobState): boolean {
  return planned.kind === 'script' && !planned.interruptible && hasStarted(view);
}

/** Returns the jobs that GitLab cancels in one pipeline. It judges each child by its own setting and jobs. */
function supersededJobsOf({ plan, status, jobs }: PipelineState): readonly PipelineJobState[] {
  if (hasEnded(status)) return [];
  switch (plan.onNewCommit) {
    case 'none':
      return [];
    case 'conservative':
      return jobs.some(preventsCancellation) ? [] : jobs;
    case 'interruptible':
      return jobs.filter(({ planned }) => planned.interruptible);
  }
}

/**
 * Cancels jobs, and returns whether there were any. Those that are still to come get a waiting placeholder first, because
 * cancelling one job can make the next one due.
 */
async function cancelJobs(run: StoredRun, jobs: readonly PipelineJobState[]): Promise<boolean> {
  const notBefore = new Date(Date.now() + PLACEHOLDER_DELAY_MS).toISOString();
  try {
    for (const job of jobs.filter(isAhead)) {
      const start = { run: run.record, job: job.planned, path: job.path };
      await run.submit(job, { ...failureSpec(start, 'ERROR: a newer commit has superseded the job'), notBefore });
    }
  } catch (error) {
    // The project may have no room for placeholders. Cancelling a job that may fail would then release the next one.
    await cancelSubmitted(
      run,
      jobs.filter(({ view, optional }) => view === null || !optional),
    );
    throw error;
  }
  return await cancelSubmitted(run, jobs);
}

/** Cancels those of the jobs that are submitted by now, and returns whether there were any. */
async function cancelSubmitted(run: StoredRun, jobs: readonly PipelineJobState[]): Promise<boolean> {
  const wanted = new Set(jobs.map(({ path }) => hashJobPath(path)));
  let hasCancelled = false;
  for (const job of allJobs(run.state())) {
    const { planned, view, child, path } = job;
    if (!wanted.has(hashJobPath(path)) || view === null || isFinalView(view)) continue;
    // A trigger job keeps its resource group while its child runs, because that may have jobs that go on.
    if (holdsGroupForRunningChild(job)) continue;
    // A waiting trigger job may get its machine meanwhile. It then begins its child, and must go on too.
    const mode = holdsResourceGroup(planned) && child === null ? 'queued' : 'any';
    if (await run.cancelJob(view.id, mode)) hasCancelled = true;
  }
  return hasCancelled;
}
