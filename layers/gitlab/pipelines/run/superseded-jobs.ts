import {
  allJobs,
  allPipelines,
  type Decisions,
  hashJobPath,
  hasStarted,
  type PipelineJobState,
  type PipelineState,
  type Superseded,
} from './pipeline-state.ts';
import { hasEnded } from './status.ts';

// What a newer commit does to a pipeline of a connected repository. As in GitLab, each child is judged by its own
// `on_new_commit` and its own jobs. Unless that ends the whole run, the result is one of its `Decisions`. So it takes
// effect at once and survives a crash, and no cancelled job can release another one that should be cancelled too.

/** Returns `all` if the whole run is to be cancelled, or else the jobs that are superseded. */
export function findSuperseded(state: PipelineState): 'all' | NonNullable<Decisions['superseded']> {
  const open = allPipelines(state).filter((pipeline) => pipeline === state || !hasEnded(pipeline.status));
  const jobs = allJobs(state);
  // A run that only waits for a manual job stays playable, unless it has an interruptible job left.
  const isWaiting = jobs.every(({ status }) => status !== 'running' && status !== 'ready');
  if (isWaiting && !jobs.some((job) => job.planned.interruptible && isAhead(job))) return {};
  if (open.every(({ plan }) => plan.onNewCommit === 'conservative') && !jobs.some(preventsCancellation)) return 'all';
  const superseded = open.flatMap(cancellableJobsOf).filter(isAhead);
  return Object.fromEntries(
    superseded.map(({ path, child }): [string, Superseded] => [
      hashJobPath(path),
      child === null ? 'stop' : 'letChildEnd',
    ]),
  );
}

function cancellableJobsOf({ plan, jobs }: PipelineState): readonly PipelineJobState[] {
  switch (plan.onNewCommit) {
    case 'none':
      return [];
    case 'conservative':
      return jobs.some(preventsCancellation) ? [] : jobs;
    case 'interruptible':
      return jobs.filter(({ planned }) => planned.interruptible);
  }
}

function preventsCancellation({ planned, view }: PipelineJobState): boolean {
  return planned.kind === 'script' && !planned.interruptible && hasStarted(view);
}

/** Returns whether a job runs or is still to come. An optional manual job is not, until a user has played it. */
function isAhead({ planned, status, optional }: PipelineJobState): boolean {
  const awaitsUser = planned.when === 'manual' && (status === 'blocked' || status === 'manual');
  return !hasEnded(status) && !(awaitsUser && optional);
}
