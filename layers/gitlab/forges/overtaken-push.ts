import type { ClusterState } from '../../../src/state/index.ts';
import { beginsAtHead, deliveredSuccessors, isBranchEvent, isCreation } from '../rules/forges/branch-pushes.ts';
import { headKey, type RepositoryHead } from '../rules/forges/repository.ts';
import { type EventWithRef, type RepositoryEvent, wasAccepted } from '../rules/forges/repository-event.ts';
import { eventsOfRef } from '../state/repository-events.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeClient } from './forge-client.ts';
import type { SeenRef } from './look-at-ref.ts';

type Push = EventWithRef & { readonly commit: string };

interface Branch {
  /** The commit at which the forge has the branch now. */
  readonly current: string;
  readonly head: RepositoryHead | undefined;
  /** The other events of the branch. */
  readonly others: readonly RepositoryEvent[];
  contains(commit: string, earlier: string): Promise<boolean>;
}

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
  const branch: Branch = {
    current,
    head: state.of(GitlabTables).repositoryHeads.get(headKey(event)),
    others: eventsOfRef(state, event).filter(({ id }) => id !== event.id),
    contains: (later, earlier) => forge.contains(later, earlier, signal),
  };
  const isDue = event.restartedBy === undefined ? await isNew({ ...event, commit }, branch) : isInTime(event, branch);
  // Only deliveries know of a commit that a force push has removed. That is not enough for protected variables.
  return isDue && (trust !== 'protected' || (await branch.contains(current, commit)));
}

/** Returns whether a restarted push can still get its pipeline before those of the later ones. */
function isInTime(event: EventWithRef, { head, others }: Branch): boolean {
  if (!wasAccepted(event) || head === undefined || (head.isDoubted && head.event !== event.id)) return false;
  return !others.some(
    ({ sequence, stage }) => sequence > event.sequence && (stage.kind === 'preparing' || stage.kind === 'started'),
  );
}

/** Returns whether a push lies between the head and the present commit, which no repeated delivery does. */
async function isNew(push: Push, branch: Branch): Promise<boolean> {
  const { commit } = push;
  const { current, head, others } = branch;
  // Pushes that have led back to the head cannot be distinguished from repeated deliveries.
  if (head?.commit === current || head?.commit === commit) return false;
  const received = others.filter(({ stage }) => stage.kind === 'received');
  // The delivery that has inferred this push was found to be new.
  if (received.some(({ hasInferred, pushedFrom }) => hasInferred && pushedFrom === commit)) return true;
  const hasRun = others.some((other) => other.commit === commit && wasAccepted(other));
  // A repeated deletion must not make the first push of the branch look new.
  const isNext = beginsAtHead(push, head) && (head === undefined || !isCreation(push));
  if (isNext && !hasRun) return true;
  if (!isNext && (hasRun || (head !== undefined && (await branch.contains(head.commit, commit))))) return false;
  // The push has set the branch back, or follows a gap. Deliveries and commits must lead from it to the present one.
  const successors = deliveredSuccessors(commit, received);
  return successors.has(current) || (await branch.contains(current, [...successors].at(-1) ?? commit));
}
