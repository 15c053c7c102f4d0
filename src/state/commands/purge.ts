import {
  type Checked,
  type ChecksOf,
  isCount,
  isName,
  isNewJobId,
  listOf,
  optional,
  shape,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Job } from '../../jobs/job.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { storedBy, type ProjectStoredBytes } from '../../projects/stored-bytes.ts';
import { bucketOf } from '../cluster/bucket.ts';
import { DONE } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';
import { defineLogCommand } from './definition.ts';

/** The number of jobs that one entry purges, so that no entry takes long. */
export const JOBS_PER_PURGE = 1000;

/** The deletion of a job frees the outputs of at most this many of its last attempts early. */
export const DELETED_TREES_MAX = 16;

/**
 * Describes a final job for the command `purge`.
 * @param record the job's record, or null if it is gone
 */
export function purgedJob({ id, index }: Pick<Job, 'id' | 'index'>, record: Job | null): PurgedJob {
  const { files, logs } = storedBy(record?.past ?? []);
  if (record === null) return { job: id, index };
  return { job: id, index, project: record.plan.project, ...(files + logs > 0 && { stored: { files, logs } }) };
}

const isPurgedJob = shape({
  job: isNewJobId,
  index: isCount,
  /** The job's project. It is absent if it is not known, as at level 1. */
  project: optional(isName),
  /** The bytes that the job has stored. They are absent if the cluster counted none. */
  stored: optional(shape({ files: isCount, logs: isCount } satisfies ChecksOf<ProjectStoredBytes>)),
});
export type PurgedJob = Checked<typeof isPurgedJob>;

/** Removes final jobs that were kept long enough, or of which there are too many. The leader proposes this. */
export const purge = defineLogCommand({
  kind: 'purge',
  fields: {
    /** Final jobs are not in memory: `index` is that of the record that the leader read, which made the job final. */
    jobs: listOf(JOBS_PER_PURGE, isPurgedJob),
    /**
     * The log index that had at least been applied when the jobs were read. It is needed if any of them has `stored`.
     */
    readAt: optional(isCount),
  },
  featuresOfFields: ({ readAt }) => [readAt !== undefined && 'storedBytes'],
  scope: null,
  system: 'may',
  /** Purges the jobs, except those that were revived since their records were read, even if they are final again. */
  apply(changes, { jobs, readAt = 0 }) {
    const { jobs: live, revived, cluster } = changes.state;
    const counted = jobs.some(({ stored }) => stored !== undefined);
    // Another leader may have purged some of the jobs already, and their stored bytes would be subtracted twice.
    const outdated = counted ? refuseIfPurgedSince(changes.state, readAt) : null;
    if (outdated !== null) return outdated;
    // Duplicates are removed only if bytes are subtracted, because replicas of level 1 report a job as often as it is
    // named.
    const purged = counted ? new Map(jobs.map((entry) => [entry.job, entry])).values() : jobs;
    for (const { job, index, project, stored } of purged) {
      if (live.has(job) || (revived.get(job)?.index ?? 0) > index) continue;
      changes.purgeJob(job, project);
      if (stored !== undefined && project !== undefined) changes.freeStorage(project, stored);
    }
    if (counted && cluster !== null) changes.state.cluster = { ...cluster, purgedAt: changes.now.index };
    return DONE;
  },
});

/**
 * Refuses a command that carries a final job which was read at the index `readAt`, if jobs with stored bytes have been
 * purged since.
 */
export function refuseIfPurgedSince({ cluster }: ClusterState, readAt: number): Refusal | null {
  return (cluster?.purgedAt ?? 0) > readAt ? refuse('conflict', 'other jobs were purged meanwhile') : null;
}

/** Purges a final job before its retention ends, so that its outputs and logs no longer count for its project. */
export const deleteJob = defineLogCommand({
  kind: 'deleteJob',
  fields: {
    purged: isPurgedJob,
    /** The log index that had at least been applied when the job was read. */
    readAt: isCount,
    /** The roots of the job's outputs, so that the bucket can free them. */
    outputs: optional(listOf(DELETED_TREES_MAX, isName)),
  },
  feature: 'jobDeletion',
  featuresOfFields: ({ outputs }) => [outputs !== undefined && 'bucketReleases'],
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { purged }) => [purged.project ?? DEFAULT_NAME],
  audit: ({ purged }) => ({ action: 'deleteJob', kind: 'job', objects: [purged.job] }),
  apply(changes, { purged, readAt, outputs }, caller) {
    const { jobs, revived, deletedOutputs } = changes.state;
    if (jobs.has(purged.job) || (revived.get(purged.job)?.index ?? 0) > purged.index) {
      return refuse('wrongState', 'the job has been retried since it was read');
    }
    const result = purge.apply(changes, { kind: 'purge', jobs: [purged], readAt }, caller);
    const hasRoom = bucketOf(changes.state) !== null && deletedOutputs.size < LIMITS.bucketReleases;
    if (result.ok && outputs !== undefined && hasRoom)
      changes.put(deletedOutputs, purged.job, { job: purged.job, trees: outputs, deletedAt: changes.now.at });
    return result;
  },
});
