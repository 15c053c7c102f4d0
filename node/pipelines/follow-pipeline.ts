import { addAbortListener } from 'node:events';
import { Readable } from 'node:stream';
import { isFinalView } from '../../src/api/views/views.ts';
import { retryRequest } from '../client/retry-request.ts';
import { GroupChanges } from './run/group-changes.ts';
import { holdsResourceGroup } from './run/job-spec.ts';
import type { ActivePipeline } from './run/job-starter.ts';
import type { PipelineListener, PipelineOptions } from './run/pipeline-event.ts';
import {
  allJobs,
  allPipelines,
  isNamed,
  isPlayable,
  type LocatedJob,
  locateJobs,
  type PipelineState,
} from './run/pipeline-state.ts';
import { hasEnded } from './run/status.ts';

const MAX_CONCURRENT_REQUESTS = 16;

/**
 * Submits each job when it is due, until the pipeline has ended or waits for a manual job. It keeps no state outside
 * the cluster, so its process may be killed at any point, and several processes may follow one pipeline.
 * @returns the last state
 */
export async function followPipeline(
  pipeline: ActivePipeline,
  { signal, onEvent }: PipelineOptions,
): Promise<PipelineState> {
  const cancelFailed = Promise.withResolvers<never>();
  using _cancel = addAbortListener(signal, () => {
    onEvent({ kind: 'cancelling' });
    retryRequest(() => pipeline.run.end('cancel')).catch(cancelFailed.reject);
  });
  return await Promise.race([drive(pipeline, onEvent), cancelFailed.promise]);
}

/**
 * Whether a pipeline counts as passed. Its status is not enough, because that is `manual` even if a job has failed.
 * @param required the jobs that must have succeeded, even if they are allowed to fail
 */
export function hasPassed({ run }: ActivePipeline, state: PipelineState, required: readonly string[]): boolean {
  const hasFailed = state.jobs.some(
    ({ status, optional }) => !optional && (status === 'failed' || status === 'canceled'),
  );
  const lacksRequired = allJobs(state).some(
    (job) => job.status !== 'success' && required.some((name) => isNamed(job, name)),
  );
  return !hasFailed && !lacksRequired && run.group.cancelledBy === null;
}

async function drive({ run, starter }: ActivePipeline, onEvent: PipelineListener): Promise<PipelineState> {
  using changes = new GroupChanges(run.client, run.group);
  const cancelled = new Set<string>();
  for (;;) {
    const state = run.state();
    onEvent({ kind: 'state', state });
    const obsolete = obsoleteJobs(state).filter((id) => !cancelled.has(id));
    await forEach(obsolete, (id) => run.cancelJob(id));
    for (const id of obsolete) cancelled.add(id);
    const due = dueJobs(state, run.record.played);
    await forEach(due, ({ pipeline, job }) => starter.start(pipeline, job));
    if (due.length > 0) continue;
    const jobs = allJobs(state);
    if (!jobs.some(({ status }) => status === 'running')) {
      if (!jobs.some(isPlayable)) await retryRequest(() => run.end('close'));
      return state;
    }
    const changed = await changes.next();
    await (changed === 'all' ? retryRequest(() => run.reload()) : forEach(changed, (id) => run.reloadJob(id)));
  }
}

function dueJobs(state: PipelineState, played: readonly string[]): readonly LocatedJob[] {
  return locateJobs(state).filter(
    ({ job }) => job.status === 'ready' || (isPlayable(job) && played.some((name) => isNamed(job, name))),
  );
}

/** The ids of the jobs to cancel: after a failure with `on_job_failure: all`, and to release resource groups. */
function obsoleteJobs(state: PipelineState): readonly string[] {
  const stopped = allPipelines(state).filter(({ isStopped }) => isStopped);
  const released = allJobs(state).filter(({ planned, status }) => holdsResourceGroup(planned) && hasEnded(status));
  const jobs = [...stopped.flatMap((pipeline) => pipeline.jobs), ...released];
  return jobs.flatMap(({ view }) => (view === null || isFinalView(view) ? [] : [view.id]));
}

function forEach<Item>(items: readonly Item[], step: (item: Item) => Promise<void>): Promise<void> {
  return Readable.from(items).forEach((item: Item) => retryRequest(() => step(item)), {
    concurrency: MAX_CONCURRENT_REQUESTS,
  });
}
