import type { ClusterState } from '../../../src/state/index.ts';
import { beginsAtHead, isBranchEvent, isCreation, isUnseenPush } from '../rules/forges/branch-pushes.ts';
import { headKey } from '../rules/forges/repository.ts';
import { type EventWithRef, type RepositoryEvent, wasAccepted } from '../rules/forges/repository-event.ts';
import { eventsOfRef } from '../state/repository-events.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeClient } from './forge-client.ts';
import type { SeenRef } from './look-at-ref.ts';

/**
 * Returns whether an event is of a push that later ones have followed, and that still needs its pipeline.
 * `branch-pushes.ts` has an overview.
 * @param present what the forge says about the ref now
 * @throws OutsideFailure
 */
export async function isOvertakenPush(
  state: ClusterState,
  forge: Pick<ForgeClient, 'contains'>,
  event: EventWithRef,
  { position: { commit: current } }: SeenRef,
  signal: AbortSignal,
): Promise<boolean> {
  const { commit } = event;
  if (!isBranchEvent(event) || commit === null) return false;
  if (event.restartedBy !== undefined) return canRestartBehind(state, event, current);
  const head = state.of(GitlabTables).repositoryHeads.get(headKey(event));
  // Pushes that have led back to the head cannot be distinguished from old deliveries.
  if (commit === current || head?.commit === current) return false;
  const all = eventsOfRef(state, event);
  const waiting = all.filter(({ stage }) => stage.kind === 'received');
  // The delivery that has inferred this push was found to be new.
  if (waiting.some(({ hasInferred, pushedFrom }) => hasInferred && pushedFrom === commit)) return true;
  if (event.pushedFrom !== undefined && !isUnseenPush(event, all)) return false;
  if (head === undefined || beginsAtHead(event, head)) return true;
  // The delivery of the deletion is lost, unless this one is late for a branch that the cluster has found by itself.
  if (isCreation(event))
    return !all.some(({ pushedFrom, before }) => pushedFrom === undefined && before === event.pushedFrom);
  const hasRun = all.some((other) => other.commit === commit && wasAccepted(other));
  if (hasRun || head.commit === commit) return false;
  // A late delivery ends before the head, or begins there if a force push has removed its commit.
  for (const end of [commit, event.pushedFrom ?? []].flat())
    if (await forge.contains(head.commit, end, signal)) return false;
  return true;
}

/**
 * Returns what the forge would have said about the branch after an overtaken push. A maintainer who protects a branch has
 * seen its present commit, but perhaps not one that it has reverted or lost. So such a push is protected only if the
 * branch was before, or if that is unknown and the branch still contains it.
 * @param previous the event of the branch's head
 * @throws OutsideFailure
 */
export async function asOfPush(
  forge: Pick<ForgeClient, 'contains'>,
  present: SeenRef,
  { commit, acceptedAs }: EventWithRef,
  previous: RepositoryEvent | undefined,
  signal: AbortSignal,
): Promise<SeenRef> {
  const { commit: current } = present.position;
  if (commit === null || commit === current) return present;
  const earlier = acceptedAs ?? previous?.acceptedAs;
  const isProtected =
    present.trust === 'protected' &&
    (earlier === undefined ? await forge.contains(current, commit, signal) : earlier === 'protected');
  return { ...present, position: { commit }, trust: isProtected ? 'protected' : 'unprotected' };
}

/** Returns whether a restarted push is no longer the last one, and can get its pipeline before those of the later ones. */
function canRestartBehind(state: ClusterState, event: EventWithRef, current: string): boolean {
  const head = state.of(GitlabTables).repositoryHeads.get(headKey(event));
  if (!wasAccepted(event) || head === undefined) return false;
  if (head.event === event.id) return event.commit !== current;
  if (head.isDoubted) return false;
  return !eventsOfRef(state, event).some(
    ({ sequence, stage }) => sequence > event.sequence && (stage.kind === 'preparing' || stage.kind === 'started'),
  );
}
