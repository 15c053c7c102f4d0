import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import {
  authorizationUrl,
  beginCodeFlow,
  type Form,
  type OAuthClient,
  type Prompt,
  pushRequest,
  randomText,
  redeemCode,
} from '../../../platform/oauth/oauth-client.ts';
import { parseProviderError, isRefusal, loginTimedOut } from '../../../platform/oauth/provider-request.ts';

const DEFAULT_REDIRECT_URI = 'http://127.0.0.1/callback';

const PAGE_HEADERS = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store', connection: 'close' };

interface BrowserLoginDependencies {
  readonly client: OAuthClient;
  readonly show: (prompt: Prompt) => Promise<void>;
}

interface Authorization {
  readonly listener: RedirectListener;
  readonly endpoint: string;
  readonly request: Form;
}

interface RedirectOptions {
  /** The address to which the provider sends the browser back. If it has no port, a free one is used. */
  readonly redirectUri: string;
  /** The value that a request must carry to be accepted, because any program or web page can reach the port. */
  readonly state: string;
  readonly waitMs: number;
}

/**
 * Lets the user log in with a browser on this machine, using the authorization code flow with PKCE (RFC 8252).
 * @returns the identity token
 * @throws Rejection `forbidden`, `conflict`; Fault `providerUnreachable`
 */
export async function logInWithBrowser(
  dependencies: BrowserLoginDependencies,
  endpoint: string,
  waitMs: number = LIMITS.loginWaitMs,
): Promise<string> {
  const { client } = dependencies;
  const { redirectUri = DEFAULT_REDIRECT_URI } = client.provider;
  const state = randomText();
  const listener = await RedirectListener.open({ redirectUri, state, waitMs });
  try {
    const { request, pending } = beginCodeFlow(client, { redirectUri: listener.uri, state });
    return await redeemCode(client, pending, await authorize(dependencies, { listener, endpoint, request }));
  } finally {
    await listener.close();
  }
}

/**
 * Shows the user the provider's address, and waits until the provider redirects the browser back.
 *
 * A pushed request (RFC 9126) expires within about a minute, which is short for an address that is copied by hand. The
 * request is therefore pushed only if the provider requires it. Keycloak can require it for a single client, and
 * reveals that only by refusing the ordinary request.
 * @returns the fields of the provider's redirect
 */
async function authorize(
  { client, show }: BrowserLoginDependencies,
  { listener, endpoint, request }: Authorization,
): Promise<Form> {
  const { name } = client.provider;
  const { pushed_authorization_request_endpoint: pushTo, require_pushed_authorization_requests: mustPush } =
    client.metadata;
  const addressOf = (fields: Form): string => authorizationUrl(client, endpoint, fields);
  const nextRedirect = async (): Promise<Form> => {
    const fields = await listener.next();
    if (fields === null) throw loginTimedOut(name);
    return fields;
  };
  const push = typeof pushTo === 'string' ? () => pushRequest(client, pushTo, request) : null;
  const isPushed = push !== null && mustPush === true;
  await show({ url: addressOf(isPushed ? await push() : request), expiresAt: listener.expiresAt });
  const fields = await nextRedirect();
  if (isPushed || push === null || !isRefusal(parseProviderError(name, fields), 'invalid_request')) return fields;
  listener.forward(addressOf(await push()));
  return await nextRedirect();
}

/** A server on loopback that receives the browser's request when an identity provider redirects it back. */
class RedirectListener {
  /** The redirect URI with its port. The rest is unchanged, because providers compare the URI as text. */
  readonly uri: string;
  readonly expiresAt: string;
  readonly #server: Server;
  readonly #timer: NodeJS.Timeout;
  #redirect = Promise.withResolvers<Form | null>();
  /** The response that the browser is waiting for. */
  #delayedResponse: ServerResponse | null = null;
  #isExpired = false;

  private constructor(server: Server, { redirectUri, state, waitMs }: RedirectOptions) {
    const { port } = server.address() as AddressInfo;
    const { origin, port: fixed } = new URL(redirectUri);
    this.uri = fixed === '' ? `${origin}:${port}${redirectUri.slice(origin.length)}` : redirectUri;
    this.expiresAt = new Date(Date.now() + waitMs).toISOString();
    this.#server = server;
    this.#timer = setTimeout(() => {
      this.#isExpired = true;
      this.#redirect.resolve(null);
    }, waitMs);
    server.on('request', ({ url = '' }, response) => {
      const fields = Object.fromEntries(URL.parse(url, origin)?.searchParams ?? []);
      if (fields['state'] !== state || this.#delayedResponse !== null) {
        response.writeHead(400, PAGE_HEADERS).end('quorate login is not waiting for this request.\n');
        return;
      }
      this.#delayedResponse = response;
      this.#redirect.resolve(fields);
    });
  }

  /** @throws Rejection `conflict` when the port is in use */
  static async open(options: RedirectOptions): Promise<RedirectListener> {
    const { hostname, port } = new URL(options.redirectUri);
    const server = createServer().listen(Number(port), hostname === '[::1]' ? '::1' : '127.0.0.1');
    await once(server, 'listening').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EADDRINUSE') throw error;
      throw new Rejection('conflict', `the port of ${options.redirectUri} is in use: end other logins on this machine`);
    });
    return new RedirectListener(server, options);
  }

  /** Waits for the next redirect and returns its query, or null if the login has timed out. */
  async next(): Promise<Form | null> {
    return this.#isExpired ? null : await this.#redirect.promise;
  }

  /** Sends the browser to another address, from which it comes back again. */
  forward(location: string): void {
    this.#delayedResponse?.writeHead(303, { ...PAGE_HEADERS, location }).end();
    this.#delayedResponse = null;
    this.#redirect = Promise.withResolvers();
  }

  /**
   * Answers the waiting browser and stops listening. The page does not claim success, because the cluster has yet to
   * accept the identity.
   */
  async close(): Promise<void> {
    clearTimeout(this.#timer);
    const response = this.#delayedResponse;
    if (response !== null && !response.destroyed) {
      response.writeHead(200, PAGE_HEADERS).end('Close this page. The terminal shows the result of quorate login.\n');
      await once(response, 'close');
    }
    this.#server.close().closeAllConnections();
  }
}
