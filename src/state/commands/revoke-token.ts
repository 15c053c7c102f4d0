import type { TokenId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, oneOf, optional } from '../checks/checks.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { withCreated } from '../access/created-tokens.ts';
import { removeTokens } from '../cluster/remove-tokens.ts';
import { permitControl, refuseLastAdmin } from '../access/token-control.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Revokes a token of a client or a join token. */
export interface RevokeTokenCommand {
  readonly kind: 'revokeToken';
  readonly id: TokenId;
  /** Also the tokens that were created with it, directly or not. Absent: only this one. */
  readonly created?: 'revoke';
}

export const revokeToken: CommandDefinition<RevokeTokenCommand> = {
  kind: 'revokeToken',
  featuresOfFields: ({ created }) => [created !== undefined && 'tokenCreators'],
  isValid: fieldsOf<RevokeTokenCommand>({ id: isId, created: optional(oneOf('revoke')) }),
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
    const revoked = created === undefined ? new Set([id]) : withCreated(state, [id], own);
    const last = clusterHas(state, 'lastAdminProtection') ? refuseLastAdmin(state, revoked) : null;
    if (last !== null) return last;
    removeTokens(changes, revoked, token.createdWith);
    return DONE;
  },
};
