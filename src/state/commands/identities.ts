import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { shareHolder } from '../../access/auth.ts';
import { SCOPES } from '../../access/grants.ts';
import { type IdentityRule, LOGIN_FLOWS, type LoginSettings, rightsOf } from '../../access/identity-provider.ts';
import { featuresOfGrants } from '../../access/job-access.ts';
import type { SigningKey } from '../../access/signing-key.ts';
import {
  type ChecksOf,
  isCount,
  isId,
  isName,
  isPositive,
  isString,
  isTime,
  isTokenId,
  listOf,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
  textUpTo,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { projectsIn, refuseSimilarProjects } from '../access/projects.ts';
import { withCreatedTokens } from '../access/tokens.ts';
import { isGrant } from '../admission/field-checks.ts';
import { chargedTo, refuseOverShare } from '../admission/quotas.ts';
import { removeTokens } from '../cluster/removal.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

/**
 * This file has the commands for OpenID Connect in both directions: logins to this cluster through identity providers,
 * and the identity tokens with which its jobs log in to other systems.
 */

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

/** Creates an identity provider, or replaces the one of this name. */
export const setIdentityProvider = defineLogCommand({
  kind: 'setIdentityProvider',
  fields: {
    name: isId,
    issuer: isName,
    audience: isName,
    login: optional(isLogin),
    keys: optional(textUpTo(LIMITS.identityKeysLength)),
    ca: optional(textUpTo(LIMITS.identityKeysLength)),
    ttlMs: isPositive,
    rules: listOf(LIMITS.identityRules, isRule),
  },
  feature: 'identities',
  featuresOfFields: ({ login, rules }) => [
    ...featuresOfGrants(rules.flatMap(({ grants }) => grants)),
    (login?.clientSecret ?? login?.flow ?? login?.redirectUri) !== undefined && 'loginOptions',
  ],
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setIdentityProvider', kind: 'identityProvider', objects: [name] }),
  apply(changes, { name, issuer, audience, login, keys, ca, ttlMs, rules }, caller) {
    const { identityProviders, tokens } = changes.state;
    const known = identityProviders.get(name);
    const other = [...identityProviders.values()].find(
      (provider) => provider.issuer === issuer && provider.name !== name,
    );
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
});

/** Deletes an identity provider. Also revokes the tokens of its identities, and the tokens that those created. */
export const deleteIdentityProvider = defineLogCommand({
  kind: 'deleteIdentityProvider',
  fields: { name: isId },
  feature: 'identities',
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'deleteIdentityProvider', kind: 'identityProvider', objects: [name] }),
  apply(changes, { name }) {
    const { state } = changes;
    const { identityProviders, tokens } = state;
    if (!identityProviders.has(name)) return refuse('notFound', `there is no identity provider ${name}`);
    changes.put(identityProviders, name, null);
    const own = [...tokens.values()].filter(({ provider }) => provider === name).map(({ id }) => id);
    removeTokens(changes, withCreatedTokens(state, own, null));
    return DONE;
  },
});

/**
 * Creates the token that an identity token is exchanged for. The node that proposes it has verified the signature. What
 * the token may do is decided here, from the rules in the state.
 */
export const exchangeToken = defineLogCommand({
  kind: 'exchangeToken',
  fields: {
    /**
     * The id of the new token. It is derived from the identity token, so that the same identity token always leads to
     * the same token.
     */
    id: isTokenId,
    /** SHA-256 of the secret part, hex. */
    hash: isId,
    provider: isId,
    /** The `index` of the provider as the node knew it, so that no node uses settings that were changed. */
    index: isCount,
    subject: textUpTo(LIMITS.identityTokenLength),
    claims: recordOf(listOf(LIMITS.identityTokenLength, isString)),
    /** When the identity token expires. */
    until: isTime,
  },
  feature: 'identities',
  scope: null,
  system: 'may',
  audit: ({ id, provider, subject }) => ({
    action: 'exchangeToken',
    kind: 'token',
    objects: [id],
    effect: 'createOnly',
    // Pipelines exchange tokens all the time, so these entries stay out of the chain of settings.
    chain: 'access',
    principal: `identity:${provider}:${subject}`.slice(0, LIMITS.nameLength).toWellFormed(),
  }),
  apply(changes, command): CommandResult {
    const { now, state } = changes;
    const { tokens, exchanges } = state;
    const { id, hash, until } = command;
    if (exchanges.has(id)) {
      const { expiresAt = null } = tokens.get(id) ?? {};
      if (expiresAt !== null && expiresAt > now.at) return { ok: true, existed: true };
      return refuse('identityRefused', 'the token for this identity token has expired or was revoked: get a new one');
    }
    const usableUntil = until + LIMITS.clockDifferenceMs;
    if (usableUntil <= now.at) return refuse('identityRefused', 'the identity token has expired');
    const token = deriveToken(changes, command);
    if (isRefusal(token)) return token;
    const identity = hashIdentity(command);
    const project = shareHolder(token);
    const refusal = refuseOverShare(state, 'exchangedTokens', [project, 1]) ?? refuseSubject(state, identity);
    if (refusal !== null) return refusal;
    changes.put(tokens, id, { id, hash, ...token });
    changes.put(exchanges, id, {
      identity,
      until: Math.max(usableUntil, token.expiresAt),
      ...chargedTo(state, project),
    });
    return DONE;
  },
});
type ExchangeTokenCommand = CommandOf<typeof exchangeToken>;

/** Returns a hash of the provider and the subject, because subjects can be too long to be stored with each token. */
function hashIdentity({ provider, subject }: ExchangeTokenCommand): string {
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify([provider, subject]))));
}

function refuseSubject({ exchanges }: ClusterState, identity: string): Refusal | null {
  const each = LIMITS.exchangedTokensEach;
  if (exchanges.by.identity.of(identity).size < each) return null;
  return refuse('tooManyRequests', `${each} identity tokens of this subject are in use (exchangedTokensEach)`);
}

function deriveToken(
  { state, now }: ChangeSet,
  { provider: name, index, subject, claims, until }: ExchangeTokenCommand,
): (Omit<TokenRecord, 'id' | 'hash'> & { readonly expiresAt: Timestamp }) | Refusal {
  const provider = state.identityProviders.get(name);
  if (provider?.index !== index) return refuse('conflict', 'the identity provider was changed meanwhile: try again');
  const { scopes, grants } = rightsOf(provider.rules, claims);
  if (scopes.length === 0 && grants.length === 0) {
    return refuse('forbidden', `no rule of the identity provider ${name} matches the claims of ${subject}`);
  }
  if (grants.length > LIMITS.grants) {
    return refuse('tooLarge', `the rules that match give more than ${LIMITS.grants} grants (grants)`);
  }
  const expiresAt = Math.min(Math.max(now.at + provider.ttlMs, until), now.at + LIMITS.exchangedTokenTtlMaxMs);
  return {
    // `slice` may split a surrogate pair, which would not survive encoding, so `toWellFormed` replaces the lone half.
    name: `${name}:${subject}`.slice(0, LIMITS.nameLength).toWellFormed(),
    scopes,
    ...(grants.length > 0 && { grants }),
    provider: name,
    expiresAt,
  };
}

/**
 * How long a replaced signing key stays published. Clocks may differ, and other systems accept a token for some minutes
 * after its expiry.
 */
const PUBLISHED_MS = 2 * LIMITS.identityTtlMs;

export const isSigningKey = shape({ id: isId, x: isId, y: isId, sealed: isName } satisfies ChecksOf<
  Omit<SigningKey, 'until'>
>);

/** Sets the address by which other systems know this cluster when they check the identity of its jobs. */
export const setIssuerUrl = defineLogCommand({
  kind: 'setIssuerUrl',
  fields: {
    /** The new issuer. With null, jobs have no identity, and the identities that they had are no longer accepted. */
    issuer: orNull(
      shape({
        url: isName,
        /** The key that signs from now on. Tokens that the previous key has signed stay valid. */
        key: isSigningKey,
      }),
    ),
  },
  feature: 'identities',
  scope: 'cluster:write',
  system: 'mayNot',
  audit: () => ({ action: 'setVoterPolicy', kind: 'cluster', objects: [] }),
  apply(changes, { issuer }) {
    const { state, now } = changes;
    const { cluster, signingKeys } = state;
    if (cluster === null) return refuse('wrongState', 'there is no cluster yet');
    if (issuer === null) {
      removeIssuer(changes);
      return DONE;
    }
    const { url, key } = issuer;
    if (!signingKeys.has(key.id) && signingKeys.size >= LIMITS.signingKeys) {
      const message = `the key was recently changed ${LIMITS.signingKeys} times (signingKeys): try again later`;
      return refuse('tooManyRequests', message);
    }
    const until = now.at + PUBLISHED_MS;
    for (const [id, known] of signingKeys) if (known.until === null) changes.put(signingKeys, id, { ...known, until });
    changes.put(signingKeys, key.id, { ...key, until: null });
    state.cluster = { ...cluster, issuerUrl: url };
    return DONE;
  },
});

/**
 * Removes the issuer and its signing keys. From now on jobs have no identity, and the keys of their earlier ones are no
 * longer published.
 */
export function removeIssuer(changes: ChangeSet): void {
  const { state } = changes;
  for (const id of state.signingKeys.keys()) changes.put(state.signingKeys, id, null);
  if (state.cluster?.issuerUrl === undefined) return;
  const { issuerUrl: _, ...rest } = state.cluster;
  state.cluster = rest;
}
