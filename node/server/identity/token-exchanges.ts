import { createHmac } from 'node:crypto';
import { type Identity, systemFor } from '../../../src/access/auth.ts';
import { claimsOf, type IdentityProvider } from '../../../src/access/identity-provider.ts';
import { type CreatedToken, toTokenView } from '../../../src/api/views/token-view.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { TokenId } from '../../../src/base/ids.ts';
import type { Member } from '../member/member.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import { type ClusterKeys, deriveKey } from '../secrets/cluster-keys.ts';
import { formatToken, hashSecret, type NewToken } from './token-service.ts';

const ID_BYTES = 8;
const SECRET_BYTES = 32;

/** Exchanges identity tokens of other systems for tokens of this cluster. */
export class TokenExchanges {
  readonly #member: Member;
  /** Waits until this node has the newest state. */
  readonly #catchUp: () => Promise<void>;
  readonly #keys: ClusterKeys;
  #verifier: ReturnType<typeof loadVerifier> | null = null;

  constructor(member: Member, catchUp: () => Promise<void>, keys: ClusterKeys) {
    this.#member = member;
    this.#catchUp = catchUp;
    this.#keys = keys;
  }

  /** @throws Rejection `identityRefused`, `forbidden` when no rule matches; Fault `providerUnreachable` */
  async exchange(client: Identity, identityToken: string): Promise<CreatedToken> {
    try {
      return await this.#exchange(client, identityToken);
    } catch (error) {
      // The provider was changed meanwhile. This node has applied the change by now, so retry once.
      if (!(error instanceof Rejection) || error.code !== 'conflict') throw error;
      return await this.#exchange(client, identityToken);
    }
  }

  async #exchange({ principal }: Identity, identityToken: string): Promise<CreatedToken> {
    const { keys, issuerOf, verifyIdentity } = await (this.#verifier ??= loadVerifier(this.#member));
    const { replica, now } = this.#member;
    const provider = await this.#findProvider(issuerOf(identityToken));
    const identity = await verifyIdentity(identityToken, provider, keys.of(provider), now());
    const { id, hash, secret } = this.#tokenFor(identityToken);
    const known = replica.state.tokens.get(id);
    if (known === undefined || known.expiresAt === null || known.expiresAt <= now()) {
      const { name, index, rules } = provider;
      const { subject, expiresAt: until, payload } = identity;
      const about = { provider: name, index, subject, claims: claimsOf(rules, payload), until };
      throwIfRefused(await replica.propose(systemFor(principal), [{ kind: 'exchangeToken', id, hash, ...about }]));
    }
    const token = replica.state.tokens.get(id);
    if (token === undefined) throw new Rejection('identityRefused', 'the token for this identity token was revoked');
    return { ...toTokenView(token), token: formatToken({ id, secret }) };
  }

  async #findProvider(issuer: string): Promise<IdentityProvider> {
    const find = (): IdentityProvider | undefined =>
      [...this.#member.replica.state.identityProviders.values()].find((provider) => provider.issuer === issuer);
    const known = find();
    if (known !== undefined) return known;
    // The provider may have been added through another node, so catch up and look again.
    await this.#catchUp();
    const provider = find();
    if (provider !== undefined) return provider;
    const shown = JSON.stringify(issuer.slice(0, 200));
    throw new Rejection('identityRefused', `the cluster knows no identity provider with the issuer ${shown}`);
  }

  /**
   * Derives the token for an identity token. The result is always the same, so repeating a request creates nothing. The
   * signature is left out, because other valid signatures can be derived from it.
   */
  #tokenFor(identityToken: string): NewToken {
    const signed = identityToken.slice(0, identityToken.lastIndexOf('.'));
    const { clusterKey, otherKeys = [] } = this.#keys;
    // Earlier keys are tried too, or a rotation would let an identity token whose token was revoked be exchanged again.
    const earlier = otherKeys.filter(({ use }) => use !== 'restored').map(({ key }) => deriveToken(key, signed));
    return earlier.find(({ id }) => this.#member.replica.state.exchanges.has(id)) ?? deriveToken(clusterKey, signed);
  }
}

function deriveToken(clusterKey: Uint8Array, signed: string): NewToken {
  const mac = createHmac('sha512', deriveKey(clusterKey, '', 'quorate exchanged token 1'))
    .update(signed)
    .digest();
  const id = mac.toString('hex', 0, ID_BYTES) as TokenId;
  const secret = mac.toString('base64url', ID_BYTES, ID_BYTES + SECRET_BYTES);
  return { id, secret, hash: hashSecret(secret) };
}

/** Loads the code that verifies identity tokens. Most nodes never need it, so they start without it. */
async function loadVerifier({ logger }: Member) {
  const [{ ProviderKeys, fetchKeys }, { issuerOf, verifyIdentity }] = await Promise.all([
    import('./provider-keys.ts'),
    import('./verify-identity.ts'),
  ]);
  const fetch = async (provider: IdentityProvider) => {
    try {
      return await fetchKeys(provider);
    } catch (error) {
      const { message: reason } = (error as Error).cause as Error;
      logger.warn({ provider: provider.name, reason }, 'the keys of an identity provider cannot be fetched');
      throw error;
    }
  };
  return { keys: new ProviderKeys({ fetchKeys: fetch, now: () => performance.now() }), issuerOf, verifyIdentity };
}
