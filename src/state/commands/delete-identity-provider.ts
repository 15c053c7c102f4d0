import { refuse } from '../../base/refusal.ts';
import { isId } from '../checks/checks.ts';
import { withCreated } from '../access/created-tokens.ts';
import { removeTokens } from '../cluster/remove-tokens.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Also revokes the tokens that identities of the provider have, and those that they created. */
export interface DeleteIdentityProviderCommand {
  readonly kind: 'deleteIdentityProvider';
  readonly name: string;
}

export const deleteIdentityProvider: CommandDefinition<DeleteIdentityProviderCommand> = {
  kind: 'deleteIdentityProvider',
  feature: 'identities',
  isValid: fieldsOf<DeleteIdentityProviderCommand>({ name: isId }),
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'deleteIdentityProvider', kind: 'identityProvider', objects: [name] }),
  apply(changes, { name }) {
    const { state } = changes;
    const { identityProviders, tokens } = state;
    if (!identityProviders.has(name)) return refuse('notFound', `there is no identity provider ${name}`);
    changes.put(identityProviders, name, null);
    const own = [...tokens.values()].filter(({ provider }) => provider === name).map(({ id }) => id);
    removeTokens(changes, withCreated(state, own, null));
    return DONE;
  },
};
