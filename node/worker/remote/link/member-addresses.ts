import http from 'node:http';
import https from 'node:https';
import { pipeline, Readable } from 'node:stream';
import { assert, type Fault } from '../../../../src/base/errors.ts';
import { HttpAnswer, unreachableHost } from '../../../platform/http/http-answer.ts';
import type { HttpRequest } from '../../../platform/http/http-client.ts';
import { proxyFor } from '../../../platform/http/proxy-for.ts';
import { VERSION } from '../../../platform/version.ts';
import { ProxyRefusal } from './answer-error.ts';
import { memberAgent } from './member-agent.ts';

export interface AddressOptions {
  /** At least one, each as `baseUrl` returns it. */
  readonly urls: readonly string[];
  /** The certificates that members are checked with, in PEM. Default: those of the system. */
  readonly ca?: string | undefined;
  /** For the proxy variables. */
  readonly env: NodeJS.ProcessEnv;
}

/** A request fails when the member neither sends nor receives anything for this long. */
const STALL_MS = 60_000;

/** A member, or a load balancer in front of several. */
export class MemberAddress {
  readonly base: string;
  readonly agent: http.Agent;
  readonly #url: URL;
  readonly #proxy: URL | null;

  /** @throws Fault `peerUnreachable` if a proxy variable is malformed */
  constructor(base: string, { ca, env }: Omit<AddressOptions, 'urls'>) {
    this.base = base;
    this.#url = new URL(base);
    this.#proxy = proxyFor(this.#url, env);
    this.agent = memberAgent(this.#url, { proxy: this.#proxy, ca });
  }

  /** Begins a request. The path is sent as it is. */
  open(path: string, options: Pick<http.RequestOptions, 'method' | 'headers' | 'signal'>): http.ClientRequest {
    const { protocol, pathname } = this.#url;
    const whole = `${pathname === '/' ? '' : pathname}${path}`;
    return (protocol === 'https:' ? https : http).request(this.#url, { ...options, path: whole, agent: this.agent });
  }

  /** Returns the answer whatever its status. @throws Fault `peerUnreachable`, also when the signal aborts */
  send(path: string, { method = 'GET', headers, body, signal }: HttpRequest): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      const request = this.open(path, { method, headers: { 'user-agent': `quorate/${VERSION}`, ...headers }, signal });
      request.setTimeout(STALL_MS, () => request.destroy(new Error('nothing arrived in time')));
      request.on('error', (cause) => reject(this.unreachable(cause)));
      request.once('response', (message) => resolve(this.answerOf(message)));
      if (body === undefined || body instanceof Uint8Array) request.end(body);
      else
        pipeline(
          Readable.from(body, { objectMode: false }),
          request,
          (cause) => cause && reject(this.unreachable(cause)),
        );
    });
  }

  answerOf(message: http.IncomingMessage): HttpAnswer {
    const body = Object.assign(message, { dump: () => message.resume() });
    return new HttpAnswer(this.#url, { statusCode: message.statusCode ?? 0, headers: message.headers, body });
  }

  unreachable(cause: unknown): Fault {
    return cause instanceof ProxyRefusal ? cause : unreachableHost(this.#url, cause, this.#proxy);
  }
}

/** The addresses of a cluster. One is used until it fails; the first is random, so that workers spread. */
export class MemberAddresses implements Disposable {
  readonly #all: readonly MemberAddress[];
  #at: number;

  /** @throws as `MemberAddress` */
  constructor(random: () => number, options: AddressOptions) {
    this.#all = options.urls.map((url) => new MemberAddress(url, options));
    this.#at = Math.floor(random() * this.#all.length);
  }

  get count(): number {
    return this.#all.length;
  }

  get current(): MemberAddress {
    const address = this.#all[this.#at];
    assert(address !== undefined, 'a worker has an address');
    return address;
  }

  failed(address: MemberAddress): void {
    if (address === this.current) this.#at = (this.#at + 1) % this.#all.length;
  }

  use(address: MemberAddress): void {
    this.#at = this.#all.indexOf(address);
  }

  [Symbol.dispose](): void {
    for (const { agent } of this.#all) agent.destroy();
  }
}
