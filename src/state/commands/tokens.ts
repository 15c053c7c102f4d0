import { shareHolder } from '../../access/auth.ts';
import { allows, SCOPES } from '../../access/grants.ts';
import { featuresOfGrants } from '../../access/job-access.ts';
import {
  type ChecksOf,
  isCount,
  isId,
  isName,
  isPositive,
  isTime,
  isTokenId,
  listOf,
  oneOf,
  optional,
  orNull,
  positiveUpTo,
  shape,
} from '../../base/checks.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import type { RunnerTerms } from '../../matching/hosted-runner.ts';
import type { WorkerTerms } from '../../matching/worker.ts';
import { type Caller, permitDelegation } from '../access/permissions.ts';
import { projectsIn, refuseSimilarProjects } from '../access/projects.ts';
import {
  handOverCreated,
  moveUses,
  permitControl,
  refuseLastAdmin,
  refuseLoginAsOwner,
  usesOf,
  withCreatedTokens,
} from '../access/tokens.ts';
import { isGrant, isLabels } from '../admission/field-checks.ts';
import { refuseWiderPriority } from '../admission/limited-jobs.ts';
import { refuseOverShare } from '../admission/quotas.ts';
import { removeTokens } from '../cluster/removal.ts';
import { type ChangeSet, DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

const isRunnerTerms = shape({
  protocol: oneOf('gitlab'),
  labels: isLabels,
  maxJobs: positiveUpTo(LIMITS.hostedRunnerJobs),
  waitMs: isCount,
} satisfies ChecksOf<RunnerTerms>);

const isWorkerTerms = shape({
  pool: isName,
  projects: optional(listOf(LIMITS.grantNames, isName)),
  uses: optional(isPositive),
} satisfies ChecksOf<WorkerTerms>);

export const createToken = defineLogCommand({
  kind: 'createToken',
  fields: {
    id: isTokenId,
    name: isName,
    /** SHA-256 of the secret part, hex. */
    hash: isId,
    /** The scopes that the token has in the whole cluster. */
    scopes: listOf(SCOPES.length, oneOf(...SCOPES)),
    /** The rights that the token has only in some projects, if any. */
    grants: optional(listOf(LIMITS.grants, isGrant)),
    expiresAt: orNull(isTime),
    runners: optional(isRunnerTerms),
    workers: optional(isWorkerTerms),
  },
  featuresOfFields: ({ grants, runners, workers }) => [
    ...(grants === undefined ? [] : featuresOfGrants(grants)),
    runners !== undefined && 'hostedRunners',
    workers !== undefined && 'workers',
  ],
  scope: 'tokens:write',
  system: 'founding',
  audit: ({ id, name }) => ({ action: 'createToken', kind: 'token', objects: [id, name], count: 1 }),
  apply(changes, { id, name, hash, scopes, grants, expiresAt, runners, workers }, caller) {
    const { tokens } = changes.state;
    const refusal =
      permitDelegation(caller, { scopes, expiresAt, ...(grants && { grants }) }) ??
      refuseWiderPriority(changes.state, caller, grants);
    if (refusal !== null) return refusal;
    if (runners !== undefined && !mayAddRunners(caller)) {
      return refuse(
        'forbidden',
        'a token for runners needs the scope cluster:write, because they get jobs of all projects',
      );
    }
    if (workers !== undefined && !mayAddRunners(caller)) {
      return refuse(
        'forbidden',
        'a token for workers needs the scope cluster:write, because they get the secrets of jobs',
      );
    }
    const known = tokens.get(id);
    if (known !== undefined)
      return known.hash === hash ? DONE : refuse('conflict', 'the id of the token is already in use');
    const provider = clusterHas(changes.state, 'reservedLoginNames') ? findProviderInName(changes.state, name) : null;
    if (provider !== null) {
      return refuse(
        'forbidden',
        `names that begin with ${provider}: are reserved for logins with that identity provider`,
        'name',
      );
    }
    const projects = grants === undefined ? workers?.projects : projectsIn(grants);
    const similar = projects === undefined ? null : refuseSimilarProjects(changes.state, caller, projects);
    if (similar !== null) return similar;
    const tooMany = refuseOverShare(changes.state, 'tokens', [shareHolder({ scopes, grants: grants ?? [] }), 1]);
    if (tooMany !== null) return tooMany;
    const createdWith = clusterHas(changes.state, 'tokenCreators') && caller.kind === 'token' ? caller.token : null;
    const origin = {
      ...(runners && { runners }),
      ...(workers && { workers: { ...workers, used: 0, present: 0 } }),
      ...(grants && { grants }),
      ...(createdWith && { createdWith }),
    };
    changes.put(tokens, id, { id, name, hash, scopes, ...origin, expiresAt });
    return DONE;
  },
});
export type CreateTokenCommand = CommandOf<typeof createToken>;

/** Returns the identity provider that the name of a token begins with, or null if there is none. */
function findProviderInName({ identityProviders }: ClusterState, name: string): string | null {
  const end = name.indexOf(':');
  const provider = name.slice(0, Math.max(end, 0));
  return identityProviders.has(provider) ? provider : null;
}

/** Returns whether the caller may create tokens for runners or workers. This needs the same scope as a join token. */
function mayAddRunners(caller: Caller): boolean {
  return caller.kind === 'system' || (caller.kind !== 'job' && allows(caller.scopes, 'cluster:write'));
}

/** Revokes a token of a client or a join token. */
export const revokeToken = defineLogCommand({
  kind: 'revokeToken',
  fields: {
    id: isTokenId,
    /** With `revoke`, the tokens that were created with this one, directly or indirectly, are revoked too. */
    created: optional(oneOf('revoke')),
  },
  featuresOfFields: ({ created }) => [created !== undefined && 'tokenCreators'],
  scope: 'tokens:write',
  system: 'mayNot',
  permitAnyway: (state, { id }, caller) =>
    clusterHas(state, 'selfRevocation') && caller.kind === 'token' && caller.token === id,
  audit({ id }, { tokens }) {
    const { name } = tokens.get(id) ?? {};
    return { action: 'revokeToken', kind: 'token', objects: name === undefined ? [id] : [id, name], count: 1 };
  },
  apply(changes, { id, created }, caller) {
    const { state } = changes;
    const { tokens, joinTokens } = state;
    const token = tokens.get(id) ?? joinTokens.get(id);
    if (token === undefined) return refuse('notFound', `no token has the id ${id}`);
    const isChecked = clusterHas(state, 'strongerTokenProtection') && caller.kind === 'token' && caller.token !== id;
    const stronger = isChecked ? permitControl(caller, token) : null;
    if (stronger !== null) return stronger;
    if (!tokens.has(id)) {
      changes.put(joinTokens, id, null);
      return DONE;
    }
    // An administrator may replace a token and revoke the old one with the new one, which must stay.
    const own = 'token' in caller ? caller.token : null;
    const revoked = created === undefined ? new Set([id]) : withCreatedTokens(state, [id], own);
    const last = clusterHas(state, 'lastAdminProtection') ? refuseLastAdmin(state, revoked) : null;
    if (last !== null) return last;
    removeTokens(changes, revoked, token.createdWith);
    return DONE;
  },
});

/**
 * Replaces a token by a new one with the same name and rights. Everything that used the old token moves to the new one.
 */
export const rotateToken = defineLogCommand({
  kind: 'rotateToken',
  fields: {
    id: isTokenId,
    newId: isTokenId,
    /** SHA-256 of the secret part of the new token, hex. */
    hash: isId,
    /** The expiry of the new token. By default it is that of the old one. */
    expiresAt: optional(isTime),
    /** How long the old token stays valid. By default it is revoked at once. */
    graceMs: optional(positiveUpTo(LIMITS.tokenGraceMaxMs)),
  },
  feature: 'tokenRotation',
  scope: 'tokens:write',
  system: 'mayNot',
  audit({ id, newId }, { tokens }) {
    const { name } = tokens.get(id) ?? {};
    return {
      action: 'rotateToken',
      kind: 'token',
      objects: [id, newId, ...(name === undefined ? [] : [name])],
      count: 1,
    };
  },
  apply(changes, command, caller) {
    const { state, now } = changes;
    const { tokens, joinTokens } = state;
    const { id, newId, hash, graceMs } = command;
    if (tokens.has(newId) || joinTokens.has(newId)) return refuse('conflict', 'the id of the token is already in use');
    const old = tokens.get(id);
    if (old === undefined) return refuse('notFound', `no token has the id ${id}`);
    if (old.workers?.uses !== undefined && graceMs !== undefined) {
      return refuse('notSupported', 'grace: two valid tokens would double the uses that are left', 'grace');
    }
    const { expiresAt = old.expiresAt } = command;
    const refusal =
      refuseRotation(changes, caller, old, expiresAt) ??
      (graceMs === undefined ? null : refuseOverShare(state, 'tokens', [shareHolder(old), 1]));
    if (refusal !== null) return refusal;
    const { createdWith: _, firstId = id, ...same } = old;
    const createdWith = chooseCreator(state, caller, old);
    handOverCreated(changes, new Set([id]), newId);
    changes.put(tokens, newId, { ...same, id: newId, hash, expiresAt, firstId, ...(createdWith && { createdWith }) });
    moveUses(changes, id, newId);
    const until = Math.min(old.expiresAt ?? Infinity, now.at + (graceMs ?? 0));
    const emptied = old.workers && { workers: { ...old.workers, present: 0 } };
    changes.put(tokens, id, until > now.at ? { ...old, ...emptied, createdWith: newId, expiresAt: until } : null);
    return DONE;
  },
});
export type RotateTokenCommand = CommandOf<typeof rotateToken>;

/**
 * Returns why the caller may not rotate a token, or null. The caller receives the new token, so it must be allowed to
 * create it.
 */
function refuseRotation(
  { state, now }: ChangeSet,
  caller: Caller,
  old: TokenRecord,
  expiresAt: Timestamp | null,
): Refusal | null {
  if (old.provider !== undefined) return refuse('notSupported', 'the token of a login cannot be rotated: log in again');
  if (expiresAt !== null && expiresAt <= now.at) {
    return refuse('invalidRequest', `ttl: the token ${old.id} has expired, so the new one needs a ttl`, 'ttl');
  }
  const { schedules, ofLayers } = usesOf(state, new Set([old.id]));
  const hasLastingUses = schedules.length > 0 || ofLayers.some(({ isLasting }) => isLasting);
  return (
    (caller.kind === 'token' ? permitControl(caller, old) : null) ??
    permitDelegation(caller, { scopes: [], expiresAt }) ??
    refuseWiderPriority(state, caller, old.grants) ??
    (hasLastingUses ? refuseLoginAsOwner(state, caller) : null) ??
    (expiresAt === null ? null : refuseLastAdmin(state, new Set([old.id])))
  );
}

/**
 * Returns the creator of the new token. This is the caller, so that revoking what the caller created includes the new
 * token, unless the token would thereby become its own creator.
 */
function chooseCreator(state: ClusterState, caller: Caller, old: TokenRecord): TokenId | undefined {
  const own = caller.kind === 'token' ? caller.token : null;
  return own === null || withCreatedTokens(state, [old.id], null).has(own) ? old.createdWith : own;
}

/**
 * Creates a token with all rights after all others were lost. The proposing node has checked that the requester can
 * read its data folder.
 */
export const recoverToken = defineLogCommand({
  kind: 'recoverToken',
  fields: {
    id: isTokenId,
    /** SHA-256 of the secret part, hex. */
    hash: isId,
  },
  feature: 'tokenRecovery',
  scope: null,
  system: 'may',
  audit: ({ id }) => ({ action: 'recoverToken', kind: 'token', objects: [id], principal: 'recovery' }),
  apply(changes, { id, hash }) {
    const { tokens } = changes.state;
    const known = tokens.get(id);
    if (known !== undefined)
      return known.hash === hash ? DONE : refuse('conflict', 'the id of the token is already in use');
    changes.put(tokens, id, { id, name: 'recovered', hash, scopes: ['admin'], expiresAt: null });
    return DONE;
  },
});
