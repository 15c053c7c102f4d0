import { isSecretOfProtectedVariable } from '../../../src/access/secret.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Refusal, refuse } from '../../../src/base/refusal.ts';
import type { Group } from '../../../src/jobs/group.ts';
import { type ChangeSet, type ClusterState, isLive } from '../../../src/state/index.ts';
import { cancelWithChildren } from '../../../src/state/layer.ts';
import { headKey, parseRef, type RepositoryHead } from '../rules/forges/repository.ts';
import {
  awaitsPipeline,
  commitKey,
  type EventStage,
  hasStatus,
  isPast,
  type RepositoryEvent,
} from '../rules/forges/repository-event.ts';
import { isFinished, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { OWNER_ENDED } from './repository-problem.ts';
import { GitlabTables } from './tables.ts';

/** Stores a changed event, whose statuses then have to be posted again. */
export function putEvent(changes: ChangeSet, event: Omit<RepositoryEvent, 'index' | 'isReported'>): void {
  const { repositoryEvents, repositoryHeads } = changes.state.of(GitlabTables);
  changes.put(repositoryEvents, event.id, { ...event, isReported: !hasStatus(event), index: changes.now.index });
  if (!isPast(event)) return;
  const past = repositoryEvents.by.past.of(event.repository);
  if (past.size <= LIMITS.repositoryEvents) return;
  // The oldest event without a pipeline gives way. One whose status is not yet posted does so only as a last resort, and
  // so does the last one of a ref if it would have to run again: for an open pull request, or after a new connection.
  const isOverfull = past.size > LIMITS.repositoryUnreported;
  const isStillNeeded = ({ id, repository, ref, stage }: RepositoryEvent): boolean =>
    ref !== null &&
    (parseRef(ref).kind === 'pullRequest' || (stage.kind === 'failed' && stage.reason === OWNER_ENDED)) &&
    repositoryHeads.get(headKey({ repository, ref }))?.event === id;
  const oldest = past
    .from()
    .find((one) => one.id !== event.id && (isOverfull || (one.isReported && !isStillNeeded(one))));
  if (oldest !== undefined) removeEvent(changes, oldest);
}

/** Returns the events of the forge for a ref, in the order of their `sequence`. */
export function eventsOfRef(state: ClusterState, ref: Pick<RepositoryHead, 'repository' | 'ref'>): RepositoryEvent[] {
  return state.of(GitlabTables).repositoryEvents.by.ref.of(headKey(ref)).from().toArray();
}

/** The ref's head forgets the event too. Otherwise, a pull request would take its branch for tested. */
function removeEvent(changes: ChangeSet, { id, repository, ref }: RepositoryEvent): void {
  const { repositoryEvents, repositoryHeads } = changes.state.of(GitlabTables);
  changes.put(repositoryEvents, id, null);
  const head = repositoryHeads.get(headKey({ repository, ref: ref ?? '' }));
  if (head?.event === id) changes.put(repositoryHeads, headKey(head), { ...head, event: null });
}

/** Whether the cluster knows no result for the commit of a head, which is older than the connection or has expired. */
export function lacksEvent(state: ClusterState, { event }: RepositoryHead): boolean {
  return event === null || !state.of(GitlabTables).repositoryEvents.has(event);
}

/**
 * Returns the open pull requests and their branches that lack an event, at the commits whose statuses are being posted.
 * Such a request would pass with the results of other refs.
 */
export function findUntestedRefs(state: ClusterState, repository: string): IteratorObject<RepositoryHead> {
  const { repositoryHeads, repositoryEvents } = state.of(GitlabTables);
  const withBranch = (request: RepositoryHead): readonly RepositoryHead[] => {
    const source = request.branches?.source;
    const branch = source ? repositoryHeads.get(headKey({ repository, ref: `refs/heads/${source}` })) : undefined;
    return branch?.commit === request.commit ? [request, branch] : [request];
  };
  const isBeingPosted = (head: RepositoryHead): boolean =>
    repositoryEvents.by.commit
      .of(commitKey(head))
      .from()
      .some(({ isReported }) => !isReported);
  return repositoryHeads.by.pullRequests
    .of(repository)
    .from()
    .flatMap(withBranch)
    .filter((head) => lacksEvent(state, head) && isBeingPosted(head));
}

/** Whether a ref is the source branch of an open pull request. */
export function isSourceOfRequest(
  state: ClusterState,
  { repository, ref }: Pick<RepositoryHead, 'repository' | 'ref'>,
): boolean {
  const requests = state.of(GitlabTables).repositoryHeads.by.pullRequests.of(repository).from();
  return requests.some(
    ({ branches }) => typeof branches?.source === 'string' && `refs/heads/${branches.source}` === ref,
  );
}

/** Returns the events of a repository whose pipelines began as protected, with the groups of those. */
export function pipelinesOfProtectedRefs(
  state: ClusterState,
  repository: string,
): readonly { readonly event: RepositoryEvent; readonly group: Group }[] {
  const events = state.of(GitlabTables).repositoryEvents.by.repository.of(repository).from();
  return events
    .flatMap((event) => {
      const group = event.stage.kind === 'started' ? state.groups.get(event.stage.pipeline) : undefined;
      return group !== undefined && (group.trust === 'protected' || event.wasProtected) ? [{ event, group }] : [];
    })
    .toArray();
}

/** Returns the events of a repository whose pipelines are being prepared as protected. */
export function preparingAsProtected(state: ClusterState, repository: string): readonly RepositoryEvent[] {
  const preparing = state.of(GitlabTables).repositoryEvents.by.preparing.of(repository).from();
  return preparing.filter(({ stage }) => stage.kind === 'preparing' && stage.trust === 'protected').toArray();
}

/** Makes a pipeline unprotected, and cancels its waiting jobs that would get protected variables. */
export function withdrawTrust(changes: ChangeSet, group: Group): void {
  const { state, now } = changes;
  changes.putGroup({ ...group, trust: 'unprotected', index: now.index });
  for (const id of Array.from(state.relations.membersOf(group.id).values())) {
    const job = state.jobs.get(id);
    const isProtected = job?.spec.secrets?.some(isSecretOfProtectedVariable) === true;
    if (job !== undefined && isProtected && !isLive(job))
      cancelWithChildren(changes, id, 'the end of the protection of its ref');
  }
}

/** Whether a pipeline is of a connection that has ended. Otherwise its event stays for as long as it does. */
export function isDisconnected(state: ClusterState, { event }: Pick<Pipeline, 'event'>): boolean {
  return event !== undefined && !state.of(GitlabTables).repositoryEvents.has(event);
}

/** Ends the protection of a pipeline that a disconnection has spared while it ran. Nobody watches its ref any more. */
export function withdrawTrustIfDisconnected(changes: ChangeSet, pipeline: Pick<Pipeline, 'id' | 'event'>): void {
  const group = changes.state.groups.get(pipeline.id);
  if (group?.trust === 'protected' && isDisconnected(changes.state, pipeline)) withdrawTrust(changes, group);
}

export function findEvent(state: ClusterState, id: string): RepositoryEvent | Refusal {
  return state.of(GitlabTables).repositoryEvents.get(id) ?? refuse('notFound', `no event has the id ${id}`);
}

/** Ends an event that still waits for its pipeline, and cancels its job. Any other event stays as it is. */
export function abandonEvent(changes: ChangeSet, event: RepositoryEvent | undefined, reason: string): void {
  if (event === undefined || !awaitsPipeline(event)) return;
  const stage: EventStage = { kind: 'superseded', reason };
  putEvent(changes, { ...event, stage });
  if (event.job !== undefined) cancelWithChildren(changes, event.job, 'a later change of its repository');
}

/** Makes the leader post the statuses of a pipeline that has changed. */
export function reportAgain(changes: ChangeSet, { event: id }: Pick<Pipeline, 'event'>): void {
  const event = id === undefined ? undefined : changes.state.of(GitlabTables).repositoryEvents.get(id);
  if (event !== undefined && hasStatus(event)) putEvent(changes, event);
}

/** Makes the leader read the statuses of an event again, which a restored forge may have lost. */
export function checkStatusesAgain(changes: ChangeSet, event: RepositoryEvent | undefined): void {
  if (event?.isReported && hasStatus(event)) putEvent(changes, event);
}

/** Removes the event of a pipeline that is removed, unless the forge still has to learn that it has no result. */
export function removeEventOf(changes: ChangeSet, pipeline: Pipeline): void {
  const { repositoryEvents } = changes.state.of(GitlabTables);
  const event = pipeline.event === undefined ? undefined : repositoryEvents.get(pipeline.event);
  if (event === undefined) return;
  if (event.isReported && isFinished(pipeline)) removeEvent(changes, event);
  else putEvent(changes, { ...event, stage: { kind: 'superseded', reason: 'its pipeline has expired' } });
}
