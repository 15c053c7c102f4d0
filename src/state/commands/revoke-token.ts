import type { TokenId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId, oneOf, optional } from '../checks/checks.ts';
import { levelOf } from '../tables/cluster-level.ts';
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

/** The level from which on the last token of an administrator stays. */
const KEEPS_LAST_ADMIN = 2;
/** The level from which on every token may revoke itself. */
const REVOKES_ITSELF = 2;
/** The level from which on a token can revoke only tokens whose rights it has. */
const PROTECTS_STRONGER = 3;

export const revokeToken: CommandDefinition<RevokeTokenCommand> = {
  kind: 'revokeToken',
  levelOfFields: ({ created }) => (created === undefined ? 1 : 2),
  isValid: fieldsOf<RevokeTokenCommand>({ id: isId, created: optional(oneOf('revoke')) }),
  scope: 'tokens:write',
  system: 'mayNot',
  permitAnyway: (state, { id }, caller) =>
    levelOf(state) >= REVOKES_ITSELF && caller.kind === 'token' && caller.token === id,
  audit({ id }, { tokens }) {
    const { name } = tokens.get(id) ?? {};
    return { action: 'revokeToken', kind: 'token', objects: name === undefined ? [id] : [id, name], count: 1 };
  },
  apply(changes, { id, created }, caller) {
    const { state } = changes;
    const { tokens, joinTokens } = state;
    const token = tokens.get(id) ?? joinTokens.get(id);
    if (token === undefined) return refuse('notFound', `no token has the id ${id}`);
    const isChecked = levelOf(state) >= PROTECTS_STRONGER && caller.kind === 'token' && caller.token !== id;
    const stronger = isChecked ? permitControl(caller, token) : null;
    if (stronger !== null) return stronger;
    if (!tokens.has(id)) {
      changes.put(joinTokens, id, null);
      return DONE;
    }
    // An administrator may replace a token and revoke the old one with the new one, which must stay.
    const own = 'token' in caller ? caller.token : null;
    const revoked = created === undefined ? new Set([id]) : withCreated(state, [id], own);
    const last = levelOf(state) >= KEEPS_LAST_ADMIN ? refuseLastAdmin(state, revoked) : null;
    if (last !== null) return last;
    removeTokens(changes, revoked, token.createdWith);
    return DONE;
  },
};
