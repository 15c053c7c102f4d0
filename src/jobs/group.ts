import type { Rights } from '../access/grants.ts';
import type { Timestamp, Moment } from '../base/time.ts';
import type { GroupId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import { type Refusal, refuse } from '../base/refusal.ts';
import { formatDuration } from '../base/units.ts';
import { type Job, JOB_STATES, type JobState } from './job.ts';
import type { isolationOf } from './isolation.ts';
import type { RefTrust } from './ref-trust.ts';
import type { JobSpec } from './spec.ts';

/** The isolation, network and secrets of a job, which bound what its children may ask for. */
export interface Enclosure extends Pick<JobSpec, 'network' | 'secrets'>, Pick<Job, 'inCi'> {
  readonly isolation: ReturnType<typeof isolationOf>;
}

/** The rights with which the jobs of a group were written. */
export interface Author extends Rights {
  /** The job that wrote the group's jobs. Absent unless the author is a job with access to its project. */
  readonly job?: Enclosure & {
    readonly depth: number;
    readonly ofProtectedRef?: true;
    readonly belowProtectedRef?: true;
    readonly hasLocalChanges?: true;
    /** The environment of the deployment that the job is, or is a part of. */
    readonly deployment?: string;
  };
}

/** The number of jobs of a group in each state. */
export type GroupCounts = Readonly<Record<JobState, number>>;

export interface GroupSpec {
  readonly name: string | null;
  readonly project: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The maximum number of its jobs that are queued or running at the same time; null: no limit. */
  readonly maxRunning: number | null;
  /** `cancel`: when a job fails, times out, is lost or expires, the other jobs are cancelled. */
  readonly onFailure: 'continue' | 'cancel';
}

export interface GroupCancellation {
  readonly at: Timestamp;
  readonly by: string;
  /** The highest job sequence that is cancelled. A job that a client retries later gets a higher sequence, and runs. */
  readonly through?: number;
}

const RENEWALS_PER_LEASE = 4;

/** What cancels a group whose lease has expired. Clients recognise it in the `reason` of a job, so it must not change. */
export const LEASE_EXPIRY = "the expiry of the group's lease";

/**
 * The lease that a group's owner must renew. The time of the last renewal is not in the state: only the leader knows
 * it.
 */
export interface GroupLease {
  readonly durationMs: number;
  /** `released`: the group finished or was cancelled in time. Jobs that are retried after that need no owner. */
  readonly state: 'held' | 'released' | 'expired';
}

interface GroupBase extends GroupSpec {
  readonly id: GroupId;
  readonly createdBy: string;
  /** The rights of the group's creator, if they limit its jobs. Absent below level 3. */
  readonly rights?: Author;
  /** Set if the group belongs to the pipeline with the same id, and is kept as long as that pipeline. */
  readonly pipeline?: true;
  /** The trust of its jobs. If this is set, only the cluster and these jobs may add to the group. */
  readonly trust?: RefTrust;
  readonly createdAt: Timestamp;
  readonly counts: GroupCounts;
  /** The request that cancelled all its jobs; null: there was none. */
  readonly cancelled: GroupCancellation | null;
  /** Absent if the group's jobs run without an owner. */
  readonly lease?: GroupLease;
  /** The log index of the entry that last changed it. */
  readonly index: number;
}

/** A set of jobs that accepts more until it is closed. It is finished once it is closed and all its jobs are final. */
export type Group =
  | (GroupBase & {
      readonly state: 'open';
      /**
       * The time since which all jobs are final. Absent if some are not, or if the cluster had level 1 at that time.
       */
      readonly idleSince?: Timestamp;
    })
  | (GroupBase & { readonly state: 'closed' })
  | (GroupBase & { readonly state: 'finished'; readonly finishedAt: Timestamp });

export function createGroup(id: GroupId, spec: GroupSpec, createdBy: string, now: Moment): Group {
  const counts = Object.fromEntries(JOB_STATES.map((state) => [state, 0])) as Record<JobState, number>;
  const { at: createdAt, index } = now;
  return { ...spec, id, createdBy, createdAt, counts, cancelled: null, index, state: 'open' };
}

/** Makes the group accept no more jobs. */
export function closeGroup(group: Group, now: Moment): Group {
  if (group.state !== 'open') return group;
  const { idleSince: _, ...rest } = group;
  return settle({ ...rest, state: 'closed', index: now.index }, now);
}

/** Makes the group accept jobs again, and ends its cancellation. */
export function reopenGroup(group: Group, now: Moment): Group {
  const reopened = { cancelled: null, index: now.index, state: 'open' } as const;
  if (group.state !== 'finished') return { ...group, ...reopened };
  const { finishedAt: _, ...rest } = group;
  return { ...rest, ...reopened };
}

/** Records since when an open group has had no unfinished jobs. A group that is idle for too long is removed. */
export function noteIdle(group: Group, now: Moment): Group {
  if (group.state !== 'open') return group;
  if (countUnfinishedJobs(group) === 0) return { ...group, idleSince: now.at };
  if (group.idleSince === undefined) return group;
  const { idleSince: _, ...busy } = group;
  return busy;
}

/** Returns the time at which the group is removed, or null if it does not expire in its current state. */
export function expiryOfGroup(group: Group): Timestamp | null {
  if (group.pipeline) return null;
  if (group.state === 'finished') return group.finishedAt + LIMITS.groupTtlMs;
  if (group.state === 'closed' || group.idleSince === undefined) return null;
  return group.idleSince + LIMITS.idleGroupTtlMs;
}

/**
 * Closes the group and marks its jobs for cancelling. A repeated call also covers jobs that were retried since the
 * previous call.
 */
export function cancelGroup(group: Group, by: string, through: number, now: Moment): Group {
  const { at, by: first } = group.cancelled ?? { at: now.at, by };
  return closeGroup({ ...endLease(group, 'released'), cancelled: { at, by: first, through }, index: now.index }, now);
}

/** Returns the pause between two renewals. If one hangs at a node, there is time for two more before the expiry. */
export function renewalIntervalMs({ durationMs }: GroupLease): number {
  return Math.ceil(durationMs / RENEWALS_PER_LEASE);
}

/** Returns the duration of the group's lease, or null unless the group has a lease that must be renewed. */
export function heldLeaseMs({ lease }: Group): number | null {
  return lease?.state === 'held' ? lease.durationMs : null;
}

/** Ends the group's lease if it is still held. A lease that has ended keeps its state. */
export function endLease(group: Group, state: 'released' | 'expired'): Group {
  return group.lease?.state === 'held' ? { ...group, lease: { ...group.lease, state } } : group;
}

/** Returns a refusal if the lease of the group has expired, and otherwise null. */
export function refuseIfExpired({ id, lease }: Group): Refusal | null {
  if (lease?.state !== 'expired') return null;
  const reason = `its lease was not renewed for ${formatDuration(lease.durationMs)}`;
  return refuse('leaseExpired', `the group ${id} was cancelled, because ${reason}`);
}

/** Returns the cancellation that keeps a job of the group from being queued, or null if the job may be queued. */
export function cancellationFor(
  group: Group | undefined,
  { sequence }: Pick<Job, 'sequence'>,
): GroupCancellation | null {
  const cancelled = group?.cancelled ?? null;
  return cancelled !== null && sequence <= (cancelled.through ?? 0) ? cancelled : null;
}

/**
 * Updates the counts of a group after one of its jobs has changed its state.
 * @param before null for a job that was just added to the group
 */
export function countJob(group: Group, before: Job['state'] | null, after: Job['state'], now: Moment): Group {
  const counts = { ...group.counts, [after]: group.counts[after] + 1 };
  if (before !== null) counts[before] -= 1;
  return settle({ ...group, counts, index: now.index }, now);
}

/** Returns the number of the group's jobs that are not final. */
export function countUnfinishedJobs({ counts }: Group): number {
  return counts.waiting + counts.queued + counts.assigned + counts.running;
}

/** Whether a job that ends with this outcome cancels the rest of the group. */
export function failsWith({ onFailure, cancelled }: Group, outcome: JobState): boolean {
  if (onFailure === 'continue' || cancelled !== null) return false;
  return outcome === 'failed' || outcome === 'timedOut' || outcome === 'lost' || outcome === 'expired';
}

/** Finishes a closed group whose jobs are all final, and reopens a finished one when one of its jobs is retried. */
function settle(group: Group, now: Moment): Group {
  const isFinished = group.state !== 'open' && countUnfinishedJobs(group) === 0;
  if (isFinished && group.state === 'finished') return group;
  if (isFinished) return { ...endLease(group, 'released'), state: 'finished', finishedAt: now.at };
  if (group.state !== 'finished') return group;
  const { finishedAt: _, ...rest } = group;
  return { ...rest, state: 'closed' };
}
