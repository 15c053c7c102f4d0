import { hash, timingSafeEqual } from 'node:crypto';
import type { Logger } from 'pino';
import type { NodeId, TokenId } from '../../../src/base/ids.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { PrincipalReader } from '../../../src/state/member.ts';
import type { ClusterState } from '../../../src/state/index.ts';

/** The secrets of deleted tokens are removed once the remembered secrets outnumber the tokens by this many. */
const OUTDATED_SECRETS = 1_000;

/** A token that a client has presented to a node. The state has only hashes of secrets. */
export interface PresentedToken {
  readonly id: TokenId;
  readonly secret: string;
}

interface Dependencies {
  readonly logger: Logger;
  readonly state: () => ClusterState;
  /** Resolves once everything that is committed now is applied here. */
  readonly catchUp: () => Promise<void>;
}

/**
 * Lets the leader check on whose behalf a member forwards proposals. The member sends the secrets of the tokens that
 * its clients have presented, so it can propose nothing on behalf of a token that it has never seen.
 */
export class ForwardedPrincipals {
  readonly #dependencies: Dependencies;
  readonly #reader = new PrincipalReader();
  readonly #secrets = new Map<TokenId, string>();

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /** Remembers the secret of a token. It must be called when a client has authenticated at this node. */
  remember({ id, secret }: PresentedToken): void {
    if (this.#secrets.has(id)) return;
    const { tokens } = this.#dependencies.state();
    if (this.#secrets.size >= tokens.size + OUTDATED_SECRETS) {
      for (const known of this.#secrets.keys()) if (!tokens.has(known)) this.#secrets.delete(known);
    }
    this.#secrets.set(id, secret);
  }

  /** Returns the tokens that authorized these proposals of this node, to be sent to the leader with them. */
  tokensOf(proposals: readonly Uint8Array[]): readonly PresentedToken[] {
    const ids = new Set(proposals.map((proposal) => this.#reader.read(proposal)?.token ?? null));
    return [...ids].flatMap((id) => {
      const secret = id === null ? undefined : this.#secrets.get(id);
      return id === null || secret === undefined ? [] : [{ id, secret }];
    });
  }

  /**
   * Drops proposals on behalf of a token whose secret the member does not have.
   * @param from the member that forwarded them
   */
  async check(
    from: NodeId,
    { proposals, tokens }: { readonly proposals: readonly Uint8Array[]; readonly tokens: readonly PresentedToken[] },
  ): Promise<readonly Uint8Array[]> {
    const { state, logger, catchUp } = this.#dependencies;
    if (!clusterHas(state(), 'forwardedTokenSecrets')) return proposals;
    const principals = proposals.map((proposal) => this.#reader.read(proposal));
    const ids = new Set(principals.flatMap((principal) => principal?.token ?? []));
    // The forwarding member may have applied the creation of a token before this node has.
    if ([...ids].some((id) => !state().tokens.has(id))) await catchUp();
    const secrets = new Map(tokens.map(({ id, secret }) => [id, secret]));
    const forged = new Set([...ids].filter((id) => !this.#hasSecret(id, secrets.get(id))));
    const authentic = proposals.filter((_, at) => {
      const principal = principals[at] ?? null;
      return principal !== null && (principal.token === null || !forged.has(principal.token));
    });
    if (authentic.length < proposals.length) {
      const dropped = proposals.length - authentic.length;
      logger.warn({ from, dropped, tokens: [...forged] }, 'a member proposed on behalf of tokens that it has not seen');
    }
    return authentic;
  }

  /**
   * Whether the secret is that of the token. A token that does not exist, for example because it was revoked, passes
   * here and is refused when the proposal is applied.
   */
  #hasSecret(id: TokenId, secret: string | undefined): boolean {
    const record = this.#dependencies.state().tokens.get(id);
    if (record === undefined) return true;
    if (secret === undefined) return false;
    const expected = Buffer.from(record.hash, 'hex');
    const actual = hash('sha256', secret, 'buffer');
    return actual.length === expected.length && timingSafeEqual(actual, expected);
  }
}
