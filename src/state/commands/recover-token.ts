import type { TokenId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * Creates a token with all rights for a person who can read the data folder of a member, after all others were lost. Its
 * node has checked that.
 */
export interface RecoverTokenCommand {
  readonly kind: 'recoverToken';
  readonly id: TokenId;
  /** SHA-256 of the secret part, hex. */
  readonly hash: string;
}

export const recoverToken: CommandDefinition<RecoverTokenCommand> = {
  kind: 'recoverToken',
  feature: 'tokenRecovery',
  isValid: fieldsOf<RecoverTokenCommand>({ id: isId, hash: isId }),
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
};
