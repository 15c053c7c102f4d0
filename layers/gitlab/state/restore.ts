import { formatCount } from '../../../src/api/wording/format.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { type LostContent } from '../../../src/content/cas/lost-content.ts';
import { cancelWithChildren, recordsWithLostContent } from '../../../src/state/layer.ts';
import type { ChangeSet, RestoreReport } from '../../../src/state/index.ts';
import { hasStatus, isOfForge } from '../rules/forges/repository-event.ts';
import { isFinished } from '../rules/pipelines/pipeline.ts';
import { forgetGitlabJob } from './connection-commands.ts';
import { putPipeline } from './pipelines.ts';
import { putEvent } from './repository-events.ts';
import { GitlabTables } from './tables.ts';

/**
 * With the mode `stop`, disconnects a restored cluster from its GitLab servers, its forges and its URLs for
 * notifications, until the operator connects them again. With `continue`, the connections stay as they are.
 */
export function detach(changes: ChangeSet, mode: 'continue' | 'stop'): RestoreReport {
  const { repositories, notifyTargets } = changes.state.of(GitlabTables);
  for (const [id, repository] of repositories) changes.put(repositories, id, { ...repository, isRestored: true });
  cancelEventPipelines(changes);
  failOutdatedEvents(changes);
  if (mode === 'continue') return { fields: { gitlabConnections: [] }, lines: [] };
  const names = disconnectGitlab(changes);
  const lines = names.map((name) => `quorate gitlab connect --name ${name} --url URL --token TOKEN …`);
  for (const [id, repository] of repositories) {
    changes.put(repositories, id, { ...repository, sealed: null });
    lines.push(`quorate repo connect ${repository.url} --project ${repository.project}`);
  }
  for (const [project, target] of notifyTargets) {
    changes.put(notifyTargets, project, { ...target, sealed: null });
    lines.push(`quorate pipeline settings --project ${project} --notify`);
  }
  return { fields: { gitlabConnections: names }, lines };
}

/** Ends the pipelines whose plans are lost. */
export async function dropLost(changes: ChangeSet, lost: LostContent): Promise<RestoreReport> {
  const pipelines = await recordsWithLostContent(changes.state, changes.state.of(GitlabTables).pipelines, lost);
  for (const id of pipelines.keys()) endPipeline(changes, id);
  const line = `the plans of ${formatCount(pipelines.size, 'pipeline')}: cancelled unless finished`;
  return { fields: { pipelines: pipelines.size }, lines: pipelines.size === 0 ? [] : [line] };
}

/** The running pipelines of connected repositories could deploy a commit that later pipelines have long replaced. */
function cancelEventPipelines(changes: ChangeSet): void {
  const { pipelines } = changes.state.of(GitlabTables);
  for (const { id, event } of pipelines.by.status.of('running').from().toArray()) {
    const group = event === undefined ? undefined : changes.state.groups.get(id);
    if (group !== undefined) changes.cancelGroup(group, 'the restore of a backup, because its commit may be outdated');
  }
}

/** Ends the events that would become such pipelines. The comparison of refs then finds where the branches are. */
function failOutdatedEvents(changes: ChangeSet): void {
  const reason = 'a backup was restored, and it may have run since';
  for (const event of changes.state.of(GitlabTables).repositoryEvents.values().toArray()) {
    if (event.stage.kind !== 'preparing' && event.stage.kind !== 'received') continue;
    // A delivery that nobody has examined may repeat an earlier one, so it must not change the status of its commit.
    const kind = isOfForge(event) && event.commit !== null && !hasStatus(event) ? 'ignored' : 'failed';
    putEvent(changes, { ...event, stage: { kind, reason } });
    if (event.job !== undefined) cancelWithChildren(changes, event.job, 'the restore of a backup');
  }
}

function disconnectGitlab(changes: ChangeSet): readonly string[] {
  const { gitlab } = changes.state.of(GitlabTables);
  for (const job of gitlab.jobs.values()) {
    cancelWithChildren(changes, job.job, 'the restore of a backup, because it belongs to the original cluster');
    forgetGitlabJob(changes, job);
  }
  for (const [name, connection] of gitlab.connections) changes.put(gitlab, name, { ...connection, sealed: '' });
  return [...gitlab.connections.keys()];
}

function endPipeline(changes: ChangeSet, id: GroupId): void {
  const { pipelines } = changes.state.of(GitlabTables);
  const before = pipelines.get(id);
  const group = changes.state.groups.get(id);
  if (before === undefined || group === undefined) return;
  if (!isFinished(before)) changes.cancelGroup(group, 'the restore of a backup without the plan of its pipeline');
  // Drop `isEstimate`, because no controller can correct the counts without the plan.
  const { isEstimate: _, ...pipeline } = pipelines.get(id) ?? before;
  putPipeline(changes, { ...pipeline, problem: 'its plan was not in the restored backup' });
}
