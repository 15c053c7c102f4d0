import { isFinalView } from '../../../../src/api/views.ts';
import { LIMITS } from '../../../../src/limits.ts';
import { allJobs, hasStarted } from './pipeline-state.ts';
import { LABELS } from './record.ts';
import { StoredRun } from './stored-run.ts';

/**
 * Does what a new push does at GitLab: cancels the interruptible work of running pipelines that came from the same
 * working copy and ref with other files. @returns their ids
 */
export async function cancelSuperseded({ client, group, record }: StoredRun): Promise<readonly string[]> {
  const { items } = await client.groups.list({ limit: LIMITS.listMax });
  const cancelled: string[] = [];
  for (const { id, labels, project, state, createdAt, counts } of items) {
    const isEarlier =
      labels[LABELS.origin] === group.labels[LABELS.origin] && project === group.project && createdAt < group.createdAt;
    const live = counts.waiting + counts.queued + counts.assigned + counts.running;
    if (!isEarlier || state !== 'open' || live === 0) continue;
    const earlier = await StoredRun.open(client, id);
    if (earlier.record.revision !== record.revision && (await interrupt(earlier))) cancelled.push(id);
  }
  return cancelled;
}

/** @returns whether it has cancelled anything */
async function interrupt(run: StoredRun): Promise<boolean> {
  const jobs = allJobs(run.state());
  switch (run.record.plan.onNewCommit) {
    case 'none':
      return false;
    case 'conservative':
      if (jobs.some(({ planned, view }) => planned.kind === 'script' && !planned.interruptible && hasStarted(view)))
        return false;
      await run.end('cancel');
      return true;
    case 'interruptible': {
      const ids = jobs.flatMap(({ planned, view }) =>
        planned.interruptible && view && !isFinalView(view) ? [view.id] : [],
      );
      for (const id of ids) await run.cancelJob(id);
      return ids.length > 0;
    }
  }
}
