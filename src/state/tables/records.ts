import type { AuditEnds } from '../../access/audit/entry.ts';
import type { Grant, Scope } from '../../access/grants.ts';
import { unreachable } from '../../base/errors.ts';
import type { GroupId, Incarnation, JobId, NodeId, TokenId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';
import type { FinalState } from '../../jobs/job.ts';
import type { QueueSettings } from '../../jobs/queue-settings.ts';
import type { HostedRunner, RunnerTerms } from '../../matching/hosted-runner.ts';
import type { WorkerRunner, WorkerTerms } from '../../matching/worker.ts';
import type { DriverKind } from '../../pools/pool.ts';
import type { ProjectSettings } from '../../projects/project-settings.ts';
import type { OfferedDevice } from '../../resources/devices.ts';
import type { Resources } from '../../resources/resources.ts';
import type { JobTotals } from './tallies.ts';

/** Records of the replicated state that no other part defines. `tables.ts` lists the tables of all records. */

export interface RunnerRecord {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly total: Resources;
  readonly labels: Readonly<Record<string, string>>;
  readonly state: 'ready' | 'draining' | 'lost';
  readonly registeredAt: Timestamp;
  /** The incarnations that were declared lost and came back, the newest last. It is absent if there are none. */
  readonly returned?: readonly Incarnation[];
  /**
   * The jobs whose attempts ended at an earlier incarnation, and whose end is not reported yet. It is absent if there
   * are none.
   */
  readonly ended?: readonly JobId[];
  /**
   * Present if the runner's machine could not start an attempt. The runner gets no jobs until its node has found that
   * it can start them, and registers it again.
   */
  readonly paused?: { readonly since: Timestamp; readonly reason: string };
  /**
   * Present if the runner process ends or has ended as planned. The runner gets no jobs until it is registered again.
   */
  readonly stopped?: { readonly since: Timestamp };
  /**
   * The time without contact after which the runner has stopped its jobs, as its node or worker is configured. It is
   * absent for hosted runners, and below level 3.
   */
  readonly lostAfterMs?: number;
  /** Whether the runner has registered with the label `android.exposed`, which means nothing below level 4. */
  readonly exposesDevices?: true;
  /**
   * The devices that the runner's labels announce. It is absent if the runner has none or chooses them itself, as all
   * runners do below level 5.
   */
  readonly devices?: readonly OfferedDevice[];
  /** Present for a hosted runner. A runner with neither this nor `worker` is that of a member. */
  readonly hosted?: HostedRunner;
  readonly worker?: WorkerRunner;
}

/** The credential of one worker. It is removed together with the worker's runner. */
export interface WorkerCredentialRecord {
  /** SHA-256 of the worker's token, hex. */
  readonly hash: string;
  readonly name: string;
  /** The token of the worker's pool. It is absent if the worker came with the token of its machine. */
  readonly token?: TokenId;
  /** The name of the worker's machine, if the cluster manages it. */
  readonly machine?: string;
  /** The addresses by which the worker's machine may be recognised later. */
  readonly addresses?: readonly string[];
  /** The only data folder and boot from which the credential may be used. It is absent if the worker has not moved. */
  readonly place?: string;
  /**
   * The time at which the credential is removed unless the worker has connected. It is null once the worker has a
   * runner.
   */
  readonly expiresAt: Timestamp | null;
}

export interface NodeRecord {
  readonly id: NodeId;
  readonly addresses: readonly string[];
  readonly http: string | null;
  readonly version: string;
  /** The kinds of the engines that the member's configuration enables, by name. It is absent if there are none. */
  readonly engines?: Readonly<Record<string, DriverKind>>;
  /** The platform labels of workers on the member's machine. Only a member with engines announces them. */
  readonly platform?: { readonly os: string; readonly arch: string };
  /** The role that a user has requested, to which the leader changes the membership. Without it, the leader decides. */
  readonly desiredRole?: DesiredRole;
}

/**
 * A role that a user requests for a member. `voter` makes it a voter as soon as possible, and the request is then
 * removed. `learner` keeps it from ever voting, and `leave` ends its membership.
 */
export type DesiredRole = 'voter' | 'learner' | 'leave';

/** A node that was removed permanently: what it still sends is refused, and it cannot come back under this id. */
export interface RemovedRecord {
  /** The index of the log entry that removed the node. */
  readonly index: number;
}

/** How many nodes vote, and when a learner replaces a voter that is silent. */
export interface VoterPolicy {
  /** Learners become voters until there are this many. */
  readonly voters: number;
  /**
   * The silence in milliseconds after which a voter is replaced. `automatic` means a default time if more than three
   * nodes vote, and otherwise never.
   */
  readonly replaceDead: number | 'automatic' | 'never';
}

/** When the leader raises the level of the cluster without being asked. */
export interface UpgradePolicy {
  /**
   * The delay in milliseconds after all members support a higher level. Until it has passed, they can be downgraded.
   */
  readonly after: number | 'never';
}

export interface TokenRecord {
  readonly id: TokenId;
  readonly name: string;
  readonly hash: string;
  /** The scopes that the token has in the whole cluster. */
  readonly scopes: readonly Scope[];
  /** The rights that the token has only in some projects, if any. */
  readonly grants?: readonly Grant[];
  /** The token with which this one was created. It is absent if there was none, and for tokens from level 1. */
  readonly createdWith?: TokenId;
  /** The id of the original token, if this token descends from it through one or more rotations. */
  readonly firstId?: TokenId;
  /** The identity provider whose identity token was exchanged for this token, if any. */
  readonly provider?: string;
  readonly expiresAt: Timestamp | null;
  /** Present if the token is for hosted runners, and then it serves nothing else. */
  readonly runners?: RunnerTerms;
  /**
   * Present if the token is for registering workers, and then it serves nothing else. `used` counts all workers that it
   * ever admitted, and `present` those that remain.
   */
  readonly workers?: WorkerTerms & { readonly used: number; readonly present: number };
}

export interface JoinTokenRecord {
  readonly id: TokenId;
  readonly hash: string;
  readonly uses: number;
  readonly usedBy: readonly NodeId[];
  /**
   * The token with which this one was created. It is absent if the creator was the cluster itself, a client without a
   * token, or a token that was revoked since.
   */
  readonly createdWith?: TokenId;
  readonly expiresAt: Timestamp;
}

/**
 * What was created under a client's key. For a job or a group, `bodyHash` distinguishes a repeated request from another
 * one. For a batch, `lines` has the accepted lines as ranges, and their ids count from `batch`.
 */
export type IdempotencyRecord = (
  | ({ readonly job: JobId } & Hashed)
  | ({ readonly group: GroupId } & Hashed)
  | { readonly batch: JobId; readonly lines: readonly number[] }
) & {
  readonly expiresAt: Timestamp;
  /** The project whose share of `idempotencyKeys` the key uses. It is absent in records from below level 3. */
  readonly project?: string;
};

interface Hashed {
  readonly bodyHash: string;
}

/**
 * Which proposals of one proposer (a start of a node) were applied, so that a repeated proposal changes nothing. A
 * proposal whose sequence is not above `floor` has no effect and gets no result.
 */
export interface ProposerRecord {
  readonly floor: number;
  /** Applied sequences above the floor: first, last, first, last, …, ascending and never adjacent. */
  readonly applied: readonly number[];
  /** The applied sequences in which a command was refused, ascending. The refusals themselves are not kept. */
  readonly refusing: readonly number[];
  /** Whether proposals up to this sequence had refusals is no longer known. */
  readonly refusingFloor: number;
  /** The log index of the proposer's newest proposal. */
  readonly index: number;
}

/** A job that was revived and is final again: an older record of it must not revive it again. */
export interface RevivedRecord {
  /** The index of the log entry that made the job final. */
  readonly index: number;
}

/**
 * A follow-up: work that one event causes for many jobs, such as cancelling all children. It is done in parts, over as
 * many log entries as needed. `after` is the sequence of the last job that is done.
 */
export type FollowUpRecord =
  | {
      readonly kind: 'dependents';
      readonly job: JobId;
      readonly outcome: FinalState;
      /** The sequence of the job that ended. Jobs submitted before it know an earlier end of the same job. */
      readonly since?: number;
      readonly after?: number;
      readonly at: Timestamp;
    }
  | {
      readonly kind: 'children';
      readonly job: JobId;
      readonly by: string;
      readonly after: number;
      readonly at: Timestamp;
    }
  | {
      readonly kind: 'members';
      readonly group: GroupId;
      readonly by: string;
      readonly after: number;
      readonly at: Timestamp;
    }
  /** Ends the attempts at a lost runner, or at an earlier incarnation of a runner, as lost. */
  | { readonly kind: 'runner'; readonly runner: NodeId; readonly reason: string; readonly at: Timestamp }
  /** Cancels the jobs of a schedule up to the sequence `upTo`. */
  | {
      readonly kind: 'scheduled';
      readonly schedule: string;
      readonly by: string;
      readonly after: number;
      readonly upTo: number;
      readonly at: Timestamp;
    };

export interface SemaphoreKey {
  readonly why: 'resourceGroup' | 'group';
  readonly key: string;
  readonly capacity: number;
}

/** The permits of an attempt on a removed runner. They stay taken for its lease, whatever becomes of the job. */
export interface LeasedPermitsRecord {
  readonly semaphores: readonly SemaphoreKey[];
  readonly leaseMs: number;
  readonly until: Timestamp;
}

/** The settings of a queue. A queue without a record has the defaults. */
export interface QueueRecord extends QueueSettings {
  /** The index of the log entry that last changed the settings. */
  readonly index: number;
}

/** The settings of a project. A project without a record has the defaults. */
export interface ProjectRecord extends ProjectSettings {
  /** The index of the log entry that last changed the settings. */
  readonly index: number;
}

/** The last discard of a project's build cache. It never expires, because the results would then be found again. */
export interface CacheDiscardRecord {
  readonly project: string;
  /** The index of its log entry. */
  readonly index: number;
}

/** A slot of the table that says which results of jobs are replaced (`replaced-results.ts`). */
export interface ReplacedResultsRecord {
  /** The project, the section and the key that have last used the slot. */
  readonly subject: string;
  /** A result of that subject is replaced if its key was read before this log index. */
  readonly before: number;
  /** The same index for all other subjects of the slot. */
  readonly ofOthers: number;
  readonly changedAt: Timestamp;
}

/** The single record with the values of the whole cluster. */
export interface ClusterRecord {
  readonly clusterId: string;
  readonly auth: 'required' | 'loopbackOpen';
  /** The time of the last applied entry. Only the command `setClock` sets it back. */
  readonly clock: Timestamp;
  /** How many submissions and revivals were ever accepted. */
  readonly submissions: number;
  /** The counts of jobs. They are absent until something was counted. */
  readonly totals?: JobTotals;
  /** The voter policy, unless the cluster has the default one. */
  readonly voterPolicy?: VoterPolicy;
  /** The level, which says what the members may write (cluster-level.ts). The default is 1. */
  readonly level?: number;
  /** The upgrade policy, unless the cluster has the default one. */
  readonly upgradePolicy?: UpgradePolicy;
  /**
   * The URL by which other systems know this cluster when they check the identity of its jobs. Without it, jobs have no
   * identity.
   */
  readonly issuerUrl?: string;
  /**
   * The state of the limit on how fast lost attempts are queued again (lost-attempts.ts). It is absent if none were
   * lost.
   */
  readonly lostPace?: Timestamp;
  /** The index of the last log entry that purged jobs which had stored something, if any has. */
  readonly purgedAt?: number;
  /** The rule for memory in queues without that setting. If it is absent, the rule is `enforce` from level 2 on. */
  readonly memory?: 'reserve';
  /**
   * The time since which pulls of images are recorded. Older images may have been pulled until then. It is absent if
   * every pull was recorded.
   */
  readonly pullsRecordedSince?: Timestamp;
  /** The ends of the audit log's chains. They are absent while the audit log is empty. */
  readonly audit?: AuditEnds;
  /** The rotations of the cluster key. They are absent if the key was never rotated. */
  readonly keys?: KeysRecord;
  /** The workers that have just left, if any (restarting-workers.ts). */
  readonly restarting?: readonly RestartingWorker[];
}

export interface RestartingWorker
  extends Required<Pick<RunnerRecord, 'total' | 'labels' | 'worker'>>, Pick<RunnerRecord, 'devices'> {
  readonly until: Timestamp;
}

/** The rotations of the cluster key. The keys themselves are never in the state. */
export interface KeysRecord {
  /** The number of rotations that were begun. */
  readonly rotations: number;
  /** The phase of the last rotation. */
  readonly phase: 'distributing' | 'switching' | 'closing' | 'done';
  /** The id of the newest key that all members have. It is absent while that is the first key. */
  readonly keyId?: string;
  /** The retired keys, the oldest first. */
  readonly retired: readonly RetiredKey[];
  /**
   * The time until which the retired keys are kept even if no attempt or machine needs them. It is absent until a
   * rotation has ended.
   */
  readonly keptUntil?: Timestamp;
}

export interface RetiredKey {
  readonly id: string;
  /** The time of the retirement. The key stays valid for the attempts and machines that began until then. */
  readonly at: Timestamp;
}

/** Where the archived log of an attempt lies: `times`, `stdout` and `stderr` bytes, one after the other. */
export type LogLocationRecord = LogExtent & LogPlace;

/** A blob as `sha256:…`, or a short archive itself in base64. */
type LogPlace = { readonly blob: string } | { readonly bytes: string };

interface LogExtent {
  /** The offset of the log in the archive. */
  readonly at: number;
  readonly times: number;
  readonly stdout: number;
  readonly stderr: number;
}

export function followUpKey(kind: FollowUpRecord['kind'], id: string): string {
  return `${kind} ${id}`;
}

export function keyOfFollowUp(record: FollowUpRecord): string {
  return followUpKey(record.kind, followUpSubject(record));
}

function followUpSubject(record: FollowUpRecord): string {
  switch (record.kind) {
    case 'dependents':
    case 'children':
      return record.job;
    case 'members':
      return record.group;
    case 'scheduled':
      return record.schedule;
    case 'runner':
      return record.runner;
    default:
      return unreachable(record);
  }
}

/** Returns the key of the record that says where the log of an attempt lies. */
export function logKey(job: JobId, attempt: number): string {
  return `${job}/${attempt}`;
}

/**
 * Returns the key of the record for another machine's copy of a log, which may lack the end. Both records stay,
 * whichever comes first.
 */
export function copiedLogKey(job: JobId, attempt: number): string {
  return `${logKey(job, attempt)}/copy`;
}
