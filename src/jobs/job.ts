import type { JobLimits } from '../access/grants.ts';
import type { Incarnation, JobId, NodeId, TokenId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';
import type { AssignedDevice } from '../resources/devices.ts';
import type { JobPlan, Precaution } from './plan.ts';
import type { JobReuse } from './reuse.ts';
import type { RefTrust } from './ref-trust.ts';
import type { JobSpec } from './spec.ts';

/** The firing of a schedule that submitted a job. */
export interface ScheduleOrigin {
  readonly name: string;
  /** The time for which the firing was scheduled, or null if it was triggered manually. */
  readonly due: Timestamp | null;
}

export type Outcome = 'succeeded' | 'failed' | 'timedOut' | 'cancelled' | 'lost';
export type FinalState = Outcome | 'expired';
export type JobState = 'waiting' | 'queued' | 'assigned' | 'running' | FinalState;

/** `preempted`: the attempt was stopped to make room for a job of higher priority, and its job is queued again. */
export type AttemptOutcome = Outcome | 'preempted';

export const FINAL_STATES: readonly FinalState[] = ['succeeded', 'failed', 'timedOut', 'cancelled', 'lost', 'expired'];
export const JOB_STATES: readonly JobState[] = ['waiting', 'queued', 'assigned', 'running', ...FINAL_STATES];

/**
 * The resources that one attempt used, as reported by the operating system when it ended. The optional fields are known
 * only where its processes have a control group.
 */
export interface Usage {
  readonly cpuUserMs: number;
  readonly cpuSystemMs: number;
  /**
   * The peak resident memory. It is null if it stayed below that of the runner process itself, because Linux counts the
   * memory of a child from before its exec.
   */
  readonly maxRssBytes: number | null;
  /** The most memory that all processes had together, with the files that the system has cached for them. */
  readonly memoryPeakBytes?: number;
  /** The bytes that were read from disks and written to them. */
  readonly readBytes?: number;
  readonly writtenBytes?: number;
}

/** Where an attempt runs: on a runner, during one incarnation of its process. */
export interface Placement {
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
}

/**
 * The names that a runner had when it got an attempt, which outlast the runner's record. A field is absent if the
 * runner has no such name, or if the level was below 5.
 */
export interface RunnerNames {
  readonly runnerName?: string;
  readonly pool?: string;
  /** What `systemAt` returned for the runner. Only the attempts of a job that asks for reuse have this. */
  readonly system?: string;
}

interface AttemptBase extends RunnerNames {
  /** The number of the attempt within its job, counted from 1. */
  readonly attempt: number;
  readonly runner: NodeId;
  /** The member that has the log of an attempt at a hosted runner. */
  readonly via?: NodeId;
  readonly incarnation: Incarnation;
  readonly assignedAt: Timestamp;
  /** The devices assigned to the attempt. Absent if it has none, or if its runner chose them. */
  readonly devices?: readonly AssignedDevice[];
}

/**
 * The attempt that a successor waits for on the same runner. The successor has no resources until the predecessor ends,
 * and then takes over the predecessor's resources.
 */
export interface Predecessor {
  readonly job: JobId;
  /** When the successor's job was queued. That job keeps its place in the queue if the runner hands it back. */
  readonly queuedAt: Timestamp;
}

type LiveBase = AttemptBase & {
  /** The attempt's predecessor. Absent if the attempt has resources of its own. */
  readonly takesOverFrom?: Predecessor;
  /** The attempt borrows resources from waiting jobs whose nesting `depth` is less than this. Absent: no loan. */
  readonly borrowsAt?: number;
  /** The outputs that a hosted runner has stored before the end of the attempt, if any. */
  readonly outputs?: AttemptOutputTree;
};

export type LiveAttempt =
  | (LiveBase & { readonly state: 'assigned' })
  | (LiveBase & { readonly state: 'running'; readonly startedAt: Timestamp });

/** How an attempt ended, as reported by its runner. */
export interface AttemptEnd {
  readonly outcome: Outcome;
  /** The exit code, or null if a signal ended the attempt or it never started. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** An explanation for users where the outcome alone is not enough, for example "command not found". */
  readonly reason: string | null;
  readonly usage: Usage | null;
  /** The outputs that were kept; absent: none. */
  readonly outputs?: AttemptOutputTree;
  /** The attempt wrote no output, so it has no log. Absent: it wrote some, or this is unknown. */
  readonly silent?: true;
  /**
   * The size of the log. Absent if the attempt has neither a log nor outputs, or ended before the cluster counted them.
   */
  readonly logBytes?: number;
  /** Streams that were truncated at the log limit. Absent: none. */
  readonly cut?: readonly ('stdout' | 'stderr')[];
  /**
   * The cause of the end, if it is known to be one of these:
   * - `machine`: the machine could not start the attempt or store its files, for a reason that concerns all jobs.
   * - `preparation`: something that not all jobs need, such as an image, could not be prepared, so the attempt was not
   *   started.
   * - `stoppedRunner`: the runner was stopped as planned.
   */
  readonly causedBy?: 'machine' | 'preparation' | 'stoppedRunner';
}

/** The words in the reason of an attempt that has run without some of its limits. */
export const UNENFORCED_LIMITS = 'its machine could not enforce its limits';
/** The words in the reason of an attempt whose log lacks some of its output. */
export const INCOMPLETE_OUTPUT = 'is incomplete, because this machine could not store it';
/** The words in the reason of an attempt that has run without one of its services, if that matters for reuse. */
export const MISSING_SERVICE = 'one of its services failed or was not ready';
/** The words in the reason of an attempt that has left `IGNORED_FAILURE_FILE`, if that matters for reuse. */
export const IGNORED_FAILURE = 'its script has ignored a failure';

/** The tree of the files that an attempt produced. */
export interface AttemptOutputTree {
  /** The digest of its root, for example `sha256:…`. */
  readonly rootDigest: string;
  /** The number of files, folders and symbolic links. */
  readonly entries: number;
  /** The total size of its files. */
  readonly bytes: number;
}

export type EndedAttempt = AttemptBase &
  Omit<AttemptEnd, 'outcome'> & {
    readonly state: 'ended';
    readonly outcome: AttemptOutcome;
    readonly startedAt: Timestamp | null;
    readonly endedAt: Timestamp;
    /**
     * The attempt was lost together with its runner. The job itself may have caused the loss, unless the runner was
     * removed from the cluster, or left it as planned (`leavingRunner`).
     */
    readonly lostWith?: 'runner' | 'removedRunner' | 'leavingRunner';
    /** The memory of the later attempts. Set if this one has run out of memory, and the job is retried with more. */
    readonly nextMemoryBytes?: number;
    /** A restored backup lacked some or all of its `outputs`, so they no longer count against its project. */
    readonly outputsLost?: true;
    /** A restored backup lacked its log. */
    readonly logLost?: true;
  };

/** The past attempts of a job that has none. */
export const NO_PAST: readonly EndedAttempt[] = [];

export type CancelRequest = { readonly at: Timestamp; readonly by: string };

/** A request to stop an attempt so that a job of higher priority can run. */
export interface PreemptRequest {
  readonly at: Timestamp;
  readonly by: JobId;
  readonly priority: number;
}

/**
 * Resources of a runner that are reserved for a queued job while attempts are preempted for it. Jobs that come later in
 * the queue cannot use them.
 */
export interface PreemptionClaim {
  readonly at: Timestamp;
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
  /** When to check whether the claim is still needed. The default is `CLAIM_MS` after `at`. */
  readonly reviewAt?: Timestamp;
}

/** A job that several submissions share: submitting with the same key returns this job until it is final. */
export interface Shared {
  readonly key: string;
  /** The number of submissions that wait for it, at least 1. */
  readonly holders: number;
}

export interface JobBase {
  readonly id: JobId;
  readonly spec: JobSpec;
  readonly plan: JobPlan;
  /** The id of the principal that submitted it. */
  readonly submittedBy: string;
  readonly submittedAt: Timestamp;
  /**
   * The order among jobs of the same priority, from a counter of all submissions and retries by clients in the cluster.
   */
  readonly sequence: number;
  readonly past: readonly EndedAttempt[];
  /**
   * The length of the longest chain of ancestors, by `parent` and `awaitedBy`. It is 0 for a job that is not nested.
   */
  readonly depth?: number;
  /** How often a client retried it after it was final. */
  readonly revivals?: number;
  /** The firing that submitted the job. Absent if no schedule submitted it. */
  readonly schedule?: ScheduleOrigin;
  /** Absent if the job belongs to a single submission. */
  readonly shared?: Shared;
  /**
   * Set if the job or one of its ancestors was submitted by a job of another project. Its children then get no caches.
   */
  readonly fromOtherProject?: true;
  /**
   * The limits of the submitter's token, if that is limited to projects. The job's children then belong to the same
   * project and have the same limits.
   */
  readonly limits?: JobLimits;
  /**
   * The token whose rights a job with access to its project uses. This is the id that the token had before any
   * rotation.
   */
  readonly submitterToken?: TokenId | 'local';
  /**
   * Set on a job with access to its project that is a job of a pipeline or of a GitLab server, or descends from one.
   * Such a job passes on only the stored private variables that it has itself.
   */
  readonly inCi?: true;
  /**
   * Set if the job has the default priority against other projects, instead of the higher one of its spec. If absent,
   * the priority of the spec counts everywhere.
   */
  readonly priorityScope?: 'project';
  /** The tracing span of the submission, in the format of W3C Trace Context. Absent: none, or traces were off. */
  readonly traceparent?: string;
  /** The job's precaution, if it has one. The scheduler reads the copy in the plan, but plans are not stored. */
  readonly precaution?: Precaution;
  /** The outcome of the look-up of a job that asks for reuse. Absent before the look-up, and after a retry by a client. */
  readonly reuse?: JobReuse;
  /** Set if the job asks for reuse, and may use and leave the results that protected refs trust. */
  readonly hasProtectedResults?: true;
  /** Set if the job that submitted it asked for reuse, or has this field itself. */
  readonly belowReusableJob?: true;
  /** Set from level 6 if a job of a protected ref has started it or waits for it, also through other jobs or pipelines. */
  readonly belowProtectedRef?: true;
  /** The environment of the deployment that the job's parent, its `awaitedBy` or its group's creator is a part of. */
  readonly deploymentAbove?: string;
  /** Set from level 6 if the job has a resource group and the label of `kept-resource-group.ts`. */
  readonly keepsResourceGroup?: true;
  /** Set if the job belongs to the pipeline of a connected repository, or descends from a job that does. */
  readonly trust?: RefTrust;
  /** The log index of the entry that last changed it. */
  readonly index: number;
}

/** What a job waits for before it is queued, in the order of the checks. */
export type Wait =
  /** The jobs that have to be final first and are not yet. */
  | { readonly why: 'dependencies'; readonly missing: readonly JobId[] }
  | { readonly why: 'notBefore' | 'backoff'; readonly until: Timestamp }
  /** The leader has to look for an earlier result, once the job `equal` has ended if there is one. */
  | { readonly why: 'reuse'; readonly equal?: JobId }
  /** Another job of its resource group is queued or running, or its group has reached `maxRunning`. */
  | { readonly why: 'resourceGroup' | 'group' };

/**
 * A job in one of its states. A field exists only in the states where it is valid. Jobs are immutable values: `apply`
 * replaces them.
 */
export type Job =
  | (JobBase & { readonly state: 'waiting' } & Wait)
  | (JobBase & { readonly state: 'queued'; readonly queuedAt: Timestamp; readonly claim?: PreemptionClaim })
  | (JobBase & {
      readonly state: 'assigned' | 'running';
      readonly current: LiveAttempt;
      readonly cancel: CancelRequest | null;
      readonly preempt?: PreemptRequest;
    })
  | (JobBase & { readonly state: FinalState; readonly finalAt: Timestamp; readonly reason: string | null });

export type WaitingJob = Extract<Job, { state: 'waiting' }>;
/** A job that waits for others to become final. */
export type UnmetJob = Extract<WaitingJob, { why: 'dependencies' }>;
/** A job that waits for the look-up of its result. */
export type LookUpJob = Extract<WaitingJob, { why: 'reuse' }>;
export type QueuedJob = Extract<Job, { state: 'queued' }>;
export type LiveJob = Extract<Job, { state: 'assigned' | 'running' }>;
export type FinalJob = Extract<Job, { state: FinalState }>;
export type UnfinishedJob = Exclude<Job, FinalJob>;

const FINAL: ReadonlySet<JobState> = new Set(FINAL_STATES);

/**
 * How long a claim lasts. After this time it is dropped, unless attempts that were preempted for it are still stopping.
 */
export const CLAIM_MS = 60_000;

export function isFinalState(state: JobState): state is FinalState {
  return FINAL.has(state);
}

export function isFinal(job: Job): job is FinalJob {
  return 'finalAt' in job;
}

export function waitsForDependencies(job: Job): job is UnmetJob {
  return job.state === 'waiting' && job.why === 'dependencies';
}

export function waitsForLookUp(job: Job): job is LookUpJob {
  return job.state === 'waiting' && job.why === 'reuse';
}

/** Returns the time at which to check whether the claim is still needed. */
export function claimReviewAt({ at, reviewAt = at + CLAIM_MS }: PreemptionClaim): Timestamp {
  return reviewAt;
}

/** Returns the time at which the retention of a final job ends. From then on the job may be purged. */
export function keptUntil({ finalAt, plan }: FinalJob): Timestamp {
  return finalAt + plan.retentionMs;
}
