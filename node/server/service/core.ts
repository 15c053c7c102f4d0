import type { AuditPageView } from '../../../src/api/views/audit-view.ts';
import type { StateMoment } from '../../../src/api/endpoints/endpoint.ts';
import type { JobFilter } from '../../../src/api/endpoints/jobs.ts';
import type { EventFilter } from '../../../src/api/event-filter.ts';
import type { FeedItem } from '../../../src/api/views/event-view.ts';
import type { Consistency } from '../../../src/api/fields/fields.ts';
import type { FiringView, ScheduleView } from '../../../src/api/views/schedule-view.ts';
import type { EventPosition } from '../../../src/api/views/to-event-view.ts';
import type {
  ClusterView,
  CreatedJoinToken,
  CreatedToken,
  ExplanationView,
  GroupView,
  JobView,
  LogEvent,
  LogPosition,
  Page,
  Readiness,
} from '../../../src/api/views/views.ts';
import type { AuditFilter } from '../../../src/access/audit/filter.ts';
import type { AuditPosition } from '../../../src/access/audit/position.ts';
import type { Identity, Principal, Scope } from '../../../src/access/auth.ts';
import type { RejectionCode } from '../../../src/base/errors.ts';
import type { Grant } from '../../../src/access/grants.ts';
import type { GroupId, JobId, NodeId } from '../../../src/base/ids.ts';
import type { JobState } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { Refusal } from '../../../src/base/refusal.ts';
import type { RunnerTerms } from '../../../src/matching/hosted-runner.ts';
import type { ScheduleSettings } from '../../../src/schedules/schedule.ts';
import type { Secret } from '../../../src/access/secrets/secret.ts';
import type { BatchKey, Command, Idempotency } from '../../../src/state/proposal.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';

import type { ProcessChannel } from '../../worker/exec/process-channel.ts';
import type { Hosting } from '../hosted/hosted-runners.ts';
import type { JobIdentities } from '../identity/job-identities.ts';
import type { RecoveryRequest } from './access/token-recovery.ts';
import type { AuditItem, AuditQuery } from './access/audit-log.ts';
import type { ExecCommand } from './jobs/exec-service.ts';

export type { Consistency };

export type StateView<Value> = (state: ClusterState, moment: StateMoment) => Value;

export interface SubmitItem {
  /** Set by callers that refer to the job before it exists. It must never have been used for another job. */
  readonly id?: JobId;
  readonly spec: JobSpec;
  readonly idempotency: Idempotency | null;
  /** The key of `idempotency` belongs to the group of the job. Absent: to the caller. */
  readonly keyScope?: 'group';
  /** Replaces `idempotency` for a line of a batch that is sent under a key. */
  readonly batch?: BatchKey;
  /** Identifies equal work: if a job with the same key is not final, it is used instead and gets one more holder. */
  readonly shareKey?: string;
}

export type SubmitResult =
  | {
      readonly ok: true;
      readonly id: JobId;
      /** An earlier submission under the same key. */ readonly existed: boolean;
    }
  | Refusal;

/** The object of a request, if a job may own it. `new`: the request creates it. */
export type Named =
  | { readonly kind: 'new' }
  | { readonly kind: 'job'; readonly id: JobId }
  | { readonly kind: 'group' | 'jobsOfGroup'; readonly id: GroupId };

export interface TokenRequest {
  readonly name: string;
  /** In the whole cluster. */
  readonly scopes: readonly Scope[];
  readonly grants: readonly Grant[];
  /** Null: it does not expire. */
  readonly ttlMs: number | null;
  /** Absent: it is for clients. */
  readonly runners?: RunnerTerms;
}

/** Something that belongs to a project. */
export type InProject =
  | { readonly kind: 'job'; readonly id: JobId }
  | { readonly kind: 'group'; readonly id: GroupId }
  | { readonly kind: 'schedule'; readonly name: string }
  | { readonly kind: 'build'; readonly id: string };

/** Whether the caller may see what is in a project. */
export type Sees = (project: string) => boolean;

export interface ListQuery {
  readonly filter: JobFilter;
  /** Absent: all projects. */
  readonly sees?: Sees;
  readonly limit: number;
  /** Opaque; from the previous page. */
  readonly cursor: string | null;
}

export interface ScheduleQuery {
  /** Absent: all projects. */
  readonly sees?: Sees;
  readonly limit: number;
  /** The page starts after this name, the last one of the previous page. */
  readonly cursor: string | null;
}

/** What a build tool reported, up to the event `events.last`; `after` is the last event that was known before. */
export type InvocationNote = Omit<Extract<Command, { readonly kind: 'noteInvocation' }>, 'kind'>;

export interface LogQuery {
  readonly stream: 'stdout' | 'stderr' | 'both';
  /** Continues until the attempt has ended. */
  readonly follow: boolean;
  /** Only the last lines; null for all. */
  readonly tail: number | null;
  /** Null for the last one. */
  readonly attempt: number | null;
  /** Continues there and ignores `tail`. */
  readonly from?: LogPosition;
}

export interface EventQuery {
  /** Starts after this event; null: with the next one. */
  readonly after: EventPosition | null;
  readonly filter: EventFilter;
}

/** A request that was answered with 401 or 403, for the audit log. */
export interface RefusedRequest {
  /** Null: it had no valid token. */
  readonly principal: Principal | null;
  readonly address: string | null;
  readonly action: string;
  /** Of the object. */
  readonly kind: string;
  /** As the request names it. */
  readonly object: string | null;
  readonly code: RejectionCode;
}

/** `safely`: a change that would leave no majority of live voters is refused. */
export type ChangeMode = 'safely' | 'force';

/** A job as returned to callers that wait for its changes. */
export interface FollowedJob extends JobView {
  /** Its last attempt wrote nothing. Absent: it did, or that is unknown. */
  readonly isSilent?: true;
  /** It was submitted with a `shareKey`, which clients of the HTTP API cannot set. */
  readonly isShared?: true;
}

/**
 * What an edge (HTTP, gRPC) asks of the node. Everything is validated before it comes here. Methods throw `Rejection`
 * (the caller can act) or `Fault`. What is answered from the replicated state alone goes through `read` and `propose`;
 * the other methods need more of the node: its disk, its peers, its clock or its keys.
 */
export interface Core {
  /** @param bearer the token as sent, or null. @throws Rejection `unauthenticated` */
  authenticate(bearer: string | null): Promise<Identity>;

  /**
   * Checks that a job's token may be used for the object of a request. Other tokens are limited only by their scopes.
   * @param named null: an object that no job can own. @throws Rejection `forbidden`
   */
  checkOwn(identity: Identity, named: Named | null): Promise<void>;
  /**
   * Checks that a token which is limited to projects has the scope in that of the thing.
   * @throws Rejection `forbidden`, or as if it did not exist
   */
  checkProject(identity: Identity, scope: Scope, thing: InProject): Promise<void>;

  /** Counts a request for the limits of its project. @throws Rejection `tooManyRequests` */
  countRequest(identity: Identity): void;

  /**
   * Reads the replicated state, for what is answered from it alone.
   * @throws what `view` throws
   */
  read<Value>(consistency: Consistency, view: StateView<Value>): Promise<Value>;
  /**
   * Proposes a command, and reads the state once it is applied here.
   * @throws Rejection as apply refused it; what `view` throws
   */
  propose<Value>(identity: Identity, command: Command, view: StateView<Value>): Promise<Value>;

  /** The id from which those of the lines of a batch are counted that is sent under a key. */
  batchBase(identity: Identity, key: string): Promise<JobId>;
  /** Resolves with the results in order, once a quorum has all items. Jobs that a job submits become its children. */
  submit(identity: Identity, items: readonly SubmitItem[]): Promise<readonly SubmitResult[]>;
  /** @throws Rejection `notFound` */
  job(id: JobId, consistency: Consistency): Promise<JobView>;
  jobs(query: ListQuery, consistency: Consistency): Promise<Page<JobView>>;
  /** Returns the job once it is final, or its current state after the timeout. */
  waitForJob(id: JobId, timeoutMs: number, signal: AbortSignal): Promise<JobView>;
  /**
   * Returns the job once it is final, or once its state has differed from `from` for `lastingMs`, so that short states
   * are skipped. Every state differs from null.
   */
  changedJob(id: JobId, from: JobState | null, lastingMs: number, signal: AbortSignal): Promise<FollowedJob>;
  /** Adds a submission that waits for a shared job. @throws Rejection `alreadyFinal`, `wrongState` */
  addWaiter(identity: Identity, id: JobId): Promise<void>;
  /** The job is cancelled when no submission waits for it any longer. @throws as `addWaiter` */
  removeWaiter(identity: Identity, id: JobId): Promise<void>;
  cancelJob(identity: Identity, id: JobId, mode: 'any' | 'queued'): Promise<JobView>;
  /** Gives a job another attempt that is final and did not succeed. */
  retryJob(identity: Identity, id: JobId): Promise<JobView>;
  /** Why it is where it is. @throws Rejection `notFound` */
  explainJob(id: JobId, consistency: Consistency): Promise<ExplanationView>;

  /** Returns the group once it is finished, or its current state after the timeout. @throws Rejection `unknownGroup` */
  waitForGroup(id: GroupId, timeoutMs: number, signal: AbortSignal): Promise<GroupView>;

  /** `existed`: there is an equal one. @throws Rejection `conflict` for a different one of this name */
  createSchedule(
    identity: Identity,
    name: string,
    settings: ScheduleSettings,
  ): Promise<{ readonly schedule: ScheduleView; readonly existed: boolean }>;
  /** @throws Rejection `unknownSchedule`, as do the others */
  schedule(name: string, consistency: Consistency): Promise<ScheduleView>;
  /** By name. */
  schedules(query: ScheduleQuery, consistency: Consistency): Promise<Page<ScheduleView>>;
  /** What is left out stays. */
  setSchedule(identity: Identity, name: string, change: Partial<ScheduleSettings>): Promise<ScheduleView>;
  /** Fires it at once. @throws Rejection `schedulePaused`, `scheduleBusy`, or why its job was refused */
  triggerSchedule(identity: Identity, name: string, idempotency: Idempotency | null): Promise<FiringView>;

  /** Rejects before the first event if possible, so that the error can still be answered with a status. */
  logs(id: JobId, query: LogQuery, signal: AbortSignal): Promise<AsyncIterable<LogEvent>>;

  /**
   * Starts a process in a running job. It ends when the channel is closed.
   * @throws Rejection `notFound`, `alreadyFinal`, `wrongState`; later errors come from the channel
   */
  exec(identity: Identity, id: JobId, command: ExecCommand, signal: AbortSignal): Promise<ProcessChannel>;

  /** Changes of the replicated state, in batches as this node applies them, until the signal aborts. */
  events(query: EventQuery, signal: AbortSignal): AsyncIterable<readonly FeedItem[]>;

  audit(query: AuditQuery, consistency: Consistency): Promise<AuditPageView>;
  /** New entries of the audit log, in batches as this node applies them, until the signal aborts. */
  followAudit(
    after: AuditPosition | null,
    filter: AuditFilter,
    signal: AbortSignal,
  ): AsyncIterable<readonly AuditItem[]>;
  /** Counts it in the audit log. */
  noteRefusal(request: RefusedRequest): void;

  cluster(consistency: Consistency): Promise<ClusterView>;
  /** `voter` promotes a learner, `learner` demotes a voter for good, `automatic` lets the leader decide again. */
  setMemberRole(
    identity: Identity,
    id: NodeId,
    role: 'voter' | 'learner' | 'automatic',
    mode: ChangeMode,
  ): Promise<ClusterView>;
  removeMember(identity: Identity, id: NodeId, mode: ChangeMode): Promise<ClusterView>;
  transferLeadership(identity: Identity, to: NodeId): Promise<ClusterView>;
  /** Lets the members use everything that their version brings. Older versions cannot join any more. */
  upgradeCluster(identity: Identity): Promise<ClusterView>;

  /**
   * The whole replicated state at one moment, in the format of backup-codec.ts.
   * @throws Fault `overloaded` while one runs
   */
  backup(identity: Identity): Promise<AsyncIterable<Uint8Array>>;

  createToken(identity: Identity, request: TokenRequest): Promise<CreatedToken>;
  /** Creates a token with all rights. @throws Rejection `unauthenticated` */
  recoverToken(identity: Identity, request: RecoveryRequest): Promise<void>;
  /** The identity of jobs towards other systems. */
  readonly identities: Pick<JobIdentities, 'issue' | 'configuration' | 'keys' | 'createKey'>;
  /** @throws Rejection `identityRefused`, `forbidden` when no rule matches; Fault `providerUnreachable` */
  exchangeToken(identity: Identity, identityToken: string): Promise<CreatedToken>;
  createJoinToken(
    identity: Identity,
    request: { readonly uses: number; readonly ttlMs: number },
  ): Promise<CreatedJoinToken>;

  /** For layers whose clients run jobs without being members. */
  readonly hosted: Hosting;

  /** Encrypts the value of a secret for the log. */
  seal(secret: Pick<Secret, 'project' | 'name'>, value: string): string;

  readiness(): Readiness;
  /** The last log index that this node has applied, for the header `Quorate-Index`. */
  appliedIndex(): number;
}
