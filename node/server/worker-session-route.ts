import { endpoint } from '../../src/api/endpoints/endpoint.ts';
import { MESSAGE_BYTES_MAX, SESSION_PATH, SESSION_PROTOCOL } from '../worker/protocol/connection.ts';
import { bearerOf } from './http/requests/bearer.ts';
import { handle, type Route, type RouteProtocol } from './http/requests/route.ts';
import { acceptWebSocket, endRequest } from './http/requests/web-socket.ts';
import type { Gateway } from './workers/gateway.ts';
import { NotAdmitted } from './workers/session-admission.ts';

const openSession = endpoint({
  method: 'GET',
  path: SESSION_PATH,
  // The credential of a worker is not a token of the API, so the gateway checks it.
  scope: 'public',
  summary: 'Begin the session of a worker',
  responses: { 101: { description: `A WebSocket with the subprotocol \`${SESSION_PROTOCOL}\`.` } },
});

const protocol: RouteProtocol = {
  tokenOf: bearerOf,
  errorAnswer: (error, problem) => ({
    status: problem.status,
    headers: error instanceof NotAdmitted ? { 'retry-after': String(Math.ceil(error.retryAfterMs / 1000)) } : {},
    body: problem,
  }),
};

export function sessionRoute(gateway: Pick<Gateway, 'accept'>): Route {
  const route = handle(openSession, async ({ raw, headers }) => {
    await gateway.accept(bearerOf(headers.authorization), () =>
      acceptWebSocket(raw, { protocol: SESSION_PROTOCOL, messageBytesMax: MESSAGE_BYTES_MAX.member }),
    );
    endRequest(raw);
    return { kind: 'webSocket' };
  });
  return { ...route, protocol };
}
