import type { JobId, TokenId } from '../base/ids.ts';
import { NO_PROJECT } from '../base/shares.ts';
import { allows, type Grant, type Scope } from './grants.ts';

/** The cluster itself: decisions of the leader and reports of runners. */
export const SYSTEM: Principal = { id: 'system', token: null, kind: 'system' };

export const LOCAL: Principal = { id: 'local', token: null, kind: 'local' };

/** The scopes of the token in a job's environment. They apply only to its own children and groups. */
export const JOB_SCOPES = ['jobs:read', 'jobs:write'] as const satisfies readonly Scope[];

/**
 * The identity that a request is made as. It is forwarded with the request and stored in the log entry, and `apply`
 * checks it against the state.
 */
export interface Principal {
  readonly id: string;
  /**
   * The token that authenticated it; null for the cluster itself (`system`), and for any client on the loopback
   * interface in `dev` mode (`local`).
   */
  readonly token: TokenId | null;
  readonly kind: 'token' | 'system' | 'local' | 'job';
  /**
   * Only for the kind `job`: the attempt that made the request. It is authorized while it runs, for its own children and
   * groups and for what its `access` adds.
   */
  readonly job?: JobAttempt;
  /** The address that the request came from, for the audit log. Absent: unknown, or there is none. */
  readonly address?: string;
}

export interface JobAttempt {
  readonly id: JobId;
  readonly attempt: number;
}

/** Of a job with `"access": "project"`. `ended`: the token of its submitter was revoked or has expired. */
export type JobAccess = { readonly state: 'granted'; readonly submitter: Principal } | { readonly state: 'ended' };

/** A principal with its rights, as found in the token table when the request arrived. */
export interface Identity {
  readonly principal: Principal;
  /** In the whole cluster. */
  readonly scopes: readonly Scope[];
  /** In some projects. Absent: none. */
  readonly grants?: readonly Grant[];
  /** Only for the token of a job: the project of that job. */
  readonly project?: string;
  /** Only for the token of a job that has asked for access to its project. */
  readonly access?: JobAccess;
  /** Only for such a job without limits: the scopes that it has for its own children and groups in all projects. */
  readonly ownScopes?: readonly Scope[];
  /** Only for the token of a job. It must not learn the digests of protected caches, which are enough to read them. */
  readonly isUnprotectedJob?: true;
}

export function jobPrincipal(job: JobAttempt): Principal {
  return { id: jobPrincipalId(job.id), token: null, kind: 'job', job };
}

/** The id of the principal for submissions from a job. It is the same for all attempts. */
export function jobPrincipalId(job: JobId): string {
  return `job:${job}`;
}

/** Reverses `jobPrincipalId`. Null: it is the id of another kind of principal. */
export function jobOfPrincipal(id: string): JobId | null {
  return id.startsWith('job:') ? (id.slice('job:'.length) as JobId) : null;
}

/** The cluster itself, for a client that has no token yet and has proved in another way who it is. */
export function systemFor({ address }: Principal): Principal {
  return address === undefined ? SYSTEM : { ...SYSTEM, address };
}

/**
 * The project whose share of a limit a token uses, for what names no project itself, such as a stream of events. The
 * caller cannot choose it. A token for several projects has a share beside them, within the project that contains them
 * all: `acme/a+b` for `acme/a` and `acme/b`.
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
