import type { ClusterState } from '../../../src/state/index.ts';
import { beginsAtHead, deliveredSuccessors, isBranchEvent } from '../rules/forges/branch-pushes.ts';
import { headKey } from '../rules/forges/repository.ts';
import { type EventWithRef, wasAccepted } from '../rules/forges/repository-event.ts';
import { eventsOfRef } from '../state/repository-events.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeClient } from './forge-client.ts';
import type { SeenRef } from './look-at-ref.ts';

/**
 * Returns whether an event is of a push that its branch has left behind, and that still needs its pipeline.
 * `branch-pushes.ts` has an overview.
 * @param present what the forge says about the ref now
 * @throws OutsideFailure
 */
export async function isOvertakenPush(
  state: ClusterState,
  forge: Pick<ForgeClient, 'contains'>,
  event: EventWithRef,
  { position: { commit: current }, trust }: SeenRef,
  signal: AbortSignal,
): Promise<boolean> {
  const { commit } = event;
  if (!isBranchEvent(event) || commit === null || commit === current) return false;
  const head = state.of(GitlabTables).repositoryHeads.get(headKey(event));
  const others = eventsOfRef(state, event).filter(({ id }) => id !== event.id);
  if (event.restartedBy !== undefined) {
    if (!wasAccepted(event) || head === undefined || (head.isDoubted && head.event !== event.id)) return false;
    // Its pipeline would follow that of a later push.
    const isTooLate = others.some(
      ({ sequence, stage }) => sequence > event.sequence && (stage.kind === 'preparing' || stage.kind === 'started'),
    );
    return !isTooLate && (await forge.contains(current, commit, signal));
  }
  if (head?.commit === current || head?.commit === commit) return false;
  const hasRun = others.some((other) => other.commit === commit && wasAccepted(other));
  const isNext = beginsAtHead(event, head);
  if (!isNext && (hasRun || (head !== undefined && (await forge.contains(head.commit, commit, signal))))) return false;
  // Only deliveries know of a commit that a force push has removed. That is not enough for protected variables.
  if (trust === 'protected') return await forge.contains(current, commit, signal);
  if (isNext && !hasRun) return true;
  const successors = deliveredSuccessors(
    commit,
    others.filter(({ stage }) => stage.kind === 'received'),
  );
  return successors.has(current) || (await forge.contains(current, [...successors].at(-1) ?? commit, signal));
}
