import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { holderOf } from '../../access/auth.ts';
import { type Claims, rightsOf } from '../../access/identity-provider.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { refuseOverShare, chargedTo } from '../admission/shared-limits.ts';
import { isCount, isId, isString, isTime, listOf, recordOf, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * Creates the token that an identity token is exchanged for. The node that proposes it has verified the signature. What
 * the token may do is decided here, from the rules in the state.
 */
export interface ExchangeTokenCommand {
  readonly kind: 'exchangeToken';
  /** Derived from the identity token, so that the same one always leads to the same token. */
  readonly id: TokenId;
  /** SHA-256 of the secret part, hex. */
  readonly hash: string;
  readonly provider: string;
  /** The `index` of the provider as the node knew it, so that no node uses settings that were changed. */
  readonly index: number;
  readonly subject: string;
  readonly claims: Claims;
  /** When the identity token expires. */
  readonly until: Timestamp;
}

export const exchangeToken: CommandDefinition<ExchangeTokenCommand> = {
  kind: 'exchangeToken',
  feature: 'identities',
  isValid: fieldsOf<ExchangeTokenCommand>({
    id: isId,
    hash: isId,
    provider: isId,
    index: isCount,
    subject: textOf(LIMITS.identityTokenLength),
    claims: recordOf(listOf(LIMITS.identityTokenLength, isString)),
    until: isTime,
  }),
  scope: null,
  system: 'may',
  audit: ({ id, provider, subject }) => ({
    action: 'exchangeToken',
    kind: 'token',
    objects: [id],
    effect: 'createOnly',
    // Pipelines do this all the time.
    chain: 'access',
    principal: `identity:${provider}:${subject}`.slice(0, LIMITS.nameLength).toWellFormed(),
  }),
  apply(changes, command) {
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
    const token = makeToken(changes, command);
    if ('code' in token) return token;
    const identity = hashOf(command);
    const project = holderOf(token);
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
};

/** Subjects can be too long to be stored with each token. */
function hashOf({ provider, subject }: ExchangeTokenCommand): string {
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify([provider, subject]))));
}

function refuseSubject({ exchanges }: ClusterState, identity: string): Refusal | null {
  const each = LIMITS.exchangedTokensEach;
  if (exchanges.size < each) return null;
  const own = exchanges.values().reduce((count, one) => count + (one.identity === identity ? 1 : 0), 0);
  if (own < each) return null;
  return refuse('tooManyRequests', `${each} identity tokens of this subject are in use (exchangedTokensEach)`);
}

function makeToken(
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
    // A name that is cut within a character would be stored as another one.
    name: `${name}:${subject}`.slice(0, LIMITS.nameLength).toWellFormed(),
    scopes,
    ...(grants.length > 0 && { grants }),
    provider: name,
    expiresAt,
  };
}
