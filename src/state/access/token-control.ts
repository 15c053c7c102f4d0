import { allows, type Scope } from '../../access/auth.ts';
import { type Rights, scopeNotHeld } from '../../access/grants.ts';
import type { TokenId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { JoinTokenRecord, TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/** Which tokens a caller may revoke or replace. */

/** A token controls only tokens that it could have created, so that it cannot lock out a stronger one. */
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
 * Refuses to end these tokens if an administrator is among them, and none is left that does not expire. A cluster that is
 * open on loopback needs none.
 */
export function refuseLastAdmin({ cluster, tokens }: ClusterState, ending: ReadonlySet<TokenId>): Refusal | null {
  const isAdmin = ({ scopes, expiresAt }: TokenRecord): boolean => scopes.includes('admin') && expiresAt === null;
  const admins = [...tokens.values()].filter(isAdmin);
  const isLast = cluster?.auth === 'required' && admins.length > 0 && admins.every(({ id }) => ending.has(id));
  return isLast ? refuse('conflict', 'no admin token without an expiry would remain: create one first') : null;
}
