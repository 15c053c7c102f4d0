import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Rejection } from '../../../../src/base/errors.ts';
import type { Form } from '../../../platform/oauth/oauth-client.ts';

const HEADERS = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store', connection: 'close' };

interface RedirectOptions {
  /** Without a port, a free one is used. */
  readonly redirectUri: string;
  /** Any program and any web page can send requests to the port. Only those with this `state` count. */
  readonly state: string;
  readonly waitMs: number;
}

/** Receives the browser on loopback when an identity provider sends it back. */
export class RedirectListener {
  /** The redirect URI with its port, and otherwise unchanged: providers compare it as text. */
  readonly uri: string;
  readonly expiresAt: string;
  readonly #server: Server;
  readonly #timer: NodeJS.Timeout;
  #redirect = Promise.withResolvers<Form | null>();
  /** The response that the browser is waiting for. */
  #held: ServerResponse | null = null;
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
      if (fields['state'] !== state || this.#held !== null) {
        response.writeHead(400, HEADERS).end('quorate login is not waiting for this request.\n');
        return;
      }
      this.#held = response;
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

  /** The query of the redirect; null when the time is over. */
  async next(): Promise<Form | null> {
    return this.#isExpired ? null : await this.#redirect.promise;
  }

  /** Sends the browser to another address, from which it comes back again. */
  forward(location: string): void {
    this.#held?.writeHead(303, { ...HEADERS, location }).end();
    this.#held = null;
    this.#redirect = Promise.withResolvers();
  }

  /** The page does not claim success, because the cluster has yet to accept the identity. */
  async close(): Promise<void> {
    clearTimeout(this.#timer);
    const response = this.#held;
    if (response !== null && !response.destroyed) {
      response.writeHead(200, HEADERS).end('Close this page. The terminal shows the result of quorate login.\n');
      await once(response, 'close');
    }
    this.#server.close().closeAllConnections();
  }
}
