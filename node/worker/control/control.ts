import type { JobAttempt } from '../../../src/access/auth.ts';
import type { Secret } from '../../../src/access/secret.ts';
import type { Incarnation, JobId, NodeId } from '../../../src/base/ids.ts';
import type { Refusal } from '../../../src/base/refusal.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { ContentName, WantedName } from '../../../src/content/content-name.ts';
import type { MirroredRepository } from '../../../src/content/images/image-name.ts';
import type { OciManifest } from '../../../src/content/images/manifest.ts';
import type { ImageRepository } from '../../../src/content/images/repository.ts';
import type { LiveJob, UnfinishedJob } from '../../../src/jobs/job.ts';
import type { QueueSettings } from '../../../src/jobs/queue-settings.ts';
import type { Resources } from '../../../src/resources/resources.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { RunnerEvent } from '../../runner/index.ts';

/**
 * Everything that a worker needs from the cluster, except the bytes of blobs. A member implements it with its replica.
 * Synchronous methods answer from what this machine already knows about its own jobs, and never wait.
 */
export interface Control {
  /** The id of this machine as a runner. */
  readonly self: NodeId;
  readonly assignments: Assignments;
  readonly reports: ReportSink;
  readonly lease: LeaseClient;
  readonly secrets: Secrets;
  readonly caches: CacheNames;
  readonly images: ImageNames;
  readonly mirror: ImageMirror;
  readonly logs: Logs;
}

/** What the cluster has decided for this machine. It may be older than the latest decision. */
export interface Assignments {
  /** Returns the jobs that are assigned to this machine or run on it. */
  list(): readonly LiveJob[];
  count(): number;
  /** Returns a job that is or was assigned here, or undefined once it is final. */
  job(id: JobId): UnfinishedJob | undefined;
  /** Returns the job that takes over the capacity of the given job when that ends. */
  successorOf(id: JobId): JobId | undefined;
  /** Returns why the cluster assigns no jobs to this machine until it registers again, or null if it is not paused. */
  pauseReason(): string | null;
  memoryRule(queue: string): NonNullable<QueueSettings['memory']>;
  /** Returns the level of the cluster. */
  level(): number;
  /**
   * Resolves once the answers include every decision from before the call.
   * @throws Fault
   */
  catchUp(): Promise<void>;
}

export type EndedEvent = Extract<RunnerEvent, { kind: 'ended' }>;

export interface Logs {
  /** Sends a log that takes time to deliver. The end is reported once the promise resolves, and it never rejects. */
  deliver?(event: EndedEvent): Promise<unknown> | undefined;
  /** Called when the end of an attempt with output is committed. */
  ended(attempt: AttemptKey): void;
}

export interface AttemptStart extends AttemptKey {
  readonly incarnation: Incarnation;
  readonly at: number;
}

export interface Registration {
  readonly incarnation: Incarnation;
  readonly total: Resources;
  readonly labels: Readonly<Record<string, string>>;
  /** Jobs whose attempts have ended here and are not reported yet. The registration does not declare them lost. */
  readonly ended: readonly JobId[];
}

/**
 * The cluster's answer to a report. `keepMs` is set if an end has made a job with a short retention final; its log is
 * not needed after that time.
 */
export type ReportResult = { readonly ok: true; readonly keepMs?: number } | Refusal;

/**
 * Each method resolves once a quorum has stored the reports, with a result for each of them. It throws a `Fault` if
 * the outcome is unknown; all reports are safe to repeat.
 */
export interface ReportSink {
  register(registration: Registration): Promise<ReportResult>;
  /**
   * Asks the cluster to assign no further jobs to this runner process.
   * @param what `process` if only the process stops, so that another one may be registered at the same time
   */
  stop(incarnation: Incarnation, what: 'process' | 'machine'): Promise<void>;
  started(starts: readonly AttemptStart[]): Promise<readonly ReportResult[]>;
  /**
   * Reports ends. The cluster may assign the next jobs in the same step.
   * @param ahead `some` to also get jobs for which there is no capacity yet
   */
  ended(ends: readonly EndedEvent[], ahead: 'some' | 'none'): Promise<readonly ReportResult[]>;
  /** Returns jobs that have not started to the queue, in this order, unless they have changed. */
  handBack(jobs: readonly LiveJob[]): Promise<void>;
}

export interface LeaseClient {
  /** Renews the lease, and never throws. `unknown` means that the cluster does not consider this incarnation alive. */
  renew(incarnation: Incarnation, timeoutMs: number): Promise<'renewed' | 'unknown' | 'unreachable'>;
  /**
   * Whether the lease can expire. It cannot if this machine is the whole cluster, since no other member could declare
   * it lost.
   */
  canExpire(): boolean;
}

export type RevealedSecret =
  | { readonly kind: 'ready'; readonly value: string }
  | { readonly kind: 'missing'; readonly reason: string };

export interface Secrets {
  /** Returns the current value of a secret, even if it was changed after the job was submitted. */
  reveal(secret: Pick<Secret, 'project' | 'name'>): RevealedSecret;
  /** Returns the environment variables with which an attempt reaches the API. */
  apiEnvironment(attempt: JobAttempt): Readonly<Record<string, string>>;
  /** Returns the routes of layers whose addresses the job gets, or null if there are none. */
  routePaths(job: LiveJob): RoutePaths | null;
  /** Returns the span of the current attempt, if the cluster exports traces. */
  traceparent?(job: LiveJob): string | undefined;
}

export type StoredCache = Pick<ContentName, 'project' | 'name' | 'digest' | 'bytes' | 'ttlMs'>;

export interface CacheNames {
  /** Finds at least the caches that were stored before the jobs of this machine were assigned. */
  find(project: string, wanted: WantedName): Promise<ContentName | null>;
  /**
   * Stores the name of a cache that a job has written.
   * @throws Rejection or Fault
   */
  set(cache: StoredCache, job: JobId): Promise<void>;
  /** Delays the expiry of a cache. It returns at once and never fails. */
  recordUse(cache: ContentName): void;
}

/** The registry of the cluster. */
export interface ImageNames {
  /**
   * Looks up the manifest with this tag or digest.
   * @throws Fault
   */
  find(
    repository: ImageRepository,
    reference: string,
  ): Promise<{ readonly manifest: BlobName | null; readonly hasRepository: boolean }>;
}

/** Images of other registries, which the cluster fetches and keeps as blobs. */
export interface ImageMirror {
  has(registry: string): boolean | Promise<boolean>;
  /** Returns the manifest that `reference`, a tag or a digest, names. */
  manifest(
    repository: MirroredRepository,
    reference: string,
  ): Promise<{ readonly name: BlobName; readonly bytes: Uint8Array; readonly manifest: OciManifest }>;
  /** Resolves once the cluster has the content. */
  provide(repository: MirroredRepository, kind: 'manifest' | 'blob', name: BlobName): Promise<void>;
}

export function attemptOf({ id, current }: LiveJob): AttemptKey {
  return { job: id, attempt: current.attempt };
}

export type RevealedSecrets =
  | { readonly kind: 'ready'; readonly values: Readonly<Record<string, string>> }
  | Extract<RevealedSecret, { kind: 'missing' }>;

/** Returns the values of all secrets of a job, or why one is missing. */
export function revealSecrets(reveal: Secrets['reveal'], { spec, plan }: LiveJob): RevealedSecrets {
  const values: Record<string, string> = {};
  for (const name of spec.secrets ?? []) {
    const revealed = reveal({ project: plan.project, name });
    if (revealed.kind === 'missing') return revealed;
    values[name] = revealed.value;
  }
  return { kind: 'ready', values };
}

/** Paths of the HTTP API, each with a leading slash, by the name of the variable that gets its address. */
export type RoutePaths = Readonly<Record<string, string>>;
