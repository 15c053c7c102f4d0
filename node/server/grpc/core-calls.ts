import type { Identity } from '../../../src/access/auth.ts';
import type { Scope } from '../../../src/access/grants.ts';
import type { JobView } from '../../../src/api/views/views.ts';
import type { Feature } from '../../../src/base/features.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { JobState } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { RefusedRequest } from '../identity/access-notes.ts';
import type { FollowedJob } from '../service/jobs/job-service.ts';

/** The calls from the gRPC server, which runs in the blob thread, to the node. Errors are those of `Core`. */
export interface CoreCalls {
  /**
   * Returns the identity that a token stands for.
   * @param bearer the token as sent, or null
   * @throws Rejection `unauthenticated`
   */
  authenticate(bearer: string | null): Promise<Identity>;
  /**
   * Checks that the caller has the scope in the project of a job.
   * @throws Rejection as `ProjectAccess`, `JobTokenAccess`
   */
  checkJob(identity: Identity, scope: Scope, id: JobId): Promise<void>;
  noteRefusal(request: RefusedRequest): Promise<void>;
  /** Returns whether the cluster has a feature, according to the state of this member, which may be behind. */
  clusterHas(feature: Feature): Promise<boolean>;
  /** Returns whether a project keeps its protected results from tokens, according to the state of this member. */
  requiresVerifiedRefs(project: string): Promise<boolean>;
  /** Returns whether the sizes apply that a project's actions declare, according to the state of this member. */
  usesDeclaredSizes(project: string): Promise<boolean>;
  /** Submits a job, or joins the unfinished job with the same `shareKey`, and registers the caller as a waiter. */
  share(identity: Identity, spec: JobSpec, shareKey: string, signal: AbortSignal): Promise<SharedJob>;
  addWaiter(identity: Identity, id: JobId): Promise<void>;
  removeWaiter(identity: Identity, id: JobId): Promise<void>;
  /**
   * Returns a job, with a linearizable read.
   * @throws Rejection `notFound`
   */
  job(id: JobId): Promise<JobView>;
  /** Resolves once the job is final, or once its state has differed from `from` for `GRPC_LIMITS.stageMs`. */
  changedJob(id: JobId, from: JobState | null, signal: AbortSignal): Promise<FollowedJob>;
  cancelJob(identity: Identity, id: JobId): Promise<void>;
  /** Follows one output of an attempt from this byte on, until the attempt has ended. */
  followOutput(output: OutputStreamOffset, signal: AbortSignal): Promise<AsyncIterable<Uint8Array<ArrayBuffer>>>;
  /** Returns the outputs of an attempt, each limited to `maxBytes`. */
  output(id: JobId, attempt: number, maxBytes: number): Promise<AttemptOutputBytes>;
}

/** All calls from the gRPC server (the edge) to the main thread: `CoreCalls`, its own, and those of the layers. */
export interface EdgeCalls extends CoreCalls {
  /** The `calls` of each layer, in the order of the list of layers. */
  readonly layers: readonly object[];
  reportCertificate(problem: string | null, expiresAt: number): Promise<void>;
}

export interface SharedJob {
  readonly id: JobId;
  /** The first result of `changedJob`, so that a short job needs only one call; null when that failed. */
  readonly job: FollowedJob | null;
}

/** A byte offset in one output stream of an attempt. */
export interface OutputStreamOffset {
  readonly job: JobId;
  readonly attempt: number;
  readonly stream: 'stdout' | 'stderr';
  readonly from: number;
}

export interface AttemptOutputBytes {
  readonly stdout: Uint8Array;
  readonly stderr: Uint8Array;
}
