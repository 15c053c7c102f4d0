import { type GroupView, isFinalView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { isClientError } from '../../../../src/client/http/client-error.ts';
import { holdsGroupForRunningChild, holdsResourceGroup } from './job-spec.ts';
import type { PipelineListener } from './pipeline-event.ts';
import { allJobs, allPipelines, hasStarted } from './pipeline-state.ts';
import { PIPELINE_LABELS } from './record.ts';
import { hasEnded } from './status.ts';
import { stopPipeline } from './stop-pipeline.ts';
import { StoredRun } from './stored-run.ts';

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
async function interrupt(run: StoredRun): Promise<boolean> {
  const state = run.state();
  const jobs = allJobs(state);
  // The jobs of an unfinished child that forbids superseding. They also keep the parent from being cancelled as a whole.
  const exempt = allPipelines(state)
    .filter(({ plan, status }) => plan.onNewCommit === 'none' && !hasEnded(status))
    .flatMap(allJobs);
  switch (run.record.plan.onNewCommit) {
    case 'none':
      return false;
    case 'conservative':
      if (jobs.some(({ planned, view }) => planned.kind === 'script' && !planned.interruptible && hasStarted(view)))
        return false;
      if (exempt.length > 0) return false;
      await stopPipeline(run.client, run.group.id);
      return true;
    case 'interruptible': {
      // A trigger job keeps its resource group while its child runs, because that may have jobs that go on.
      const interruptible = jobs.flatMap((job) => {
        const { planned, view, child } = job;
        const isNeeded = holdsGroupForRunningChild(job) || exempt.includes(job);
        if (!planned.interruptible || view === null || isFinalView(view) || isNeeded) return [];
        // A waiting trigger job may get its machine meanwhile. It then begins its child, and must go on too.
        return { id: view.id, mode: holdsResourceGroup(planned) && child === null ? 'queued' : 'any' } as const;
      });
      let hasCancelled = false;
      for (const { id, mode } of interruptible) if (await run.cancelJob(id, mode)) hasCancelled = true;
      return hasCancelled;
    }
  }
}
