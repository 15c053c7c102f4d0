import { addAbortListener } from 'node:events';
import type { PipelineView } from '../api/pipeline-view.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { retryRequest } from '../../../node/client/retry-request.ts';
import { dueJobs, forEachWithRetry } from './run/advance.ts';
import { GroupChanges } from './run/group-changes.ts';
import type { JobStarter } from './run/job-starter.ts';
import { waitsForRoom } from '../rules/pipelines/pipeline.ts';
import { type PipelineListener, type PipelineOptions, triggerNeedingUser } from './run/pipeline-event.ts';
import { allJobs, type PipelineState } from './run/pipeline-state.ts';
import type { StoredRun } from './run/stored-run.ts';

export interface WatchedPipeline {
  readonly run: StoredRun;
  /** The starter for the child pipelines that need this machine, or null if this process cannot start them. */
  readonly starter: JobStarter | null;
}

export interface WatchResult {
  readonly state: PipelineState;
  /** The reason why the pipeline cannot advance, or null if it has ended or waits for a manual job. */
  readonly problem: string | null;
}

/**
 * Reports the states of a pipeline that the cluster advances, until it has ended, waits for a manual job, or has a
 * problem and no running job.
 */
export async function watchPipeline(
  pipeline: WatchedPipeline,
  { signal, onEvent }: PipelineOptions,
): Promise<WatchResult> {
  const { run } = pipeline;
  const cancelFailed = Promise.withResolvers<never>();
  let isCancelling = false;
  using _cancel = addAbortListener(signal, () => {
    isCancelling = true;
    onEvent({ kind: 'cancelling' });
    retryRequest(() => run.client.pipelines.cancel(run.group.id)).catch((error: unknown) => {
      // A pipeline that has just ended is reported like any other.
      if (!(error instanceof ApiError) || error.code !== 'alreadyFinal') cancelFailed.reject(error);
    });
  });
  return await Promise.race([watch(pipeline, onEvent, () => isCancelling), cancelFailed.promise]);
}

async function watch(
  { run, starter }: WatchedPipeline,
  onEvent: PipelineListener,
  isCancelling: () => boolean,
): Promise<WatchResult> {
  await retryRequest(() => run.reload());
  using changes = new GroupChanges(run.client, run.group, ['pipeline']);
  let reported: string | null = null;
  for (;;) {
    const summary = await readSummary(run);
    const state = run.state();
    onEvent({ kind: 'state', state });
    const trigger = summary.problem === null ? undefined : triggerNeedingUser(summary.problem, state);
    const isDue = dueJobs(state, run.record.played).some(({ job }) => job === trigger?.job);
    if (trigger !== undefined && isDue && starter !== null) {
      await retryRequest(() => starter.start(trigger.pipeline, trigger.job));
      continue;
    }
    // A problem about a trigger job that is no longer due is stale, so ignore it until the leader clears it.
    const problem = trigger !== undefined && !isDue ? null : summary.problem;
    if (problem !== null && problem !== reported) onEvent({ kind: 'problem', message: problem });
    reported = problem;
    const isIdle = !allJobs(state).some(({ status }) => status === 'running');
    if (isIdle && summary.status !== 'running') return { state, problem };
    const patienceMs = isIdle && problem !== null && !isCancelling() ? patienceWith(problem) : null;
    const changed = await nextChanges(changes, patienceMs);
    if (changed === null) return { state, problem };
    await (changed === 'all' ? retryRequest(() => run.reload()) : forEachWithRetry(changed, (id) => run.reloadJob(id)));
  }
}

/**
 * Reads the summary of a pipeline. Unless the pipeline is advancing, this also reloads the run until it is at least as
 * recent as the summary, because its events may still be on their way.
 */
async function readSummary(run: StoredRun): Promise<PipelineView> {
  const summary = await retryRequest(() => run.client.pipelines.get(run.group.id));
  if (summary.status === 'running' && summary.problem === null) return summary;
  await retryRequest(() => run.reload());
  // Someone may have retried or played a job during the reload, so start over if the summary has changed.
  const later = await retryRequest(() => run.client.pipelines.get(run.group.id));
  return later.index === summary.index ? summary : readSummary(run);
}

function patienceWith(problem: string): number {
  return waitsForRoom(problem) ? LIMITS.pipelineRoomWaitMs : 0;
}

/**
 * Waits for changes, and returns null if there were none in time.
 * @param patienceMs the longest wait, or null for no limit
 */
async function nextChanges(
  changes: GroupChanges,
  patienceMs: number | null,
): Promise<readonly string[] | 'all' | null> {
  if (patienceMs === null) return changes.next();
  if (patienceMs === 0) return null;
  const done = new AbortController();
  try {
    return await Promise.race([changes.next(), sleep(patienceMs, { signal: done.signal }).then(() => null)]);
  } finally {
    done.abort();
  }
}
