import { Readable } from 'node:stream';
import { isFinalView } from '../../../src/api/views/views.ts';
import { retryRequest } from '../../client/retry-request.ts';
import { GroupChanges } from './group-changes.ts';
import { holdsResourceGroup } from './job-spec.ts';
import type { JobStarter } from './job-starter.ts';
import { allJobs, allPipelines, isNamed, isPlayable, type JobState, type PipelineState } from './pipeline-state.ts';
import { hasEnded } from './status.ts';
import type { StoredRun } from './stored-run.ts';

const REQUESTS_AT_ONCE = 16;

/**
 * Submits jobs when it is their turn, until the run has ended or waits for a person. It remembers nothing that the
 * cluster does not have, so it may be killed at any point, and several may run at once.
 */
export async function drive(
  run: StoredRun,
  starter: JobStarter,
  onState: (state: PipelineState) => void,
): Promise<PipelineState> {
  using changes = new GroupChanges(run.client, run.group);
  const cancelled = new Set<string>();
  for (;;) {
    const state = run.state();
    onState(state);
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

function dueJobs(
  state: PipelineState,
  played: readonly string[],
): readonly { readonly pipeline: PipelineState; readonly job: JobState }[] {
  const isDue = (job: JobState): boolean =>
    job.status === 'ready' || (isPlayable(job) && played.some((name) => isNamed(job, name)));
  return allPipelines(state).flatMap((pipeline) => pipeline.jobs.filter(isDue).map((job) => ({ pipeline, job })));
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
    concurrency: REQUESTS_AT_ONCE,
  });
}
