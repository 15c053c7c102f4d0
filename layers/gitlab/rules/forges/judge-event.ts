import type { Pipeline } from '../pipelines/pipeline.ts';
import { describeRef } from '../../../../src/api/wording/describe-repository-event.ts';
import { hasMoved, parseRef, type RefPosition, type RepositoryHead } from './repository.ts';
import { type EventStage, type EventWithRef, isOfForge, type RepositoryEvent } from './repository-event.ts';

/** The characters of a ref's name that a reason has room for. */
const REF_LENGTH = 160;

/** What the cluster and the forge know about the ref of a received event. */
export interface RefFacts {
  /** Where the forge has the ref now, or null if it is deleted or closed. */
  readonly current: RefPosition | null;
  readonly head: RepositoryHead | undefined;
  /** The event of `head`, if the cluster still has it. */
  readonly previous: RepositoryEvent | undefined;
  /** The status of the pipeline of `previous`, if that has one. */
  readonly previousStatus: Pipeline['status'] | undefined;
  /** The ref's last pipeline before that of `previous`, if the cluster knows one. */
  readonly beforePrevious?: Pick<Pipeline, 'commit' | 'status'> | undefined;
  /** Whether the ref is the branch of an open pull request, which needs its jobs. */
  readonly isSourceOfRequest?: boolean;
  /** Whether the commit has a failed job, or a pipeline of this ref that has not passed. All files then count as changed. */
  readonly isInDoubt?: boolean;
  /** Whether an earlier event has the same ref and commit. */
  readonly isRepeated: boolean;
}

export type Judgement =
  /** The event starts nothing. With `isRefGone`, the ref's head is removed too. */
  | { readonly kind: 'end'; readonly stage: Extract<EventStage, { reason: string }>; readonly isRefGone: boolean }
  | { readonly kind: 'accept'; readonly before: string | null };

/** Decides whether a received event may start a pipeline. `repository-event.ts` has an overview. */
export function judgeEvent(event: EventWithRef, facts: RefFacts): Judgement {
  const { current, head, isRepeated } = facts;
  const name = describeRef(event.ref).slice(0, REF_LENGTH).toWellFormed();
  if (!isOfForge(event)) {
    if (current !== null) return { kind: 'accept', before: null };
    return { kind: 'end', stage: { kind: 'failed', reason: `the repository has no ${name}` }, isRefGone: false };
  }
  if (current === null || (event.commit !== null && event.commit !== current.commit)) {
    const change = parseRef(event.ref).kind === 'pullRequest' ? 'is closed' : 'was deleted';
    const reason = `the ${name} ${current === null ? change : `has moved on to ${current.commit.slice(0, 8)}`}`;
    const kind = event.commit === null || (isRepeated && event.restartedBy === undefined) ? 'ignored' : 'superseded';
    return { kind: 'end', stage: { kind, reason }, isRefGone: current === null };
  }
  if (head?.event && head.event !== event.id && !hasMoved(head, current)) {
    const reason = `the ${name} has not changed since an earlier event`;
    return { kind: 'end', stage: { kind: 'ignored', reason }, isRefGone: false };
  }
  const isNeeded = facts.isSourceOfRequest === true || parseRef(event.ref).kind === 'pullRequest';
  if (head?.event === null && !hasMoved(head, current) && !isNeeded) {
    const reason = `the ${name} has not changed since the cluster has recorded it`;
    return { kind: 'end', stage: { kind: 'ignored', reason }, isRefGone: false };
  }
  return { kind: 'accept', before: facts.isInDoubt === true ? null : baseOf(current, facts) };
}

/**
 * Returns the last commit of a ref whose pipeline is known to have passed, or null if there is none. A push that changes
 * other files must not look green while the jobs for an earlier change have failed, or have not run.
 */
function baseOf(current: RefPosition, { head, previous, previousStatus, beforePrevious }: RefFacts): string | null {
  // A push is compared with the base and with the previous push. That could miss what a second pipeline that has not
  // passed has deployed, if a force push has removed its commit.
  const isOnlyPrevious = beforePrevious === undefined || beforePrevious.status === 'success';
  const beforeFailure = isOnlyPrevious ? (beforePrevious?.commit ?? previous?.before) : null;
  const base = (previousStatus === 'success' ? head?.commit : beforeFailure) ?? null;
  return base === current.commit ? null : base;
}
