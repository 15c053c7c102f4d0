import { describeRef } from '../../../../src/api/wording/describe-repository-event.ts';
import { beginsAtHead, isCreation, noCommitLike } from './branch-pushes.ts';
import { hasMoved, parseRef, type RefPosition, type RepositoryHead } from './repository.ts';
import { type EventStage, type EventWithRef, isOfForge } from './repository-event.ts';

/** The characters of a ref's name that a reason has room for. */
const REF_LENGTH = 160;

/** What the cluster and the forge know about the ref of a received event. */
export interface RefFacts {
  /** Where the forge has the ref now, or had it after an overtaken push. It is null if the ref is deleted or closed. */
  readonly current: RefPosition | null;
  readonly head: RepositoryHead | undefined;
  /** Whether the ref is the branch of an open pull request, which needs its jobs. */
  readonly isSourceOfRequest?: boolean;
  readonly isProtected?: boolean;
  /** Whether another event with a status has the same ref and commit. */
  readonly isRepeated: boolean;
  /** Whether the branch has moved on, and the event still needs its pipeline. */
  readonly isOvertaken?: boolean;
  /** Whether the event delivers a push to a branch that the cluster has not already inferred. */
  readonly isUnseen?: boolean;
}

export type Judgement =
  /** The event starts nothing. With `isRefGone`, the ref's head is removed too. */
  | { readonly kind: 'end'; readonly stage: Extract<EventStage, { reason: string }>; readonly isRefGone: boolean }
  /** The event waits for an inferred push, which leads to where it begins. */
  | { readonly kind: 'infer' }
  | { readonly kind: 'accept' };

/** Decides whether a received event may start a pipeline. `repository-event.ts` has an overview. */
export function judgeEvent(event: EventWithRef, facts: RefFacts): Judgement {
  const { current, head, isRepeated } = facts;
  const name = describeRef(event.ref).slice(0, REF_LENGTH).toWellFormed();
  if (!isOfForge(event)) {
    if (current === null) return failure(`the repository has no ${name}`);
    if (!facts.isProtected) return { kind: 'accept' };
    // A manual run must not get around the approval.
    if (head === undefined && parseRef(event.ref).kind === 'branch')
      return failure(`the cluster has not yet seen a push to the protected ${name}`);
    return head?.isDoubted ? failure(`the ${name} waits for approval`) : { kind: 'accept' };
  }
  if (current === null || (event.commit !== null && event.commit !== current.commit)) {
    const change = parseRef(event.ref).kind === 'pullRequest' ? 'is closed' : 'was deleted';
    const reason = `the ${name} ${current === null ? change : `has moved on to ${current.commit.slice(0, 8)}`}`;
    const kind = event.commit === null || (isRepeated && event.restartedBy === undefined) ? 'ignored' : 'superseded';
    return { kind: 'end', stage: { kind, reason }, isRefGone: current === null };
  }
  // The ref is back. Only the delivery of its new push says that it is new, so that all its files count as changed.
  if (event.isDeletion) {
    const reason = `the ${name} has been pushed again since its deletion`;
    return { kind: 'end', stage: { kind: 'ignored', reason }, isRefGone: false };
  }
  // The comparison of refs has found this push before its delivery has arrived.
  if (head?.isDoubted && isDeliveredPush(event, head)) return { kind: 'accept' };
  if (runsAlthoughUnmoved(event, facts))
    return followsUnknownPush(event, head) ? { kind: 'infer' } : { kind: 'accept' };
  if (head?.event && head.event !== event.id && !hasMoved(head, current)) {
    const reason = `the ${name} has not changed since an earlier event`;
    return { kind: 'end', stage: { kind: 'ignored', reason }, isRefGone: false };
  }
  const isNeeded = facts.isSourceOfRequest === true || parseRef(event.ref).kind === 'pullRequest';
  if (head?.event === null && !hasMoved(head, current) && !isNeeded) {
    const reason = `the ${name} has not changed since the cluster has recorded it`;
    return { kind: 'end', stage: { kind: 'ignored', reason }, isRefGone: false };
  }
  return followsUnknownPush(event, head) ? { kind: 'infer' } : { kind: 'accept' };
}

/** Returns whether an event needs a pipeline even if the head has its commit already. */
function runsAlthoughUnmoved(event: EventWithRef, { head, isOvertaken, isUnseen }: RefFacts): boolean {
  if (event.restartedBy !== undefined) return isOvertaken === true;
  // Users delete a ref and push it again in order to start a new pipeline.
  if (head?.wasDeleted && isCreation(event)) return true;
  return isUnseen === true && head?.isDoubted !== true;
}

function followsUnknownPush(event: EventWithRef, head: RepositoryHead | undefined): boolean {
  if (event.pushedFrom === undefined || event.hasInferred || event.restartedBy !== undefined) return false;
  return head?.commit !== event.commit && !isCreation(event) && !beginsAtHead(event, head);
}

/**
 * Returns whether the event delivers the push that has moved its ref, and nobody has restarted it. A test of the webhook
 * or the replay of an old delivery does not begin where the cluster knew the branch.
 */
export function isDeliveredPush(event: EventWithRef, head: RepositoryHead | undefined): boolean {
  const { cause, ref, commit, pushedFrom, restartedBy } = event;
  if (cause !== 'delivery' || restartedBy !== undefined) return false;
  // The delivery of a tag names no commits, so it may be any replay.
  if (parseRef(ref).kind === 'tag') return head?.isDoubted !== true;
  if (commit === null || pushedFrom === undefined) return false;
  // The push before this one has no delivery, and still waits for approval.
  if (event.hasInferred && head?.isDoubted) return false;
  if (head === undefined) return true;
  const isAtHead = head.commit === commit && head.wasDeleted !== true;
  return isAtHead ? pushedFrom === (head.movedFrom ?? noCommitLike(commit)) : beginsAtHead(event, head);
}

function failure(reason: string): Judgement {
  return { kind: 'end', stage: { kind: 'failed', reason }, isRefGone: false };
}
