import type { Principal } from '../../../../src/access/auth.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import type { PipelineJobStatus, PipelineStatus } from './statuses.ts';

// This module defines what the replicated state has of a pipeline besides its group and its jobs.

/** The number of jobs with each status, those of child pipelines included. A status without jobs may be absent. */
export type PipelineCounts = Readonly<Partial<Record<PipelineJobStatus, number>>>;

/** The labels of the group of a pipeline. */
export const GROUP_LABELS = { record: 'pipeline', origin: 'pipeline.origin', decisions: 'pipeline.decisions' } as const;

/** The label of a trigger job with the digest of its child's record. */
export const CHILD_LABEL = 'pipeline.child';

/** Matches the name of a secret with private variables of one pipeline. */
export const OWN_SECRET = /^PIPELINE_[0-9a-f]{16}$/;

/** What the controller has computed from the plan and the jobs. */
export interface PipelineSummary {
  readonly status: PipelineStatus;
  readonly counts: PipelineCounts;
  /** How many of the failed jobs were allowed to fail. It is absent if there are none, and below level 6. */
  readonly allowedFailures?: number;
  /** The reason why the pipeline cannot advance, or null if it can. */
  readonly problem: string | null;
}

/** What a pipeline runs for. A field is null if it is not known. */
export interface PipelineSubject {
  readonly commit: string | null;
  readonly ref: string | null;
  /** The kind of event, as in `CI_PIPELINE_SOURCE`. */
  readonly source: string | null;
}

export interface Pipeline extends PipelineSummary, PipelineSubject {
  /** The id of the pipeline, which is also that of its group. */
  readonly id: GroupId;
  readonly project: string;
  readonly name: string | null;
  /**
   * A number that is unique in the project. It is absent if the pipeline was started below level 4, or the limit
   * `pipelineCounters` was reached.
   */
  readonly number?: number;
  readonly title?: string;
  /** The path of its repository, as in `CI_PROJECT_PATH`. It is absent if a client before version 0.6 has started it. */
  readonly repository?: string;
  /** Set if it runs on files or commits that have not been pushed. */
  readonly localChanges?: true;
  /** Set for the pull request of a fork, whose `ref` is no branch of the repository. */
  readonly fromFork?: true;
  /** The id of the event of a connected repository that has started it. */
  readonly event?: string;
  /** The `sequence` of that event. */
  readonly sequence?: number;
  /** The digest of the blob with its plan. */
  readonly record: string;
  /** The root digests of the trees that the jobs get, if the client has named them. */
  readonly sources?: readonly string[];
  /** A text that is equal for the pipelines of one ref from one working copy. */
  readonly origin: string | null;
  /** The job that started it. */
  readonly job: JobId | null;
  /** The lineage of a pipeline that a job has started. Other pipelines have none. */
  readonly lineage?: Lineage;
  /** The names of the secrets that are removed with it. */
  readonly secrets: readonly string[];
  readonly createdBy: string;
  /** The principal with whose rights its jobs are submitted. */
  readonly owner: Principal;
  readonly createdAt: Timestamp;
  /** The time at which the pipeline ended, or null unless its status is final. */
  readonly finishedAt: Timestamp | null;
  /**
   * A counter that grows whenever a client cancels, resumes or retries the pipeline, or adds a job while it does not
   * run. The controller must then read the group and jobs again, because summaries of an earlier epoch are refused.
   */
  readonly epoch: number;
  /** The log index at which a client has last begun an epoch. Only the pipelines of events have it. */
  readonly epochIndex?: number;
  /** Set from level 6 once a user has played or retried one of its jobs. */
  readonly wasPlayed?: true;
  /** Whether the pipeline was cancelled, and the controller has not counted its jobs since. */
  readonly isEstimate?: true;
  /** The log index up to which the summary reflects its jobs. */
  readonly asOf: number;
  /** The log index of the entry that last changed it. */
  readonly index: number;
}

/**
 * The last pipeline number of a project. It outlives the project's pipelines and settings, so that no number is used
 * twice.
 */
export interface PipelineCounter {
  readonly project: string;
  readonly last: number;
}

/** The place of a pipeline among those that one job has started, directly or through other pipelines. */
export interface Lineage {
  /** The job or pipeline that a user or a schedule started. */
  readonly root: string;
  /** The level of nesting below the root, counted from 1. */
  readonly depth: number;
}

/** The leader writes the message of a `problem`, and its readers recognise this kind by these words. */
const NO_ROOM = 'it waits until its project has room: ';

/** Returns the problem of a pipeline that waits until its project has room. The leader keeps trying meanwhile. */
export function noRoomProblem(reason: string): string {
  return NO_ROOM + reason;
}

export function waitsForRoom(problem: string): boolean {
  return problem.startsWith(NO_ROOM);
}

/** Whether a pipeline has a problem other than a lack of room. The controller may still overcome it. */
export function isStuck({ problem }: Pick<PipelineSummary, 'problem'>): boolean {
  return problem !== null && !waitsForRoom(problem);
}

export function isUnderWay(summary: Pick<PipelineSummary, 'status' | 'problem'>): boolean {
  return summary.status === 'running' && !isStuck(summary);
}

export function isFinished({ status }: Pick<PipelineSummary, 'status'>): boolean {
  return status !== 'running' && status !== 'manual';
}

/** Whether a job has failed that was not allowed to. A pipeline that waits for a manual job has no other sign of that. */
export function hasFailedJob({
  counts,
  allowedFailures = 0,
}: Pick<PipelineSummary, 'counts'> & { readonly allowedFailures?: number | undefined }): boolean {
  return (counts.failed ?? 0) > allowedFailures;
}

/**
 * Returns the time at which a pipeline is removed. Its plan and its sources are kept for the same time, unless they
 * have to give way.
 */
export function expiryOfPipeline({ createdAt }: Pick<Pipeline, 'createdAt'>): Timestamp {
  return createdAt + LIMITS.pipelineTtlMs;
}

/**
 * Returns the pipeline as it is after a cancellation. Jobs that have not ended count as cancelled at once, although
 * they may take their grace period to stop. A pipeline that has ended keeps its status, and only its optional manual
 * jobs are cancelled.
 *
 * The counts are an estimate, because only the plan says which jobs are skipped instead of cancelled. The controller
 * corrects them when all jobs have ended.
 */
export function cancelledPipeline(pipeline: Pipeline, at: Timestamp): Pipeline {
  const { blocked = 0, ready = 0, running = 0, manual = 0, canceled = 0, ...ended } = pipeline.counts;
  const stopped = blocked + ready + running + manual + canceled;
  const counts = stopped === 0 ? ended : { ...ended, canceled: stopped };
  const end = isFinished(pipeline) ? {} : ({ status: 'canceled', finishedAt: at } as const);
  return { ...pipeline, ...end, counts, isEstimate: true, problem: null, epoch: pipeline.epoch + 1 };
}

/**
 * Returns the pipeline as running in a new epoch, so that the controller examines it again and writes its real status.
 */
export function wokenPipeline({ isEstimate: _, ...pipeline }: Pipeline): Pipeline {
  return { ...pipeline, status: 'running', problem: null, finishedAt: null, epoch: pipeline.epoch + 1 };
}
