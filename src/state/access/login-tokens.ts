import type { TokenId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { Caller } from './permissions.ts';
import type { ClusterState } from '../tables/state.ts';

/** A login ends after some hours, and the schedules that it created would end with it. */
export function refuseLogin(state: ClusterState, caller: Caller): Refusal | null {
  if (!clusterHas(state, 'schedulesRefuseLogins') || caller.kind !== 'token' || !isOfLogin(state, caller.token))
    return null;
  const remedy = 'use a token that an administrator created with: quorate token create';
  return refuse('forbidden', `a schedule would stop when your login expires: ${remedy}`);
}

/** Whether it is the token of a login, or was created with one. */
function isOfLogin({ tokens }: ClusterState, id: TokenId | null): boolean {
  for (let token = tokens.get(id as TokenId); token !== undefined; token = tokens.get(token.createdWith as TokenId)) {
    if (token.provider !== undefined) return true;
  }
  return false;
}
