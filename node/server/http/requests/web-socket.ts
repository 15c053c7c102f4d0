import { type IncomingMessage, type RequestListener, type Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { TOKEN_PROTOCOL_PREFIX } from '../../../../src/api/views/exec-messages.ts';
import { Rejection } from '../../../../src/base/errors.ts';

interface Upgrade {
  readonly socket: Duplex;
  /** The bytes that have arrived after the request. */
  readonly head: Buffer;
  readonly response: ServerResponse;
}

const upgrades = new WeakMap<IncomingMessage, Upgrade>();

/** Whether the request is for a WebSocket that this API has. Other upgrade requests are treated as plain HTTP. */
export function isForWebSocket({ url = '', headers }: Pick<IncomingMessage, 'url' | 'headers'>): boolean {
  return (
    headers.upgrade?.toLowerCase() === 'websocket' && /^\/v1\/(jobs\/[^/?]+\/exec|workers\/session)(\?|$)/.test(url)
  );
}

/** Passes requests for a WebSocket to the router, like all others, so that they are checked and refused alike. */
export function routeWebSockets(server: Server, route: RequestListener): void {
  server.on('upgrade', (request, socket, head) => {
    socket.on('error', () => socket.destroy());
    const response = new ServerResponse(request);
    upgrades.set(request, { socket, head, response });
    response.shouldKeepAlive = false;
    response.once('finish', () => socket.end());
    // On a reused connection, Node may not have detached the socket from the previous response yet, so wait a turn.
    setImmediate(() => {
      try {
        response.assignSocket(socket as Parameters<ServerResponse['assignSocket']>[0]);
      } catch {
        // The previous response still has the socket, because the client did not wait for it.
        socket.destroy();
      }
      if (!socket.destroyed) route(request, response);
    });
  });
}

/** Whether the connection was taken from the HTTP server, so that it may carry a WebSocket by now. */
export function isUpgrade(request: IncomingMessage): boolean {
  return upgrades.has(request);
}

/**
 * Ends the request of an accepted WebSocket that outlives it. The socket no longer counts as a request in flight, and
 * its owner must check its credential and close it.
 */
export function endRequest(request: IncomingMessage): void {
  const upgrade = upgrades.get(request);
  if (upgrade === undefined || upgrade.socket.destroyed) return;
  upgrade.response.detachSocket(upgrade.socket as Parameters<ServerResponse['detachSocket']>[0]);
  upgrade.response.emit('close');
}

/** Returns the token that a web page has put among the subprotocols, or null if there is none. */
export function tokenOfWebSocket(request: IncomingMessage): string | null {
  if (!upgrades.has(request)) return null;
  const token = subprotocolsOf(request).find((name) => name.startsWith(TOKEN_PROTOCOL_PREFIX));
  return token?.slice(TOKEN_PROTOCOL_PREFIX.length) ?? null;
}

function subprotocolsOf({ headers }: IncomingMessage): readonly string[] {
  return (headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
}

/** @throws Rejection `invalidRequest` when the request is not for a WebSocket with this subprotocol */
export async function acceptWebSocket(
  request: IncomingMessage,
  { protocol, messageBytesMax }: { readonly protocol: string; readonly messageBytesMax: number },
): Promise<WebSocket> {
  const upgrade = upgrades.get(request);
  if (upgrade === undefined) throw new Rejection('invalidRequest', 'this path must be opened as a WebSocket');
  if (!subprotocolsOf(request).includes(protocol))
    throw new Rejection('invalidRequest', `the WebSocket must have the subprotocol ${protocol}`);
  // The library is loaded on first use, because most nodes never need it.
  const { WebSocketServer } = await import('ws');
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: messageBytesMax,
    perMessageDeflate: false,
    handleProtocols: () => protocol,
  });
  const { socket, head } = upgrade;
  return await new Promise((resolve, reject) => {
    socket.once('close', () => reject(new Rejection('invalidRequest', 'the client has disconnected')));
    server.handleUpgrade(request, socket, head, resolve);
  });
}
