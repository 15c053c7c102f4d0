import http from 'node:http';
import https from 'node:https';
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import tls from 'node:tls';
import { callbackify } from 'node:util';
import { assert } from '../../../src/base/errors.ts';
import { type Address, formatAddress, hostOf } from '../net/address.ts';

export interface ConnectionAgentOptions {
  /** The protocol of all URLs that the connections are for: `http:` or `https:`. */
  readonly protocol: string;
  /** With `forward` the proxy gets the requests themselves. HTTPS and WebSockets need a `tunnel`. */
  readonly proxy: { readonly url: URL; readonly mode: 'tunnel' | 'forward' } | null;
  /** The certificates for TLS with the hosts. A proxy is always checked with the certificates of the system. */
  readonly certificates: Pick<tls.ConnectionOptions, 'ca' | 'cert' | 'key'>;
  /** Resolves the names of hosts that are reached without a proxy. */
  readonly lookup?: LookupFunction | undefined;
  /** The time limit for opening a connection, including the tunnel and the handshake. */
  readonly connectMs: number;
  /** How long an unused connection is kept. */
  readonly idleMs: number;
  /** The silence after which TCP probes a connection that was kept. Default: a second. */
  readonly probeMs?: number;
}

/** Reports that a proxy has refused a tunnel or its login. */
export class ProxyError extends Error {
  readonly url: URL;
  readonly status: number;

  constructor(url: URL, status: number) {
    super(`the proxy answered with ${status}`);
    // Errors are logged, so the password is left out.
    this.url = new URL(url.origin);
    this.status = status;
  }
}

/** Returns an agent that opens connections by these options, and keeps them for further requests. */
export function createConnectionAgent(options: ConnectionAgentOptions): http.Agent {
  const { Agent } = options.protocol === 'https:' ? https : http;
  const agent = new Agent({ keepAlive: true, keepAliveMsecs: options.probeMs, timeout: options.idleMs });
  agent.createConnection = ({ host, port }, done) => {
    assert(typeof host === 'string' && done !== undefined, 'an agent names a host, and waits for its connection');
    callbackify(openConnection)({ host, port: Number(port) }, options, done);
    return undefined;
  };
  return agent;
}

/** Returns the header that logs in to a proxy with the credentials in its URL, if it has any. */
export function proxyLogin({ username, password }: URL): http.OutgoingHttpHeaders {
  if (username === '') return {};
  const login = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
  return { 'proxy-authorization': `Basic ${login}` };
}

async function openConnection(target: Address, options: ConnectionAgentOptions): Promise<Socket> {
  const { protocol, proxy, certificates, lookup } = options;
  const deadline = AbortSignal.timeout(options.connectMs);
  const socket =
    proxy === null
      ? await waitFor(connect({ ...target, lookup, noDelay: true }), 'connect', deadline)
      : await connectToProxy(proxy.url, deadline);
  try {
    if (proxy?.mode === 'tunnel') await openTunnel(socket, target, proxy.url, deadline);
    return protocol === 'https:' ? await startTls(socket, target.host, certificates, deadline) : socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function connectToProxy(url: URL, deadline: AbortSignal): Promise<Socket> {
  const isSecure = url.protocol === 'https:';
  const host = hostOf(url);
  const port = Number(url.port || (isSecure ? 443 : 80));
  const socket = await waitFor(connect({ host, port, noDelay: true }), 'connect', deadline);
  return isSecure ? await startTls(socket, host, {}, deadline) : socket;
}

function startTls(
  socket: Socket,
  host: string,
  certificates: ConnectionAgentOptions['certificates'],
  deadline: AbortSignal,
): Promise<Socket> {
  const name = isIP(host) === 0 && { servername: host };
  const secure = tls.connect({ ...certificates, ...name, socket, host, ALPNProtocols: ['http/1.1'] });
  return waitFor(secure, 'secureConnect', deadline);
}

function waitFor(socket: Socket, event: 'connect' | 'secureConnect', deadline: AbortSignal): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const expire = (): void => void socket.destroy(new Error('no connection in time'));
    deadline.addEventListener('abort', expire);
    socket.on('error', reject).once(event, () => {
      deadline.removeEventListener('abort', expire);
      resolve(socket);
    });
  });
}

function openTunnel(socket: Socket, target: Address, proxy: URL, deadline: AbortSignal): Promise<void> {
  const path = formatAddress(target);
  // Node would otherwise ask the proxy to close the connection.
  const headers = { host: path, connection: 'keep-alive', ...proxyLogin(proxy) };
  return new Promise((resolve, reject) => {
    const request = http.request({ method: 'CONNECT', path, headers, createConnection: () => socket });
    const expire = (): void => void request.destroy(new Error('no tunnel in time'));
    deadline.addEventListener('abort', expire);
    request.on('error', reject).once('connect', ({ statusCode = 0 }: http.IncomingMessage) => {
      deadline.removeEventListener('abort', expire);
      if (statusCode === 200) resolve();
      else reject(new ProxyError(proxy, statusCode));
    });
    request.end();
  });
}
