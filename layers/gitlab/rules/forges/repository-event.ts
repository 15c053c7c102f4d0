import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import type { RefTrust } from '../../../../src/jobs/ref-trust.ts';
import type { VariableValues } from '../job/variables.ts';

/**
 * An event is a reason to look at one ref of a connected repository. It passes through these stages:
 *
 *     received → (needsApproval → received) → preparing → started
 *
 * It can leave them as `ignored`, or as one of `EVENT_ENDS`. The leader takes each step, except that the preparing job creates the
 * pipeline, and a maintainer approves.
 *
 * - The leader asks the forge where the ref of a delivery is, and starts a pipeline only if that differs from the ref's
 *   `RepositoryHead`. So a repeated or late delivery starts nothing new.
 * - A protected ref that has appeared or lost commits without a delivery is doubted, until its delivery arrives or a
 *   maintainer approves it.
 * - The leader also compares all refs with their heads from time to time, and makes events of the differences. So a lost
 *   delivery only causes a delay.
 * - An event returns to `received` with `restartedBy` after an approval or a retry, if its preparation is outdated, or if
 *   the queue is full. Its commit is pending meanwhile.
 * - Each push to a branch gets its own pipeline (`branch-pushes.ts`). Otherwise, a newer event of a ref ends the one that
 *   waits for approval or is being prepared.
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
  /** The commit from which the delivery says that its ref was pushed. */
  readonly pushedFrom?: string;
  /**
   * The digest of the body of a push's or deletion's delivery. A repeated delivery has the same one, although Gitea gives
   * it a new id. Another push between the same commits has not, because the body has the time of the last change.
   */
  readonly digest?: string;
  /** Set if the delivery says that its branch or tag was deleted. */
  readonly isDeletion?: true;
  /** Set once the leader has inferred the push that leads to `pushedFrom`. */
  readonly hasInferred?: true;
  /** The result of `baseOfPush` when the event of a branch or tag was first accepted. */
  readonly before?: string;
  /** How far its ref was trusted when the event was last accepted for a pipeline. */
  readonly acceptedAs?: RefTrust;
  /** The log index at which the event was last accepted, or else received. It stays once its branch has gone on. */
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

/** Returns whether the event stands for a change at the forge. Only such events move heads and have statuses. */
export function isOfForge({ cause }: Pick<RepositoryEvent, 'cause'>): boolean {
  return cause === 'delivery' || cause === 'poll';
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

/** Returns whether the event of a branch or tag has been given its commit to run, whatever has become of that. */
export function wasAccepted({ before }: Pick<RepositoryEvent, 'before'>): boolean {
  return before !== undefined;
}

/** Returns whether the event is accepted or restarted, and has neither got its pipeline nor ended. */
export function awaitsPipeline(event: RepositoryEvent): boolean {
  return hasStatus(event) && !isPast(event) && event.stage.kind !== 'started';
}

export function commitKey({ repository, commit }: Pick<RepositoryEvent, 'repository' | 'commit'>): string {
  return `${repository} ${commit}`;
}

/** Returns the page of the console that shows an event, without `/ui/`. */
export function pageOfEvent({ id, repository }: RepositoryEvent): string {
  return `repositories/${repository}?event=${id}`;
}
