import http from 'node:http';
import https from 'node:https';
import { connect, isIP, type Socket } from 'node:net';
import tls from 'node:tls';
import { callbackify } from 'node:util';
import { assert } from '../../../../src/base/errors.ts';
import { hostOf } from '../../../platform/net/address.ts';
import { ProxyRefusal } from './answer-error.ts';

export interface AgentOptions {
  readonly proxy: URL | null;
  /** In PEM, for the member. Default: the certificates of the system. */
  readonly ca: string | undefined;
}

const CONNECT_MS = 5_000;
/** Load balancers close idle connections after a minute or so, and a request that crosses the close fails. */
const IDLE_MS = 20_000;

/** Opens connections to one address. Through a proxy it always uses a tunnel, because a WebSocket needs one. */
export function memberAgent(url: URL, options: AgentOptions): http.Agent {
  const agent = new (url.protocol === 'https:' ? https : http).Agent({ keepAlive: true, timeout: IDLE_MS });
  const create = callbackify(() => open(url, options));
  agent.createConnection = (_, done) => {
    assert(done !== undefined, 'an agent waits for its connection');
    create(done);
    return undefined;
  };
  return agent;
}

async function open(url: URL, { proxy, ca }: AgentOptions): Promise<Socket> {
  const deadline = AbortSignal.timeout(CONNECT_MS);
  const first = proxy ?? url;
  let socket = await ready(connect({ host: hostOf(first), port: portOf(first), noDelay: true }), 'connect', deadline);
  if (proxy !== null) socket = await tunnel(await secured(socket, proxy, undefined, deadline), url, proxy, deadline);
  return secured(socket, url, ca, deadline);
}

async function secured(socket: Socket, url: URL, ca: string | undefined, deadline: AbortSignal): Promise<Socket> {
  if (url.protocol !== 'https:') return socket;
  const host = hostOf(url);
  const secure = tls.connect({ socket, host, ca, ...(isIP(host) === 0 && { servername: host }) });
  return ready(secure, 'secureConnect', deadline);
}

function ready(socket: Socket, event: 'connect' | 'secureConnect', deadline: AbortSignal): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const expire = (): void => void socket.destroy(new Error('no connection in time'));
    deadline.addEventListener('abort', expire);
    socket.on('error', reject).once(event, () => {
      deadline.removeEventListener('abort', expire);
      resolve(socket);
    });
  });
}

function tunnel(socket: Socket, url: URL, proxy: URL, deadline: AbortSignal): Promise<Socket> {
  const target = `${url.hostname}:${portOf(url)}`;
  const login = Buffer.from(decodeURIComponent(`${proxy.username}:${proxy.password}`)).toString('base64');
  const headers = { host: target, ...(proxy.username !== '' && { 'proxy-authorization': `Basic ${login}` }) };
  return new Promise((resolve, reject) => {
    const request = http.request({ method: 'CONNECT', path: target, headers, createConnection: () => socket });
    const expire = (): void => void request.destroy(new Error('no tunnel in time'));
    deadline.addEventListener('abort', expire);
    request.on('error', reject).once('connect', ({ statusCode = 0 }: http.IncomingMessage) => {
      deadline.removeEventListener('abort', expire);
      if (statusCode === 200) return resolve(socket);
      socket.destroy();
      reject(new ProxyRefusal({ url: proxy, status: statusCode }));
    });
    request.end();
  });
}

function portOf({ port, protocol }: URL): number {
  return Number(port || (protocol === 'https:' ? 443 : 80));
}
