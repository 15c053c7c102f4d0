import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import type { Server } from 'node:http';
import { createServer, isIP, type Server as Listener } from 'node:net';
import { assert, Rejection } from '../../../src/base/errors.ts';
import { type Address, formatAddress, interfaceAddresses, isOnLoopback } from '../../platform/net/address.ts';
import type { ReportCertificate } from '../../platform/net/certificate-watch.ts';
import { listenError } from '../../platform/net/listen-error.ts';
import type { TlsConfig } from '../../platform/net/tls-config.ts';
import { createApp, HEADERS_TIMEOUT_MS, type HttpDependencies } from './app.ts';
import { WILDCARD_HOSTS } from './requests/guard.ts';
import { SecureConnections } from './requests/secure-connections.ts';

export interface HttpOptions {
  readonly address: Address;
  /** NAME or NAME:PORT that a Host header may contain, in addition to the bound one and those of loopback. */
  readonly allowedHosts: readonly string[];
  /** Other origins whose pages may use the API, as `https://jobs.example`; none by default. */
  readonly allowedOrigins?: readonly string[];
  /** With `loopbackOpen`, the server refuses to start on any address other than loopback. */
  readonly auth?: 'required' | 'loopbackOpen';
  /** The certificate, or null or absent to serve only HTTP. */
  readonly tls?: TlsConfig | null;
  /** The URL for clients, whose host is allowed too. Null or absent to derive it from the address. */
  readonly url?: string | null;
  /** The version that /openapi.json shows. */
  readonly version?: string;
}

export interface HttpServer {
  /** The bound address, with the port that the system chose if none was given. */
  readonly address: Address;
  /** The URL for clients. With a certificate it contains, if possible, a name that the certificate is valid for. */
  readonly url: string;
  /** The URL for programs of this machine, which need not trust the certificate. */
  readonly localUrl: string;
  /** Refuses new requests, ends those that wait, and resolves when every connection is closed. */
  close(): Promise<void>;
}

/** How long answers that have begun may take to finish. */
const CLOSE_GRACE_MS = 2_000;
/** The loopback address of a server that is bound to all addresses. A server that is bound to `::` accepts IPv4 too. */
const LOOPBACK = '127.0.0.1';
const BACKLOG = 1024;

/**
 * Starts the HTTP server.
 * @throws Rejection `forbidden` for an open address, `conflict` if the port is in use; Fault `stopping` otherwise
 */
export async function createHttpServer(
  dependencies: HttpDependencies & { readonly reportCertificate: ReportCertificate },
  options: HttpOptions,
): Promise<HttpServer> {
  const loopback = await isOnLoopback(options.address.host).catch((error: unknown) => {
    throw listenError('HTTP', hostOf(options), error);
  });
  if (options.auth === 'loopbackOpen' && !loopback) {
    throw new Rejection(
      'forbidden',
      `without tokens the HTTP API is served on loopback only, not on ${hostOf(options)}`,
    );
  }
  const { logger, reportCertificate } = dependencies;
  const { tls = null, url = null } = options;
  if (!loopback && tls === null) {
    const address = hostOf(options);
    logger.warn(
      { address },
      'the HTTP API is not encrypted, so others on the network can read tokens: set --http-tls-cert and --http-tls-key, or use a proxy with TLS',
    );
  }
  const secure =
    tls === null ? null : new SecureConnections({ logger, reportCertificate }, { tls, timeoutMs: HEADERS_TIMEOUT_MS });
  const app = createApp(dependencies, {
    allowedHosts: [...options.allowedHosts, ...(url === null ? [] : [hostnameOf(url)])],
    allowedOrigins: options.allowedOrigins ?? [],
    anonymous: loopback ? 'asConfigured' : 'refused',
    version: options.version ?? '0.0.0',
    secure,
  });
  const { server } = app;
  await once(server.listen({ ...options.address, backlog: BACKLOG }), 'listening').catch((error: unknown) => {
    secure?.close();
    throw listenError('HTTP', hostOf(options), error);
  });
  const bound = server.address();
  assert(bound !== null && typeof bound === 'object', 'a TCP server has an address');
  // The configured name is kept, because other machines may not reach the address that it resolves to.
  const address = { host: options.address.host, port: bound.port };
  app.bind(address);
  const others = address.host === 'localhost' ? await listenAtOtherAddresses(server, address) : [];
  logger.info({ address }, 'http server listening');
  const isWildcard = WILDCARD_HOSTS.has(address.host);
  const reachable = isWildcard ? { ...address, host: machineAddress(address.host) } : address;
  return {
    address,
    url:
      url ?? (secure === null ? `http://${formatAddress(reachable)}` : urlOf(reachable, options.allowedHosts, secure)),
    localUrl: `http://${formatAddress(isWildcard ? { ...address, host: LOOPBACK } : address)}`,
    async close() {
      app.stop();
      const force = setTimeout(() => {
        server.closeAllConnections();
        secure?.close();
      }, CLOSE_GRACE_MS);
      await Promise.all([server, ...others].map((listener) => new Promise((resolve) => listener.close(resolve))));
      clearTimeout(force);
      secure?.close();
    },
  };
}

/**
 * Listens on the other addresses of a name, because clients differ in which of them they try. Addresses that cannot be
 * bound, or are bound already, are left out.
 */
async function listenAtOtherAddresses(server: Server, { host, port }: Address): Promise<readonly Listener[]> {
  const listeners: Listener[] = [];
  // If the lookup fails, the server is still reachable at the address that it has bound.
  for (const { address } of await lookup(host, { all: true }).catch(() => [])) {
    const listener = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
      server.emit('connection', socket),
    );
    listener.maxConnections = server.maxConnections;
    listener.on('drop', (connection) => server.emit('drop', connection));
    await once(listener.listen({ host: address, port, backlog: BACKLOG }), 'listening').then(
      () => listeners.push(listener),
      () => undefined,
    );
  }
  return listeners;
}

/** Returns an address at which other machines probably reach a server that is bound to all addresses. */
function machineAddress(wildcard: string): string {
  const found = interfaceAddresses().filter(({ internal }) => !internal);
  const ipv6 = wildcard === '::' ? found.find(({ scopeid }) => scopeid === 0) : undefined;
  return (found.find(({ family }) => family === 'IPv4') ?? ipv6)?.address ?? LOOPBACK;
}

/**
 * Returns an HTTPS URL for which the certificate is valid, trying the bound host first and then the names in their
 * order. If the certificate is valid for none of them, the URL has the bound host.
 */
function urlOf(address: Address, names: readonly string[], secure: SecureConnections): string {
  const hosts = [formatAddress(address), ...names.map((name) => withPort(name, address.port))];
  const valid = hosts.find((host) => secure.isValidFor(hostnameOf(`https://${host}`)));
  return `https://${valid ?? formatAddress(address)}`;
}

/** @param name NAME or NAME:PORT, as in `allowedHosts` */
function withPort(name: string, port: number): string {
  return isIP(name) !== 6 && /:\d+$/.test(name) ? name : formatAddress({ host: name, port });
}

function hostnameOf(url: string): string {
  return new URL(url).hostname.replace(/^\[(.*)\]$/, '$1');
}

function hostOf(options: HttpOptions): string {
  return formatAddress(options.address);
}
