import type { JobId } from '../../base/ids.ts';
import type { Job } from '../../jobs/job.ts';
import { storedBy, type StoredBytes } from '../../projects/stored-bytes.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type ChecksOf, isCount, isName, isNewJobId, listOf, optional, shape } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader: removes final jobs that were kept long enough, or of which there are too many. */
export interface PurgeCommand {
  readonly kind: 'purge';
  /** Final jobs are not in memory: `index` is that of the record that the leader read, which made the job final. */
  readonly jobs: readonly PurgedJob[];
  /** All jobs were read when at least this entry was applied. Needed if any of them has `stored`. */
  readonly readAt?: number;
}

export interface PurgedJob {
  readonly job: JobId;
  readonly index: number;
  /** Absent: it is not known, as at level 1. */
  readonly project?: string;
  /** Absent: nothing that the cluster counted. */
  readonly stored?: StoredBytes;
}

/** Jobs that one entry purges, so that none takes long. */
export const JOBS_PER_PURGE = 1000;

/** @param record null: it is gone */
export function purgedJob({ id, index }: Pick<Job, 'id' | 'index'>, record: Job | null): PurgedJob {
  const { files, logs } = storedBy(record?.past ?? []);
  if (record === null) return { job: id, index };
  return { job: id, index, project: record.plan.project, ...(files + logs > 0 && { stored: { files, logs } }) };
}

export const isPurgedJob = shape({
  job: isNewJobId,
  index: isCount,
  project: optional(isName),
  stored: optional(shape({ files: isCount, logs: isCount } satisfies ChecksOf<StoredBytes>)),
} satisfies ChecksOf<PurgedJob>);

export const purge: CommandDefinition<PurgeCommand> = {
  kind: 'purge',
  featuresOfFields: ({ readAt }) => [readAt !== undefined && 'storedBytes'],
  isValid: fieldsOf<PurgeCommand>({ jobs: listOf(JOBS_PER_PURGE, isPurgedJob), readAt: optional(isCount) }),
  scope: null,
  system: 'may',
  /** A job that was revived since its record was read stays, also when it is final again. */
  apply(changes, { jobs, readAt = 0 }) {
    const { jobs: live, revived, cluster } = changes.state;
    const counted = jobs.some(({ stored }) => stored !== undefined);
    // Another leader may have purged some of them already, and what they had stored would be subtracted twice.
    const outdated = counted ? refuseIfPurgedSince(changes.state, readAt) : null;
    if (outdated !== null) return outdated;
    // Replicas of level 1 report a job as often as it is named.
    const purged = counted ? new Map(jobs.map((one) => [one.job, one])).values() : jobs;
    for (const { job, index, project, stored } of purged) {
      if (live.has(job) || (revived.get(job)?.index ?? 0) > index) continue;
      changes.purgeJob(job, project);
      if (stored !== undefined && project !== undefined) changes.freeStorage(project, stored);
    }
    if (counted && cluster !== null) changes.state.cluster = { ...cluster, purgedAt: changes.now.index };
    return DONE;
  },
};

/** Refuses a command with a final job that was read at this index, if that job may have been purged since. */
export function refuseIfPurgedSince({ cluster }: ClusterState, readAt: number): Refusal | null {
  return (cluster?.purgedAt ?? 0) > readAt ? refuse('conflict', 'other jobs were purged meanwhile') : null;
}
