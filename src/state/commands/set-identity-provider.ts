import { SCOPES } from '../../access/auth.ts';
import {
  type IdentityProvider,
  type IdentityRule,
  LOGIN_FLOWS,
  type LoginSettings,
} from '../../access/identity-provider.ts';
import { featuresOfGrants } from '../../access/job-access.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { projectsIn, refuseSimilarProjects } from '../access/similar-projects.ts';
import {
  type ChecksOf,
  isId,
  isName,
  isPositive,
  isString,
  listOf,
  oneOf,
  optional,
  recordOf,
  shape,
  textOf,
} from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { isGrant } from '../checks/field-checks.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Creates an identity provider, or replaces the one of this name. */
export interface SetIdentityProviderCommand extends Omit<IdentityProvider, 'index'> {
  readonly kind: 'setIdentityProvider';
}

const isRule = shape({
  claims: recordOf(isString),
  scopes: listOf(SCOPES.length, oneOf(...SCOPES)),
  grants: listOf(LIMITS.grants, isGrant),
} satisfies ChecksOf<IdentityRule>);

const isLogin = shape({
  clientId: isName,
  scope: isName,
  clientSecret: optional(isName),
  flow: optional(oneOf(...LOGIN_FLOWS)),
  redirectUri: optional(isName),
} satisfies ChecksOf<LoginSettings>);

export const setIdentityProvider: CommandDefinition<SetIdentityProviderCommand> = {
  kind: 'setIdentityProvider',
  feature: 'identities',
  featuresOfFields: ({ login, rules }) => [
    ...featuresOfGrants(rules.flatMap(({ grants }) => grants)),
    (login?.clientSecret ?? login?.flow ?? login?.redirectUri) !== undefined && 'loginOptions',
  ],
  isValid: fieldsOf<SetIdentityProviderCommand>({
    name: isId,
    issuer: isName,
    audience: isName,
    login: optional(isLogin),
    keys: optional(textOf(LIMITS.identityKeysLength)),
    ca: optional(textOf(LIMITS.identityKeysLength)),
    ttlMs: isPositive,
    rules: listOf(LIMITS.identityRules, isRule),
  }),
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setIdentityProvider', kind: 'identityProvider', objects: [name] }),
  apply(changes, { name, issuer, audience, login, keys, ca, ttlMs, rules }, caller) {
    const { identityProviders, tokens } = changes.state;
    const known = identityProviders.get(name);
    const other = [...identityProviders.values()].find((one) => one.issuer === issuer && one.name !== name);
    if (other !== undefined) {
      return refuse('conflict', `the identity provider ${other.name} has this issuer: add the rules there`, 'issuer');
    }
    if (known === undefined && identityProviders.size >= LIMITS.identityProviders) {
      const message = `the cluster has ${LIMITS.identityProviders} identity providers (identityProviders)`;
      return refuse('tooManyRequests', message);
    }
    const namesake = [...tokens.values()].find((token) => token.name.startsWith(`${name}:`));
    if (known === undefined && namesake !== undefined) {
      const what = `the token ${namesake.name} could be mistaken for a login with this provider`;
      return refuse('conflict', `${what}: revoke it, or choose another name`, 'name');
    }
    const similar = refuseSimilarProjects(changes.state, caller, projectsIn(rules.flatMap(({ grants }) => grants)));
    if (similar !== null) return similar;
    const given = { ...(login && { login }), ...(keys !== undefined && { keys }), ...(ca !== undefined && { ca }) };
    const settings = { name, issuer, audience, ...given, ttlMs, rules };
    changes.put(identityProviders, name, { ...settings, index: changes.now.index });
    return known === undefined ? DONE : { ok: true, existed: true };
  },
};
