import type { ClusterState } from '../../../src/state/index.ts';
import { beginsAtHead, isBranchEvent, isCreation, isUnseenPush } from '../rules/forges/branch-pushes.ts';
import { headKey, parseRef, type RepositoryHead } from '../rules/forges/repository.ts';
import { type EventWithRef, isOfForge, type RepositoryEvent, wasAccepted } from '../rules/forges/repository-event.ts';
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
  // The delivery that has inferred this push was found to be new.
  const isInferredBy = ({ stage, hasInferred, pushedFrom }: RepositoryEvent): boolean =>
    stage.kind === 'received' && hasInferred === true && pushedFrom === commit;
  if (event.pushedFrom === undefined && all.some(isInferredBy)) return true;
  if (event.pushedFrom !== undefined && !isUnseenPush(event, all)) return false;
  if (head === undefined || beginsAtHead(event, head)) return true;
  // The delivery of the deletion is lost, unless this one is late for a branch that the cluster has found by itself.
  if (isCreation(event))
    return !all.some(({ pushedFrom, before }) => pushedFrom === undefined && before === event.pushedFrom);
  const hasRun = all.some((other) => other.commit === commit && wasAccepted(other));
  if (hasRun || head.commit === commit) return false;
  // Any other commit may be one that a force push has removed before the branch has reached its head.
  return await forge.contains(commit, head.commit, signal);
}

/** Returns what the forge has said, or would have said, about the branch after an overtaken push. */
export function asOfPush(present: SeenRef, { commit, acceptedAs }: EventWithRef): SeenRef {
  if (commit === null || commit === present.position.commit) return present;
  return { ...present, position: { commit }, ...(acceptedAs === 'unprotected' && { trust: acceptedAs }) };
}

/**
 * Returns the commit for a manual run that no longer waits for the pushes to its branch. It takes that of the head,
 * which the later pushes can follow.
 * @param previous the event of the head
 */
export function asOfRun(
  present: SeenRef,
  event: EventWithRef,
  head: RepositoryHead | undefined,
  previous: RepositoryEvent | undefined,
): SeenRef {
  const isRunOfBranch = !isOfForge(event) && parseRef(event.ref).kind === 'branch';
  const isRecent =
    previous !== undefined && previous.sequence > event.sequence && previous.acceptedAs === present.trust;
  return isRunOfBranch && isRecent && head !== undefined ? { ...present, position: { commit: head.commit } } : present;
}

/**
 * Returns whether an overtaken push may be older than the protection of its branch. A maintainer who protects a branch
 * has seen its present commit, but perhaps not one that it has reverted or lost.
 */
export function mayPrecedeProtection(state: ClusterState, event: EventWithRef): boolean {
  return state.of(GitlabTables).repositoryHeads.get(headKey(event))?.isProtected !== true;
}

/** Returns whether a restarted push is no longer the last one, and can get its pipeline before those of the later ones. */
function canRestartBehind(state: ClusterState, event: EventWithRef, current: string): boolean {
  const head = state.of(GitlabTables).repositoryHeads.get(headKey(event));
  if (!wasAccepted(event) || head === undefined) return false;
  if (head.event === event.id) return event.commit !== current;
  return !eventsOfRef(state, event).some(
    ({ sequence, stage }) => sequence > event.sequence && (stage.kind === 'preparing' || stage.kind === 'started'),
  );
}
