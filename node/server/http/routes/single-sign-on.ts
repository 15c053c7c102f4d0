import { errorMessage, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { HttpClient } from '../../../platform/http/http-client.ts';
import {
  authorizationUrl,
  beginCodeFlow,
  OAuthClient,
  type PendingLogin,
  pushRequest,
  randomText,
  redeemCode,
} from '../../../platform/oauth/oauth-client.ts';
import { loginFailed } from '../../../platform/oauth/provider-request.ts';
import type { CoreServices } from '../../service/core.ts';
import type { HttpLogger } from '../requests/serve.ts';

const RETURN_PATH = '/ui/login';

interface SingleSignOnDependencies {
  readonly core: Pick<CoreServices, 'state'>;
  readonly logger: Pick<HttpLogger, 'warn'>;
}

type Pending = PendingLogin & { readonly provider: string };

/** The authorization code flow for the console. The browser keeps all of its state, so any member can finish it. */
export class SingleSignOn {
  readonly #dependencies: SingleSignOnDependencies;

  constructor(dependencies: SingleSignOnDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Begins a login.
   * @param origin the origin of the page that asks
   * @returns the `url` at the provider, and as `pending` the text that `finish` needs, which scripts must not read
   */
  async start(
    provider: string,
    origin: string | undefined,
  ): Promise<{ readonly url: string; readonly pending: string }> {
    if (origin === undefined) throw new Rejection('invalidRequest', 'the request has no Origin', { field: 'Origin' });
    const client = await this.#discover(provider);
    const { authorization_endpoint: endpoint, pushed_authorization_request_endpoint: pushTo } = client.metadata;
    if (typeof endpoint !== 'string') throw loginFailed(provider, 'it has no login for browsers');
    const { request, pending } = beginCodeFlow(client, { redirectUri: origin + RETURN_PATH, state: randomText() });
    const mustPush = typeof pushTo === 'string' && client.metadata.require_pushed_authorization_requests === true;
    return {
      url: authorizationUrl(client, endpoint, mustPush ? await pushRequest(client, pushTo, request) : request),
      pending: JSON.stringify({ ...pending, provider } satisfies Pending),
    };
  }

  /**
   * Completes a login, and returns the identity token.
   * @throws Rejection `forbidden`; Fault `providerUnreachable`
   */
  async finish(kept: string | null, query: string): Promise<string> {
    const pending = kept === null ? null : (JSON.parse(kept) as Pending);
    const fields = Object.fromEntries(new URLSearchParams(query));
    if (pending === null || fields['state'] !== pending.state) {
      throw new Rejection('forbidden', 'this login was not started in this tab, or took too long: log in again');
    }
    return await redeemCode(await this.#discover(pending.provider), pending, fields);
  }

  /**
   * Returns a client for a provider. As when its keys are fetched, a provider can make this node call only the
   * provider's own host and public hosts.
   */
  async #discover(name: string): Promise<OAuthClient> {
    const { core, logger } = this.#dependencies;
    const provider = await core.state.read('stale', ({ identityProviders }) => identityProviders.get(name));
    if (provider?.login === undefined) throw new Rejection('notFound', `no identity provider ${name} offers a login`);
    const { issuer, ca, login } = provider;
    const trusts = (url: URL): boolean => url.origin === new URL(issuer).origin;
    const http = new HttpClient({ trusts, stallMs: LIMITS.loginRequestMs, ca });
    return await OAuthClient.discover({ name, issuer, ...login }, async (url, { body, ...request }) => {
      const post = body !== undefined && ({ method: 'POST', body: Buffer.from(body) } as const);
      const answer = await http.send(new URL(url), { ...request, ...post }).catch((error: unknown) => {
        // The reason may contain addresses, which callers without a token must not see.
        logger.warn({ provider: name, reason: errorMessage(error) }, 'an identity provider cannot be reached');
        throw new Error('the node cannot reach it: see the log of the node');
      });
      return { status: answer.status, body: answer.body(LIMITS.loginResponseBytes) };
    });
  }
}
