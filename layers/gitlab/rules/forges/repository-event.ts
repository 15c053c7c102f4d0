import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import type { RefTrust } from '../../../../src/jobs/ref-trust.ts';
import type { VariableValues } from '../job/variables.ts';
import { parseRef, type RefPosition, type RepositoryHead } from './repository.ts';

/**
 * An event is a reason to look at one ref of a connected repository. It passes through these stages:
 *
 *     received → (needsApproval → received) → preparing → started
 *
 * It can leave them as `ignored`, or as one of `EVENT_ENDS`. The leader takes each step, except that the preparing job creates the
 * pipeline, and a maintainer approves.
 *
 * - A delivery is only a hint. The leader asks the forge where the ref is, and starts a pipeline only if that differs
 *   from the ref's `RepositoryHead`. So a repeated, late or forged delivery starts nothing new.
 * - A protected ref that has appeared or lost commits without a delivery is doubted, until its delivery arrives or a
 *   maintainer approves it.
 * - The leader also compares all refs with their heads from time to time, and makes events of the differences. So a lost
 *   delivery only causes a delay.
 * - An event returns to `received` with `restartedBy` after an approval or a retry, if its preparation is outdated, or if
 *   the queue is full. Its commit is pending meanwhile.
 * - A ref has at most one event that waits for approval or is being prepared. A newer one ends it, and takes over its
 *   `before`, so that `rules:changes` misses no change.
 * - The statuses of a commit are a function of its events and their pipelines (`commit-statuses.ts`). A change of either
 *   clears `isReported`, and the leader posts the statuses until it has read them back from the forge.
 */
export interface RepositoryEvent {
  readonly id: string;
  readonly repository: string;
  readonly project: string;
  readonly cause: EventCause;
  /** The full name of the ref, or null if a delivery names none. */
  readonly ref: string | null;
  /** The commit, or null until the forge has said where the ref is. */
  readonly commit: string | null;
  /** The commit from which the delivery says that its branch was pushed. */
  readonly pushedFrom?: string;
  /** The result of `baseOfPush` when the event was first accepted. */
  readonly before?: string;
  /** The log index at which the event was last accepted, or else received. Unlike the time, it never goes back. */
  readonly sequence: number;
  /** The variables of a manual run. */
  readonly variables?: VariableValues;
  /** Who has approved or retried the event. It is the system if the cluster has repeated it by itself. */
  readonly restartedBy?: string;
  readonly isApproved?: true;
  /** Set if its pipeline began as protected, and its ref has lost the protection at some time. */
  readonly wasProtected?: true;
  /** The job that fetches the commit and creates the pipeline. */
  readonly job?: JobId;
  readonly stage: EventStage;
  /** Whether the forge is known to show the statuses that follow from this event. */
  readonly isReported: boolean;
  readonly createdAt: Timestamp;
  /** The log index of the entry that last changed it. */
  readonly index: number;
}

export type EventWithRef = RepositoryEvent & { readonly ref: string };

/** What has made an event. `poll` is the leader's comparison of all refs, and `web` a user. */
export const EVENT_CAUSES = ['delivery', 'poll', 'web', 'schedule'] as const;
export type EventCause = (typeof EVENT_CAUSES)[number];

/** The ways in which an event ends without a pipeline. */
export const EVENT_ENDS = ['superseded', 'noJobs', 'failed'] as const;
export type EventEnd = (typeof EVENT_ENDS)[number];

export type EventStage =
  | { readonly kind: 'received' }
  | { readonly kind: 'needsApproval' }
  | { readonly kind: 'preparing'; readonly trust: RefTrust }
  | { readonly kind: 'started'; readonly pipeline: GroupId }
  | { readonly kind: 'ignored'; readonly reason: string }
  | { readonly kind: EventEnd; readonly reason: string };

const UNTESTED: readonly EventStage['kind'][] = ['received', 'needsApproval', 'preparing', 'failed', 'superseded'];

/** Returns whether the event stands for a change at the forge. Only such events move heads and have statuses. */
export function isOfForge({ cause }: Pick<RepositoryEvent, 'cause'>): boolean {
  return cause === 'delivery' || cause === 'poll';
}

/**
 * Returns whether the event delivers the push that has moved its ref, and nobody has restarted it. A test of the webhook
 * or the replay of an old delivery does not begin where the cluster knew the branch. A deletion names no commit.
 */
export function isDeliveredPush(
  { cause, ref, commit, pushedFrom, restartedBy }: EventWithRef,
  head: Pick<RepositoryHead, 'commit' | 'isDoubted' | 'movedFrom'> | undefined,
): boolean {
  if (cause !== 'delivery' || restartedBy !== undefined) return false;
  // The delivery of a tag names no commits, so it may be any replay.
  if (parseRef(ref).kind === 'tag') return head?.isDoubted !== true;
  if (commit === null || pushedFrom === commit) return false;
  // The event of the push that has created the branch may have been superseded by this one.
  if (head === undefined) return true;
  return pushedFrom === (head.commit === commit ? (head.movedFrom ?? '0'.repeat(commit.length)) : head.commit);
}

/** Returns whether the event counts for the statuses of its commit. */
export function hasStatus(event: Pick<RepositoryEvent, 'cause' | 'commit' | 'stage' | 'restartedBy'>): boolean {
  const { commit, stage, restartedBy } = event;
  if (!isOfForge(event) || commit === null || stage.kind === 'ignored') return false;
  return stage.kind !== 'received' || restartedBy !== undefined;
}

/** Returns whether the event has ended without a pipeline. */
export function isPast({ stage }: Pick<RepositoryEvent, 'stage'>): boolean {
  return 'reason' in stage;
}

/** Returns whether there is an event, and its pipeline has not started yet or could not be started. */
export function isUntested(event: Pick<RepositoryEvent, 'stage'> | undefined): boolean {
  return event !== undefined && UNTESTED.includes(event.stage.kind);
}

/** Returns whether the event may move its branch by more than one push, because the cluster has not accepted each. */
export function mayIncludeUnseenPush(
  { ref, commit, pushedFrom }: Pick<EventWithRef, 'ref' | 'pushedFrom'> & { readonly commit: string },
  head: Pick<RepositoryHead, 'commit'> | undefined,
): boolean {
  if (parseRef(ref).kind !== 'branch' || head?.commit === commit) return false;
  return pushedFrom !== (head?.commit ?? '0'.repeat(commit.length));
}

/**
 * Returns the commit from which a push counts as having moved its ref, if one is known. A push includes the changes of
 * an earlier one whose pipeline has not started yet, or could not be started, also across a push that starts no job.
 * @param previous the event of the ref's head
 */
export function baseOfPush(
  event: Pick<RepositoryEvent, 'before'>,
  head: Pick<RepositoryHead, 'commit' | 'untestedSince'> | undefined,
  previous: RepositoryEvent | undefined,
  { commit }: RefPosition,
): string | undefined {
  const tested = head?.untestedSince === undefined ? head?.commit : (head.untestedSince ?? undefined);
  const base = event.before ?? (isUntested(previous) ? previous?.before : tested);
  return base === commit ? undefined : base;
}

export function commitKey({ repository, commit }: Pick<RepositoryEvent, 'repository' | 'commit'>): string {
  return `${repository} ${commit}`;
}

/** Returns the page of the console that shows an event, without `/ui/`. */
export function pageOfEvent({ id, repository }: RepositoryEvent): string {
  return `repositories/${repository}?event=${id}`;
}
