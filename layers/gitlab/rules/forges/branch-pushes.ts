import { parseRef, type RepositoryHead } from './repository.ts';
import { type EventWithRef, isOfForge, type RepositoryEvent, wasAccepted } from './repository-event.ts';

// `rules:changes` selects jobs by the changes of one push. Two pushes that are taken for one get other jobs, and so does
// a push that replaces another. So each push to a branch gets its own pipeline, as in GitLab, even if the branch has
// moved on before the cluster learns of it. The branch's head follows the pushes one by one:
//
// - A delivered push counts from where its delivery says. A repeated delivery has a known `digest`, and starts nothing.
//   If the branch has left a push behind, `overtaken-push.ts` checks that it is not older than the head.
// - An event that does not begin at the head waits a while for the missing deliveries.
// - An inferred push says only that the branch has been at a commit, and counts from the head. It comes from the
//   comparison of refs, from a pull request or manual run, or from a delivery that has waited in vain. So pushes whose
//   deliveries are lost in a row count as one.
// - A manual run waits for the head too, or the pushes before its commit would count as newer.
// - The jobs that prepare the pipelines of a branch depend on each other, so the pipelines begin in the same order.

type Head = Pick<RepositoryHead, 'commit' | 'isDoubted' | 'wasDeleted'>;

/** Returns what git and GitLab write for the commit before a ref's first push. */
export function noCommitLike(commit: string): string {
  return '0'.repeat(commit.length);
}

export function isBranchEvent(event: Pick<EventWithRef, 'cause' | 'ref'>): boolean {
  return isOfForge(event) && parseRef(event.ref).kind === 'branch';
}

/** Returns whether the event delivers the push that has created its ref. */
export function isCreation({ pushedFrom }: Pick<RepositoryEvent, 'pushedFrom'>): boolean {
  return pushedFrom !== undefined && pushedFrom === noCommitLike(pushedFrom);
}

/** Returns whether the event delivers a push that has found its ref where the cluster knows it. */
export function beginsAtHead(event: Pick<RepositoryEvent, 'pushedFrom'>, head: Head | undefined): boolean {
  if (isCreation(event)) return head === undefined || head.wasDeleted === true;
  return head !== undefined && event.pushedFrom === head.commit;
}

/**
 * Returns the event of a branch whose turn it is, or undefined while all of them wait.
 * @param received the received events of the branch, the oldest first
 * @param overdue the events that have waited long enough for missing deliveries
 */
export function nextOfBranch(
  received: readonly EventWithRef[],
  head: Head | undefined,
  overdue: ReadonlySet<EventWithRef>,
): EventWithRef | undefined {
  const fresh = received.filter(({ restartedBy }) => restartedBy === undefined);
  // Even a push to the head's commit waits, because it may undo one that is still to come.
  const isAtHead = ({ commit, pushedFrom }: EventWithRef): boolean =>
    commit === head?.commit && (pushedFrom === undefined || head.isDoubted === true);
  const needsNoWait = (event: EventWithRef): boolean =>
    event.commit === null || beginsAtHead(event, head) || isAtHead(event);
  // A delivered push says more than an inferred one, so it comes first.
  const pushes = fresh.filter(({ pushedFrom }) => pushedFrom !== undefined);
  const due = (pushes.length > 0 ? pushes : fresh).find((event) => overdue.has(event));
  const next = fresh.find(needsNoWait) ?? (due && firstOfChain(due, [...pushes, ...fresh]));
  // New events come first, so that their commits become pending while the restarted ones wait for room.
  const restarted = received.filter(({ restartedBy }) => restartedBy !== undefined);
  return next ?? restarted.toSorted((a, b) => a.sequence - b.sequence)[0];
}

/** Follows the events back, each to one that ends where it begins. An inferred push leads into a circle of them. */
function firstOfChain(last: EventWithRef, events: readonly EventWithRef[]): EventWithRef {
  const passed = new Set<EventWithRef>();
  let first = last;
  while (!passed.has(first)) {
    passed.add(first);
    const { pushedFrom } = first;
    const earlier = events.find(({ commit }) => commit === pushedFrom);
    if (earlier === undefined) return first;
    first = earlier;
  }
  const starts = new Set(Array.from(passed, ({ pushedFrom }) => pushedFrom));
  return events.find(({ commit, pushedFrom }) => pushedFrom === undefined && starts.has(commit ?? '')) ?? first;
}

/**
 * Returns whether an event delivers a push to a branch, and the cluster has not already inferred exactly that push.
 * @param all the events of the branch
 */
export function isUnseenPush(event: EventWithRef, all: readonly RepositoryEvent[]): boolean {
  if (!isBranchEvent(event) || event.pushedFrom === undefined || event.restartedBy !== undefined) return false;
  const last = all.findLast((other) => wasAccepted(other) && other.commit === event.commit);
  return last === undefined || last.pushedFrom !== undefined || last.before !== event.pushedFrom;
}

/**
 * Returns whether a pull request was opened after a push to its branch, however late that push is examined.
 * @param all the events of the branch
 */
export function wasOpenedAfter(
  { opened }: Pick<RepositoryHead, 'opened'>,
  push: RepositoryEvent,
  all: readonly RepositoryEvent[],
): boolean {
  if (opened === undefined) return false;
  const isLater = (other: RepositoryEvent): boolean =>
    wasAccepted(other) ? wasAccepted(push) && other.sequence > push.sequence : other.stage.kind === 'received';
  const ofOpening = all.filter(({ id, commit }) => id !== push.id && commit === opened.commit);
  if (opened.at > push.createdAt) return true;
  // The branch may return to the commit at which the request was opened.
  if (ofOpening.some((other) => wasAccepted(other) && !isLater(other))) return false;
  return push.commit === opened.commit || ofOpening.some(isLater);
}

/**
 * Returns the commit from which the push of a branch or tag counts, which is its `CI_COMMIT_BEFORE_SHA`.
 * @param previous the event of the ref's head
 */
export function baseOfPush(
  event: Pick<RepositoryEvent, 'before' | 'pushedFrom'>,
  commit: string,
  head: Head | undefined,
  previous: Pick<RepositoryEvent, 'before' | 'stage'> | undefined,
): string {
  if (event.before !== undefined) return event.before;
  // A push that still waits for approval gets no pipeline once another one follows it.
  const replacesDoubted = head?.isDoubted === true && previous?.stage.kind === 'needsApproval' && !isCreation(event);
  const known = head?.wasDeleted ? undefined : head?.commit;
  const base = replacesDoubted ? previous.before : (event.pushedFrom ?? known);
  return base === undefined || base === commit ? noCommitLike(commit) : base;
}
