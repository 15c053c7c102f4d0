import { z } from 'zod';
import { throwIfRefused } from '../../../node/server/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { runnerTokenSchema } from '../api/gitlab-view.ts';
import type { GitlabConnection } from '../rules/connection.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ConnectorContext } from './connector-context.ts';
import { type GitlabAnswer, GitlabClient, GitlabUnavailable } from './gitlab-client.ts';
import { openToken, renewalTimeOf, type ConnectionToken, sealToken, sendToken } from './runner-token.ts';
import type { GitlabTimes } from './times.ts';

const resetAnswer = z.object({ token: runnerTokenSchema });

/**
 * Replaces the token of one connection before it expires. The server invalidates the old token when it creates the new
 * one, so from then on this node has the only valid token until it is stored.
 */
export class TokenRenewal {
  readonly #context: ConnectorContext;
  readonly #times: GitlabTimes;
  readonly #stopped: AbortSignal;
  /** The encrypted token about whose expiry the server was last asked, and when to ask again. */
  #asked: { readonly sealed: string; readonly againAt: number } | null = null;

  /** `stopped` is aborted when the node stops. The end of its leadership must not interrupt a renewal. */
  constructor(
    context: ConnectorContext,
    { times, stopped }: { readonly times: GitlabTimes; readonly stopped: AbortSignal },
  ) {
    this.#context = context;
    this.#times = times;
    this.#stopped = stopped;
  }

  /**
   * Learns when the token expires, or renews it if that is due. A failure of the server is only logged, because the
   * token may still get jobs.
   */
  async advance(connection: GitlabConnection): Promise<void> {
    const { replica, sealer, logger } = this.#context;
    const token = clusterHas(replica.state, 'gitlabTokenRenewal') ? openToken(sealer, connection) : null;
    if (token === null) return;
    try {
      if (token.renewAt === null) await this.#learnExpiry(connection, token);
      else if (token.renewAt <= Date.now()) await this.#renew(connection, token);
    } catch (error) {
      if (!(error instanceof GitlabUnavailable)) throw error;
      const fields = { connection: connection.name, reason: error.message };
      logger.warn(fields, 'the token of a GitLab runner could not be verified or renewed; this will be retried');
    }
  }

  async #learnExpiry(connection: GitlabConnection, token: ConnectionToken): Promise<void> {
    const { sealed } = connection;
    if (this.#asked?.sealed === sealed && performance.now() < this.#asked.againAt) return;
    this.#asked = { sealed, againAt: performance.now() + this.#times.retryMaxMs };
    const renewAt = renewalTimeOf(await this.#send(connection, 'verify', token), Date.now());
    if (renewAt === null) this.#asked = { sealed, againAt: Infinity };
    else await this.#replace(connection, { ...token, renewAt });
  }

  async #renew(connection: GitlabConnection, token: ConnectionToken): Promise<void> {
    const { name } = connection;
    // This write proves that the cluster can store a token, and that the connection still has this one. It also makes
    // the next try wait, even at another leader.
    const retryAt = Date.now() + this.#times.retryMaxMs;
    await this.#replace(connection, { ...token, renewAt: retryAt });
    const answer = await this.#send(connection, 'reset_authentication_token', token);
    const value = resetAnswer.safeParse(parseJsonOrNull(answer.body.toString('utf8'))).data?.token;
    if (value === undefined) throw new GitlabUnavailable('its answer contains no token');
    // If the clock of this node is ahead, every token seems to have expired. So the next renewal waits until `retryAt`.
    const renewAt = renewalTimeOf(answer, Date.now());
    await this.#storeRenewed(name, token, {
      ...token,
      value,
      renewAt: renewAt === null ? null : Math.max(renewAt, retryAt),
    });
    this.#context.logger.info({ connection: name }, 'renewed the token of a GitLab runner');
  }

  /** Stores the new token through any leader, unless a user has removed the connection or given it another token. */
  async #storeRenewed(name: string, old: ConnectionToken, renewed: ConnectionToken): Promise<void> {
    const { replica, sealer, logger } = this.#context;
    const deadline = performance.now() + this.#times.giveUpMs;
    for (;;) {
      try {
        await replica.barrier();
        const connection = replica.state.of(GitlabTables).gitlab.connections.get(name);
        // Compare the decrypted values, because the same token may have been encrypted again with a new cluster key.
        if (connection === undefined || openToken(sealer, connection)?.value !== old.value) return;
        return await this.#replace(connection, renewed);
      } catch (err) {
        if (!(err instanceof Fault || err instanceof Rejection) || performance.now() > deadline) throw err;
        logger.warn({ err, connection: name }, 'the new token of a GitLab runner could not be stored yet');
        await sleep(this.#times.retryMs, { signal: this.#stopped });
      }
    }
  }

  /**
   * Replaces the stored token of a connection.
   * @throws Rejection `conflict` if the stored token has changed since the connection was read.
   */
  async #replace({ name, sealed: previous }: GitlabConnection, token: ConnectionToken): Promise<void> {
    const { replica, sealer } = this.#context;
    const sealed = sealToken(sealer, name, token);
    throwIfRefused(await replica.propose(SYSTEM, [{ kind: 'replaceGitlabToken', name, previous, sealed }]));
  }

  /**
   * Sends the token to an endpoint of the server.
   * @throws GitlabUnavailable unless the server accepts the request.
   */
  async #send(
    connection: GitlabConnection,
    action: Parameters<typeof sendToken>[1],
    { value }: ConnectionToken,
  ): Promise<GitlabAnswer> {
    const client = new GitlabClient(connection, this.#times.stallMs);
    const answer = await sendToken(client, action, { token: value, self: this.#context.self, signal: this.#stopped });
    if (answer.status >= 300) throw new GitlabUnavailable(`it answers ${action} with ${answer.status}`);
    return answer;
  }
}
