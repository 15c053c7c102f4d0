import { addAbortListener } from 'node:events';
import { retryRequest } from '../../../node/client/retry-request.ts';
import { advance } from './run/advance.ts';
import { GroupChanges } from './run/group-changes.ts';
import type { ActivePipeline } from './run/job-starter.ts';
import type { PipelineListener, PipelineOptions } from './run/pipeline-event.ts';
import { allJobs, isNamed, isPlayable, type PipelineState } from './run/pipeline-state.ts';

/**
 * Submits each job when it is due, until the pipeline has ended or waits for a manual job. No state is kept outside the
 * cluster, so this process may be killed at any point, and several processes may follow one pipeline.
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
 * Returns whether a pipeline counts as passed. Its status does not show that, because it can be `manual` even if a job
 * has failed.
 * @param required the jobs that must have succeeded, even if they are allowed to fail
 */
export function hasPassed(
  { run }: Pick<ActivePipeline, 'run'>,
  state: PipelineState,
  required: readonly string[],
): boolean {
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
  const last = await advance({
    run,
    start: ({ pipeline, job }) => starter.start(pipeline, job),
    changes: () => changes.next(),
    onState: (state) => onEvent({ kind: 'state', state }),
  });
  if (!allJobs(last).some(isPlayable)) await retryRequest(() => run.end('close'));
  return last;
}
