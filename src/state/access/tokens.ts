import type { Principal } from '../../access/auth.ts';
import { allows, type Rights, type Scope, scopeNotHeld } from '../../access/grants.ts';
import type { TokenId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Schedule } from '../../schedules/schedule.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { hooksOf, type TokenUse } from '../tables/layer-hooks.ts';
import type { JoinTokenRecord, RunnerRecord, TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import type { Caller } from './permissions.ts';

/** This file defines how tokens depend on each other, which of them a caller may revoke, and what ends with them. */

interface Created {
  readonly id: TokenId;
  readonly createdWith?: TokenId;
}

/**
 * Returns the given tokens and all tokens and join tokens that were created with them, directly or indirectly. The
 * token `kept` and the tokens that it created are left out.
 */
export function withCreatedTokens(
  { tokens, joinTokens }: ClusterState,
  ids: Iterable<TokenId>,
  kept: TokenId | null,
): ReadonlySet<TokenId> {
  const all: readonly Created[] = [...tokens.values(), ...joinTokens.values()];
  const createdWith = Map.groupBy(all, (token) => token.createdWith);
  const found = new Set(ids);
  // The loop also visits the ids that it adds, and so finds indirectly created tokens.
  for (const parent of found) {
    for (const { id } of createdWith.get(parent) ?? []) if (id !== kept) found.add(id);
  }
  return found;
}

/**
 * Records `creator` as the creator of all tokens that were created with one of `ids`. If it is undefined, they have no
 * creator afterwards.
 */
export function handOverCreated(changes: ChangeSet, ids: ReadonlySet<TokenId>, creator: TokenId | undefined): void {
  const { tokens, joinTokens } = changes.state;
  const isOrphan = ({ createdWith }: Created): boolean => createdWith !== undefined && ids.has(createdWith);
  for (const token of tokens.values()) if (isOrphan(token)) changes.put(tokens, token.id, withCreator(token, creator));
  for (const token of joinTokens.values())
    if (isOrphan(token)) changes.put(joinTokens, token.id, withCreator(token, creator));
}

function withCreator<One extends Created>({ createdWith: _, ...rest }: One, creator: TokenId | undefined) {
  return creator === undefined ? rest : { ...rest, createdWith: creator };
}

/**
 * Refuses to revoke or rotate a token that has rights which the caller lacks, so that no token can lock out a stronger
 * one.
 */
export function permitControl(caller: Rights, token: TokenRecord | JoinTokenRecord): Refusal | null {
  const missing = scopeLacked(caller, token);
  if (missing === null) return null;
  return refuse('forbidden', `the token ${token.id} has rights that yours lacks: this needs the scope ${missing}`);
}

function scopeLacked(caller: Rights, token: TokenRecord | JoinTokenRecord): Scope | null {
  const isForMachines = !('scopes' in token) || token.runners !== undefined || token.workers !== undefined;
  const { scopes = [], grants = [] }: Partial<Rights> = 'scopes' in token ? token : {};
  const needed: readonly Scope[] = isForMachines ? [...scopes, 'cluster:write'] : scopes;
  const inCluster = needed.find((scope) => !allows(caller.scopes, scope));
  return inCluster ?? grants.map((grant) => scopeNotHeld(caller, grant)).find((scope) => scope !== null) ?? null;
}

/**
 * Refuses to end these tokens if that would remove the last administrator token without an expiry. A cluster that is
 * open on loopback needs no such token.
 */
export function refuseLastAdmin({ cluster, tokens }: ClusterState, ending: ReadonlySet<TokenId>): Refusal | null {
  const isAdmin = ({ scopes, expiresAt }: TokenRecord): boolean => scopes.includes('admin') && expiresAt === null;
  const admins = [...tokens.values()].filter(isAdmin);
  const isLast = cluster?.auth === 'required' && admins.length > 0 && admins.every(({ id }) => ending.has(id));
  return isLast ? refuse('conflict', 'no admin token without an expiry would remain: create one first') : null;
}

/**
 * Refuses a login as the owner of long-lived work, such as a schedule or a GitLab connection. A login expires after
 * some hours, and the work would stop with it.
 */
export function refuseLoginAsOwner(state: ClusterState, caller: Caller): Refusal | null {
  if (!clusterHas(state, 'schedulesRefuseLogins') || caller.kind !== 'token' || !isOfLogin(state, caller.token))
    return null;
  const remedy = 'use a token that an administrator created with: quorate token create';
  return refuse('forbidden', `a schedule would stop when your login expires: ${remedy}`);
}

/** Returns whether a token is that of a login, or was created with one, directly or indirectly. */
function isOfLogin({ tokens }: ClusterState, id: TokenId | null): boolean {
  for (let token = tokens.get(id as TokenId); token !== undefined; token = tokens.get(token.createdWith as TokenId)) {
    if (token.provider !== undefined) return true;
  }
  return false;
}

/** The records that work with the rights of a token without a request, and therefore stop when it ends. */
export interface TokenUses {
  readonly schedules: readonly Schedule[];
  readonly ofLayers: readonly TokenUse[];
  readonly runners: readonly RunnerRecord[];
}

export function usesOf(state: ClusterState, ids: ReadonlySet<TokenId>): TokenUses {
  const { schedules, runners } = state;
  const isUsed = (token: TokenId | null = null): boolean => token !== null && ids.has(token);
  return {
    schedules: [...schedules.values()].filter(({ owner }) => isUsed(owner.token)),
    ofLayers: hooksOf(state).flatMap((layer) => layer.usesOfTokens?.(state, ids) ?? []),
    runners: [...runners.values()].filter(({ hosted, worker }) => isUsed((hosted ?? worker)?.token)),
  };
}

/** Moves everything that uses the token `from` to the token `to`, which has the same name and rights. */
export function moveUses(changes: ChangeSet, from: TokenId, to: TokenId): void {
  const { state, now } = changes;
  const moved = (principal: Principal): Principal =>
    principal.token === from ? { ...principal, token: to } : principal;
  for (const schedule of state.schedules.values()) {
    const { owner, buffered } = schedule;
    // A buffered firing belongs to the token that triggered it, which need not be the owner.
    if (owner.token !== from && buffered?.by.token !== from) continue;
    const waiting = buffered && { ...buffered, by: moved(buffered.by) };
    changes.putSchedule({ ...schedule, owner: moved(owner), buffered: waiting, index: now.index });
  }
  for (const layer of hooksOf(state)) layer.moveToken?.(changes, from, to);
  for (const runner of usesOf(state, new Set([from])).runners) {
    if (runner.hosted) changes.putRunner({ ...runner, hosted: { ...runner.hosted, token: to } });
    if (runner.worker) changes.putRunner({ ...runner, worker: { ...runner.worker, token: to } });
  }
  for (const [id, credential] of state.workerCredentials)
    if (credential.token === from) changes.put(state.workerCredentials, id, { ...credential, token: to });
}
