import type { Timestamp } from '../../base/time.ts';
import { allows, JOB_SCOPES, jobPrincipalId, type Principal, type Scope } from '../../access/auth.ts';
import { allowsIn, type Grant, isVisibleTo, type Rights, scopeNotHeld } from '../../access/grants.ts';
import { unreachable } from '../../base/errors.ts';
import type { TokenId } from '../../base/ids.ts';
import type { LiveJob } from '../../jobs/job.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { storedKind } from '../stored-names.ts';

/**
 * Who proposes, as the replicated state knows them. Of what the proposal says about them, only the token's id counts.
 */
export type Asker =
  | {
      readonly kind: 'token' | 'local';
      readonly id: string;
      /** Null: local. */
      readonly token: TokenId | null;
      readonly scopes: readonly Scope[];
      readonly grants?: readonly Grant[];
      /** Null: it does not expire. */
      readonly until: Timestamp | null;
    }
  | JobAsker
  | { readonly kind: 'system'; readonly id: 'system' };

/** A job that uses the token in its environment. */
export interface JobAsker {
  readonly kind: 'job';
  readonly id: string;
  readonly scopes: readonly Scope[];
  readonly until: null;
  readonly job: LiveJob;
}

/** Who may propose commands of one kind. */
export interface ProposalRule<Command = never> {
  readonly kind: string;
  /** The scope that a client needs; null: no client may. */
  readonly scope: Scope | null;
  /** `founding`: the cluster itself may only while it has no tokens, or in the proposal that creates it. */
  readonly system: 'may' | 'mayNot' | 'founding';
  /**
   * The projects of what the command creates, changes or uses. A token that is limited to projects needs the scope in all
   * of them. What does not exist has none. Absent: the command concerns the whole cluster.
   */
  readonly projectsOf?: (state: ClusterState, command: Command) => readonly string[];
  /** Whether the asker may do it without the scope. Absent: never. */
  readonly permitAnyway?: (state: ClusterState, command: Command, asker: Asker) => boolean;
}

export function identify(state: ClusterState, principal: Principal, at: Timestamp): Asker | Refusal {
  switch (principal.kind) {
    case 'system':
      return { kind: 'system', id: 'system' };
    case 'local':
      if (state.cluster?.auth !== 'loopbackOpen') return refuse('unauthenticated', 'this cluster asks for a token');
      return { kind: 'local', id: 'local', token: null, scopes: ['admin'], until: null };
    case 'token':
      return identifyToken(state, principal, at);
    case 'job':
      return identifyJob(state, principal);
    default:
      return unreachable(principal.kind);
  }
}

function identifyToken(state: ClusterState, principal: Principal, at: Timestamp): Asker | Refusal {
  const token = principal.token === null ? undefined : state.tokens.get(principal.token);
  if (token === undefined) return refuse('unauthenticated', 'the token is not known to this cluster');
  if (token.expiresAt !== null && token.expiresAt <= at) return refuse('tokenExpired', 'the token has expired');
  const { id, name, scopes, grants = [], expiresAt } = token;
  return { kind: 'token', id: `token:${name}`, token: id, scopes, grants, until: expiresAt };
}

/** Only the current attempt: its token ends with it. */
function identifyJob({ jobs }: ClusterState, { job: attempt }: Principal): Asker | Refusal {
  const job = attempt === undefined ? undefined : jobs.get(attempt.id);
  const isLive = job?.state === 'assigned' || job?.state === 'running';
  if (!isLive || job.current.attempt !== attempt?.attempt) {
    return refuse('unauthenticated', 'the attempt that this token belongs to has ended');
  }
  return { kind: 'job', id: jobPrincipalId(job.id), scopes: JOB_SCOPES, until: null, job };
}

export const NOT_OWN = refuse('forbidden', 'a job may do this only with its own children and groups');

/** @param founding whether the proposal with the command has created the cluster */
export function permit<Command>(
  state: ClusterState,
  asker: Asker,
  rule: ProposalRule<Command>,
  command: Command,
  founding: 'founding' | 'founded',
): Refusal | null {
  const { kind, scope, system } = rule;
  if (asker.kind === 'system') {
    const isFirst = system === 'founding' && (founding === 'founding' || state.tokens.size === 0);
    return system === 'may' || isFirst ? null : refuse('forbidden', `${storedKind(kind)} needs a principal`);
  }
  if (scope === null) return refuse('forbidden', `${storedKind(kind)} is for the cluster itself`);
  if (allows(asker.scopes, scope) || rule.permitAnyway?.(state, command, asker) === true) return null;
  return permitInProjects(state, asker, { ...rule, scope }, command);
}

function permitInProjects<Command>(
  state: ClusterState,
  asker: Exclude<Asker, { readonly kind: 'system' }>,
  { scope, projectsOf }: ProposalRule<Command> & { readonly scope: Scope },
  command: Command,
): Refusal | null {
  const needed = refuse('forbidden', `this needs the scope ${scope}`);
  if (asker.kind !== 'token' || asker.grants === undefined || asker.grants.length === 0) return needed;
  if (projectsOf === undefined) return refuse('forbidden', `this needs the scope ${scope} in the whole cluster`);
  const missing = projectsOf(state, command).find((project) => !allowsIn(asker, scope, project));
  if (missing === undefined) return null;
  return refuse('forbidden', `this needs the scope ${scope} in ${describeProject(asker, missing)}`);
}

/** Only callers who may see a project get its name. */
function describeProject(asker: Rights, project: string): string {
  if (isVisibleTo(asker, project)) return `the project ${project}`;
  return project === DEFAULT_NAME ? 'the project default, which is meant when none is named' : 'that project';
}

/** Whether it is a token with rights only in some projects. */
export function isLimited(asker: Asker): boolean {
  return asker.kind === 'token' && (asker.grants ?? []).length > 0 && !allows(asker.scopes, 'jobs:read');
}

/** Whether the asker has the scope in a project. What a job may do is decided elsewhere. */
export function mayIn(asker: Asker, scope: Scope, project: string): boolean {
  return asker.kind !== 'token' || allowsIn(asker, scope, project);
}

/** Whether the asker may learn that a project is in use. */
export function mayKnow(asker: Asker, project: string): boolean {
  return asker.kind !== 'token' || isVisibleTo(asker, project);
}

/** A token can create only tokens with scopes that it has itself, and none that outlives it. */
export function permitDelegation(
  asker: Asker,
  { scopes, grants = [], expiresAt }: Pick<TokenRecord, 'scopes' | 'grants' | 'expiresAt'>,
): Refusal | null {
  if (asker.kind === 'system') return null;
  for (const grant of grants) {
    const scope = scopeNotHeld(asker, grant);
    if (scope === null) continue;
    const where = `in the project ${grant.projects.join(', ')}`;
    return refuse('forbidden', `this needs the scope ${scope} ${where}, with the same limits or wider ones`, 'grants');
  }
  const missing = scopes.find((scope) => !allows(asker.scopes, scope));
  if (missing !== undefined) return refuse('forbidden', `the scope ${missing} is not yours to give`, 'scopes');
  if (asker.until !== null && (expiresAt === null || expiresAt > asker.until)) {
    return refuse('forbidden', 'a token must not outlive the one that makes it', 'ttl');
  }
  return null;
}
