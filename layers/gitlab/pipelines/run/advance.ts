import { Readable } from 'node:stream';
import { isFinalView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { retryRequest } from '../../../../node/client/retry-request.ts';
import { DeploymentOrder } from './deployment-order.ts';
import { holdsGroupForRunningChild, holdsResourceGroup } from './job-spec.ts';
import {
  allJobs,
  allPipelines,
  fullName,
  hashJobPath,
  hasStarted,
  isNamed,
  isPlayable,
  type LocatedJob,
  locateJobs,
  type PipelineState,
} from './pipeline-state.ts';
import { hasEnded } from './status.ts';
import type { StoredRun } from './stored-run.ts';

const MAX_CONCURRENT_REQUESTS = 16;

/** The run that `advance` works on, and the callbacks through which it starts jobs and learns of changes. */
export interface AdvanceOptions {
  readonly run: StoredRun;
  /** Submits a job that is due. If it postpones the job, it is called again after the next change. */
  readonly start: (due: LocatedJob) => Promise<'postponed' | void>;
  /**
   * Waits for changes.
   * @returns the ids of the changed jobs, or `all` if the group and all its jobs have to be read again
   */
  readonly changes: (state: PipelineState) => Promise<readonly string[] | 'all'>;
  readonly onState?: (state: PipelineState) => void;
}

/**
 * Submits each job when it is due, until none is due or running. No state is kept outside the cluster, so this process
 * may be killed at any point, and several processes may advance one pipeline.
 * @returns the last state
 */
export async function advance({ run, start, changes, onState }: AdvanceOptions): Promise<PipelineState> {
  const cancelled = new Set<string>();
  const started = new Set<string>();
  const postponed = new Set<string>();
  const ordered = new Set<string>();
  const idOf = ({ job }: LocatedJob): string => JSON.stringify([job.path, job.generation]);
  for (;;) {
    const state = run.state();
    onState?.(state);
    const obsolete = obsoleteJobs(run, state).filter((id) => !cancelled.has(id));
    await forEachWithRetry(obsolete, async (id) => {
      await run.cancelJob(id);
    });
    for (const id of obsolete) cancelled.add(id);
    await withdrawOvertakenDeployments(run, state, ordered);
    const due = dueJobs(state, run.record.played);
    const untried = due.filter((located) => !postponed.has(idOf(located)));
    // With a damaged record, a job could stay due after its submission, and would then be submitted without end.
    const stuck = untried.find((located) => started.has(idOf(located)));
    if (stuck !== undefined)
      throw new Rejection('wrongState', `${fullName(stuck.job)} is due although it was submitted`);
    await forEachWithRetry(untried, async (located) => {
      const result = await start(located);
      if (result === 'postponed') postponed.add(idOf(located));
      else started.add(idOf(located));
    });
    if (untried.length > 0) continue;
    if (due.length === 0 && !allJobs(state).some(({ status }) => status === 'running')) return state;
    await reload(run, await changes(state));
    started.clear();
    postponed.clear();
  }
}

/**
 * Checks each deployment whenever it begins to wait and whenever it starts, even if it has ended by the time of the check.
 * @param checked the checks that this process has made, to which it adds
 */
async function withdrawOvertakenDeployments(run: StoredRun, state: PipelineState, checked: Set<string>): Promise<void> {
  const due = allJobs(state).flatMap((job) => {
    const { view } = job;
    if (view === null || (isFinalView(view) && !hasStarted(view))) return [];
    const hasBegun = view.state === 'running' || isFinalView(view);
    const key = hasBegun ? `${view.id} started ${view.attempts.length}` : `${view.id} waits ${view.index}`;
    const order = checked.has(key) ? null : DeploymentOrder.of(run, job);
    checked.add(key);
    return order === null ? [] : [{ order, view }];
  });
  await forEachWithRetry(due, ({ order, view }) => order.withdrawOvertaken(view));
}

/**
 * Follows a pipeline without changing it, until no job is due, running or to be cancelled.
 * @returns the last state
 */
export async function observe({ run, changes }: Pick<AdvanceOptions, 'run' | 'changes'>): Promise<PipelineState> {
  for (;;) {
    const state = run.state();
    const hasWork = dueJobs(state, run.record.played).length + obsoleteJobs(run, state).length > 0;
    if (!hasWork && !allJobs(state).some(({ status }) => status === 'running')) return state;
    await reload(run, await changes(state));
  }
}

function reload(run: StoredRun, changed: readonly string[] | 'all'): Promise<void> {
  return changed === 'all' ? retryRequest(() => run.reload()) : forEachWithRetry(changed, (id) => run.reloadJob(id));
}

/**
 * Returns the jobs that are to be submitted now.
 * @param played the manual jobs that start automatically, unless a retry of the pipeline has reset them
 */
export function dueJobs(state: PipelineState, played: readonly string[]): readonly LocatedJob[] {
  return locateJobs(state).filter(
    ({ job }) =>
      job.status === 'ready' ||
      (isPlayable(job) && job.resetWith === null && played.some((name) => isNamed(job, name))),
  );
}

/**
 * Returns the ids of the jobs to cancel: those that a failure stops under `on_job_failure: all`, those that a newer commit
 * has superseded, and trigger jobs that must release their resource group.
 */
function obsoleteJobs({ decisions }: StoredRun, state: PipelineState): readonly string[] {
  const stopped = allPipelines(state).filter(({ isStopped }) => isStopped);
  const superseded = allJobs(state).filter(({ path }) => decisions.superseded?.[hashJobPath(path)] !== undefined);
  const released = allJobs(state).filter(({ planned, status }) => holdsResourceGroup(planned) && hasEnded(status));
  const jobs = [
    ...[...stopped.flatMap((pipeline) => pipeline.jobs), ...superseded].filter(
      (job) => !holdsGroupForRunningChild(job),
    ),
    ...released,
  ];
  return jobs.flatMap(({ view }) => (view === null || isFinalView(view) ? [] : [view.id]));
}

/** Runs a step for each item with limited concurrency, and repeats a step that fails temporarily. */
export async function forEachWithRetry<Item>(
  items: readonly Item[],
  step: (item: Item) => Promise<void>,
): Promise<void> {
  if (items.length === 0) return;
  await Readable.from(items).forEach((item: Item) => retryRequest(() => step(item)), {
    concurrency: MAX_CONCURRENT_REQUESTS,
  });
}
