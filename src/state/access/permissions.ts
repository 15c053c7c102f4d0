import { JOB_SCOPES, type JobAccess, jobPrincipalId, LOCAL, type Principal } from '../../access/auth.ts';
import {
  allows,
  allowsIn,
  type Grant,
  isVisibleTo,
  type Rights,
  ROLES,
  type Scope,
  scopeNotHeld,
} from '../../access/grants.ts';
import { unreachable } from '../../base/errors.ts';
import type { TokenId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import type { Job, LiveJob } from '../../jobs/job.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * The principal of a proposal, with its rights in the replicated state. Only the id of its token is taken from the
 * proposal.
 */
export type Caller =
  | {
      readonly kind: 'token' | 'local';
      readonly id: string;
      /** The id of the token, or null for a local caller. */
      readonly token: TokenId | null;
      readonly scopes: readonly Scope[];
      readonly grants?: readonly Grant[];
      /** The time at which the token expires, or null if it does not. */
      readonly until: Timestamp | null;
    }
  | JobCaller
  | { readonly kind: 'system'; readonly id: 'system' };

/** A job that uses the token in its environment. */
export interface JobCaller extends JobRights {
  readonly kind: 'job';
  readonly id: string;
  readonly until: null;
  readonly job: LiveJob;
}

/** The rule for who may propose commands of one kind. */
export interface ProposalRule<Command = never> {
  readonly kind: string;
  /** The scope that a client needs, or null if no client may propose the command. */
  readonly scope: Scope | null;
  /**
   * Whether the cluster itself may propose the command. With `founding` it may do so only while it has no tokens, or in
   * the proposal that creates the cluster.
   */
  readonly system: 'may' | 'mayNot' | 'founding';
  /**
   * Returns the projects of the records that the command creates, changes or uses. A token that is limited to projects
   * needs the scope in all of them. A record that does not exist has no project. A command without this function
   * concerns the whole cluster.
   */
  readonly projectsOf?: (state: ClusterState, command: Command) => readonly string[];
  /** Returns whether the caller may propose the command without the scope. Without this function, no caller may. */
  readonly permitAnyway?: (state: ClusterState, command: Command, caller: Caller) => boolean;
}

/** Looks up the current rights of a principal, and refuses a principal whose token is unknown or has expired. */
export function identify(state: ClusterState, principal: Principal, at: Timestamp): Caller | Refusal {
  switch (principal.kind) {
    case 'system':
      return { kind: 'system', id: 'system' };
    case 'local':
      if (state.cluster?.auth !== 'loopbackOpen') return refuse('unauthenticated', 'this cluster requires a token');
      return { kind: 'local', id: 'local', token: null, scopes: ['admin'], until: null };
    case 'token':
      return identifyToken(state, principal, at);
    case 'job':
      return identifyJob(state, principal, at);
    default:
      return unreachable(principal.kind);
  }
}

function identifyToken(state: ClusterState, principal: Principal, at: Timestamp): Caller | Refusal {
  const token = principal.token === null ? undefined : state.tokens.get(principal.token);
  if (token === undefined) return refuse('unauthenticated', 'the token is not known to this cluster');
  if (token.expiresAt !== null && token.expiresAt <= at) return refuse('tokenExpired', 'the token has expired');
  const { id, name, scopes, grants = [], expiresAt } = token;
  return { kind: 'token', id: `token:${name}`, token: id, scopes, grants, until: expiresAt };
}

/** Identifies a job by its token. The token is valid only during the attempt for which it was issued. */
function identifyJob(state: ClusterState, { job: attempt }: Principal, at: Timestamp): Caller | Refusal {
  const job = attempt === undefined ? undefined : state.jobs.get(attempt.id);
  const isLive = job?.state === 'assigned' || job?.state === 'running';
  if (!isLive || job.current.attempt !== attempt?.attempt) {
    return refuse('unauthenticated', 'the attempt that this token belongs to has ended');
  }
  if (job.spec.access !== 'project') return withoutAccess(job);
  return { kind: 'job', id: jobPrincipalId(job.id), ...rightsOfJob(state, job, at), until: null, job };
}

/**
 * Returns a job as a caller with the rights of `access: "own"`, which the `permitJob` of each command limits further.
 */
export function withoutAccess(job: LiveJob): JobCaller {
  return { kind: 'job', id: jobPrincipalId(job.id), scopes: JOB_SCOPES, until: null, job };
}

/** The refusal for a job that uses its token on anything other than its own children and groups. */
export const ONLY_OWN_CHILDREN_REFUSAL = refuse('forbidden', 'a job may do this only to its own children and groups');

/**
 * Returns why the caller may not propose a command, or null if it may.
 * @param founding whether the proposal that contains the command has created the cluster
 */
export function permit<Command>(
  state: ClusterState,
  caller: Caller,
  rule: ProposalRule<Command>,
  command: Command,
  founding: 'founding' | 'founded',
): Refusal | null {
  const { kind, scope, system } = rule;
  if (caller.kind === 'system') {
    const isFirst = system === 'founding' && (founding === 'founding' || state.tokens.size === 0);
    return system === 'may' || isFirst ? null : refuse('forbidden', `only a client may propose ${kind}`);
  }
  if (scope === null) return refuse('forbidden', `only the cluster itself may propose ${kind}`);
  if (allows(caller.scopes, scope) || rule.permitAnyway?.(state, command, caller) === true) return null;
  return permitInProjects(state, caller, { ...rule, scope }, command);
}

function permitInProjects<Command>(
  state: ClusterState,
  caller: Exclude<Caller, { readonly kind: 'system' }>,
  { scope, projectsOf }: ProposalRule<Command> & { readonly scope: Scope },
  command: Command,
): Refusal | null {
  const needed = refuse('forbidden', `this needs the scope ${scope}`);
  if (caller.grants === undefined || caller.grants.length === 0) return needed;
  if (projectsOf === undefined) return refuse('forbidden', `this needs the scope ${scope} in the whole cluster`);
  const missing = projectsOf(state, command).find((project) => !allowsIn(caller, scope, project));
  if (missing === undefined) return null;
  return refuse('forbidden', `this needs the scope ${scope} in ${describeProject(caller, missing)}`);
}

/** Describes a project for a message, and names it only to callers that may see it. */
function describeProject(caller: Rights, project: string): string {
  if (isVisibleTo(caller, project)) return `the project ${project}`;
  return project === DEFAULT_NAME ? 'the project default, which applies when none is specified' : 'that project';
}

export function isAdmin(caller: Caller): boolean {
  return (caller.kind === 'token' || caller.kind === 'local') && caller.scopes.includes('admin');
}

/** Returns whether the caller is a token with rights only in some projects. */
export function isTokenLimitedToProjects(caller: Caller): boolean {
  return caller.kind === 'token' && (caller.grants ?? []).length > 0 && !allows(caller.scopes, 'jobs:read');
}

/**
 * Returns whether the caller has the scope in a project. Callers other than tokens always pass, because their rights
 * are checked elsewhere.
 */
export function mayIn(caller: Caller, scope: Scope, project: string): boolean {
  return caller.kind !== 'token' || allowsIn(caller, scope, project);
}

/** Returns whether the caller may learn that a project is in use. */
export function mayKnow(caller: Caller, project: string): boolean {
  return caller.kind !== 'token' || isVisibleTo(caller, project);
}

/** Refuses a new token that has scopes which its creator lacks, or that would outlive its creator. */
export function permitDelegation(
  caller: Caller,
  { scopes, grants = [], expiresAt }: Pick<TokenRecord, 'scopes' | 'grants' | 'expiresAt'>,
): Refusal | null {
  if (caller.kind === 'system') return null;
  for (const grant of grants) {
    const scope = scopeNotHeld(caller, grant);
    if (scope === null) continue;
    if (scope === 'admin') return refuse('forbidden', 'only an administrator can allow privileged services', 'grants');
    const where = `in the project ${grant.projects.join(', ')}`;
    return refuse('forbidden', `this needs the scope ${scope} ${where}, with the same limits or wider ones`, 'grants');
  }
  const missing = scopes.find((scope) => !allows(caller.scopes, scope));
  if (missing !== undefined)
    return refuse('forbidden', `the scope ${missing} cannot be granted by a token that does not have it`, 'scopes');
  if (caller.until !== null && (expiresAt === null || expiresAt > caller.until)) {
    return refuse('forbidden', 'a token must not outlive the token that creates it', 'ttl');
  }
  return null;
}

export interface JobRights extends Rights {
  /** The job's access to its project. It is absent if the job has not requested any. */
  readonly access?: JobAccess;
}

type Tokens = Pick<ClusterState, 'tokens' | 'cluster'>;

/** Returns what the token of a running job may do at this time. */
export function rightsOfJob(state: Tokens, { spec, plan, limits, submitterToken }: Job, at: Timestamp): JobRights {
  const inProject = { projects: [plan.project], scopes: JOB_SCOPES, ...limits };
  if (spec.access !== 'project') {
    return limits === undefined ? { scopes: JOB_SCOPES } : { scopes: [], grants: [inProject] };
  }
  const found = findSubmitter(state, submitterToken, at);
  if (found === null) return { scopes: [], grants: [inProject], access: { state: 'ended' } };
  const scopes = ROLES.submitter.filter((scope) => allowsIn(found.rights, scope, plan.project));
  return { scopes: [], grants: [{ ...inProject, scopes }], access: { state: 'granted', submitter: found.principal } };
}

function findSubmitter(
  { tokens, cluster }: Tokens,
  firstId: Job['submitterToken'],
  at: Timestamp,
): { readonly principal: Principal; readonly rights: Rights } | null {
  if (firstId === 'local') {
    return cluster?.auth === 'loopbackOpen' ? { principal: LOCAL, rights: { scopes: ['admin'] } } : null;
  }
  const token = firstId === undefined ? undefined : tokens.longestValid(firstId);
  if (token === undefined || (token.expiresAt ?? Infinity) <= at) return null;
  return { principal: { id: `token:${token.name}`, token: token.id, kind: 'token' }, rights: token };
}
