import type { JobId, TokenId } from '../base/ids.ts';
import { NO_PROJECT } from '../base/shares.ts';
import { allows, type Grant, type Scope } from './grants.ts';

/** The cluster itself: decisions of the leader and reports of runners. */
export const SYSTEM: Principal = { id: 'system', token: null, kind: 'system' };

/** Any client on the loopback interface in `dev` mode. */
export const LOCAL: Principal = { id: 'local', token: null, kind: 'local' };

/** The scopes of the token in a job's environment. They apply only to the job's own children and groups. */
export const JOB_SCOPES = ['jobs:read', 'jobs:write'] as const satisfies readonly Scope[];

/**
 * The identity that a request is made as. It is forwarded with the request and stored in the log entry, and `apply`
 * checks it against the state.
 */
export interface Principal {
  readonly id: string;
  /**
   * The token that authenticated the request. It is null for the cluster itself (`system`), and for any client on the
   * loopback interface in `dev` mode (`local`).
   */
  readonly token: TokenId | null;
  readonly kind: 'token' | 'system' | 'local' | 'job';
  /**
   * The attempt that made the request, if the kind is `job`. While the attempt runs, it is authorized for its own
   * children and groups, and for whatever its `access` adds.
   */
  readonly job?: JobAttempt;
  /** The address that the request came from, for the audit log. Absent: unknown, or there is none. */
  readonly address?: string;
}

export interface JobAttempt {
  readonly id: JobId;
  readonly attempt: number;
}

/** The access of a job with `"access": "project"`. It has `ended` once the submitter's token is revoked or expires. */
export type JobAccess = { readonly state: 'granted'; readonly submitter: Principal } | { readonly state: 'ended' };

/** A principal with its rights, as found in the token table when the request arrived. */
export interface Identity {
  readonly principal: Principal;
  /** The scopes that apply in the whole cluster. */
  readonly scopes: readonly Scope[];
  /** The rights in particular projects. Absent if there are none. */
  readonly grants?: readonly Grant[];
  /** The project of the job, if the token belongs to a job. */
  readonly project?: string;
  /** The state of the job's access, if the token belongs to a job that has asked for access to its project. */
  readonly access?: JobAccess;
  /**
   * The scopes that a job has for its own children and groups in all projects. Present only if the job has asked for
   * access to its project and has no `JobLimits`.
   */
  readonly ownScopes?: readonly Scope[];
  /**
   * Set if the token belongs to a job that must not learn the digests of protected caches, because a digest is enough
   * to read a cache.
   */
  readonly isUnprotectedJob?: true;
  /** Set for a job that runs on files or commits that were not pushed. What it builds is not stored as protected. */
  readonly hasLocalChanges?: true;
  /** Set if the token belongs to a job that must not reach what the key of a reusable job does not cover. */
  readonly isWithinReusableJob?: true;
  /** Set if a thread of this member makes the request, such as the one that advances pipelines. */
  readonly isLent?: true;
}

export function jobPrincipal(job: JobAttempt): Principal {
  return { id: jobPrincipalId(job.id), token: null, kind: 'job', job };
}

/** Returns the id of the principal for submissions from a job. The id is the same for all attempts. */
export function jobPrincipalId(job: JobId): string {
  return `job:${job}`;
}

/** Reverses `jobPrincipalId`. Returns null for the id of another kind of principal. */
export function jobOfPrincipal(id: string): JobId | null {
  return id.startsWith('job:') ? (id.slice('job:'.length) as JobId) : null;
}

/**
 * Returns the system principal with a client's address. It acts for a client that has no token yet, but has proved its
 * identity in another way.
 */
export function systemFor({ address }: Principal): Principal {
  return address === undefined ? SYSTEM : { ...SYSTEM, address };
}

/**
 * Returns the project whose share of a limit a token uses in requests that name no project, such as a stream of events.
 * The caller cannot choose it. A token for several projects has a share of its own, within the project that contains
 * them all: `acme/a+b` for `acme/a` and `acme/b`.
 */
export function shareHolder({ project, scopes, grants = [] }: Omit<Identity, 'principal'>): string {
  if (project !== undefined) return project;
  if (grants.length === 0 || allows(scopes, 'admin')) return NO_PROJECT;
  const names = grants.flatMap(({ projects }) => projects).map((name) => name.replace(/\/\*$/, '').split('/'));
  const common: string[] = [];
  while (names.length > 0 && names.every((levels) => levels.length > common.length)) {
    const next = [...new Set(names.map((levels) => levels[common.length] ?? ''))];
    common.push(next.toSorted().join('+'));
    if (next.length > 1) break;
  }
  return common.join('/');
}
