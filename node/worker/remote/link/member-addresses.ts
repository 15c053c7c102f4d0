import type { Agent, ClientRequest, IncomingMessage } from 'node:http';
import { assert, type Fault } from '../../../../src/base/errors.ts';
import { ProxyError } from '../../../platform/http/connection-agent.ts';
import { HttpAnswer, unreachableHost } from '../../../platform/http/http-answer.ts';
import { type HttpRequest, HttpTransport, type RequestHead } from '../../../platform/http/http-transport.ts';
import { proxyFor } from '../../../platform/http/proxy-for.ts';
import { ProxyRefusal } from './answer-error.ts';

export interface AddressOptions {
  /** The URLs of members, at least one, each as `baseUrl` returns it. */
  readonly urls: readonly string[];
  /** The certificates that members are checked with, in PEM. Default: those of the system. */
  readonly ca?: string | undefined;
  /** The environment, from which the proxy variables are read. */
  readonly env: NodeJS.ProcessEnv;
}

/** A request fails when the member neither sends nor receives anything for this long. */
const STALL_MS = 60_000;
const CONNECT_MS = 5_000;
/**
 * How long an idle connection is kept. Load balancers close idle connections after a minute or so, and a request that
 * races with that close fails.
 */
const IDLE_MS = 20_000;

/** A member, or a load balancer in front of several. */
export class MemberAddress {
  readonly base: string;
  readonly agent: Agent;
  readonly #transport: HttpTransport;
  readonly #url: URL;
  readonly #proxy: URL | null;

  /** @throws Fault `peerUnreachable` if a proxy variable is malformed */
  constructor(base: string, { ca, env }: Omit<AddressOptions, 'urls'>) {
    this.base = base;
    this.#url = new URL(base);
    this.#proxy = proxyFor(this.#url, env);
    this.#transport = new HttpTransport({
      protocol: this.#url.protocol,
      proxy: this.#proxy && { url: this.#proxy, mode: 'tunnel' },
      certificates: { ca },
      connectMs: CONNECT_MS,
      stallMs: STALL_MS,
      idleMs: IDLE_MS,
    });
    this.agent = this.#transport.agent;
  }

  /** Begins a request. The path is sent as it is. */
  open(path: string, head: RequestHead): ClientRequest {
    return this.#transport.open(this.#url, this.#withPrefix(path), head);
  }

  /**
   * Sends a request, and returns the answer whatever its status.
   * @throws Fault `peerUnreachable`, also when the signal aborts
   */
  async send(path: string, request: HttpRequest): Promise<HttpAnswer> {
    try {
      return await this.#transport.send(new URL(this.#url.origin + this.#withPrefix(path)), request);
    } catch (cause) {
      throw this.unreachable(cause);
    }
  }

  toAnswer(message: IncomingMessage): HttpAnswer {
    return new HttpAnswer(this.#url, message, STALL_MS);
  }

  unreachable(cause: unknown): Fault {
    return cause instanceof ProxyError ? new ProxyRefusal(cause) : unreachableHost(this.#url, cause, this.#proxy);
  }

  #withPrefix(path: string): string {
    return this.#url.pathname === '/' ? path : this.#url.pathname + path;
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

  /** All addresses, beginning with the current one. */
  get inOrder(): readonly MemberAddress[] {
    return [...this.#all.slice(this.#at), ...this.#all.slice(0, this.#at)];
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
