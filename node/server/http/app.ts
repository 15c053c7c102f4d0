import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import type { Registry } from 'prom-client';
import { type ApiLayer, wholeApi } from '../../../src/api/layer.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Address } from '../../platform/net/address.ts';
import { SharedLimit } from '../../platform/shared-limit.ts';
import type { CoreServices } from '../service/core.ts';
import { describeEndpoints, type OpenApi } from './openapi/describe-endpoints.ts';
import { createGuard, type HttpGuard } from './requests/guard.ts';
import { createHttpMetrics } from './requests/http-metrics.ts';
import { createProblem } from './requests/problem.ts';
import type { HttpRoute } from './requests/route.ts';
import type { SecureConnections } from './requests/secure-connections.ts';
import { Serving } from './requests/serve.ts';
import { isForWebSocket, routeWebSockets } from './requests/web-socket.ts';
import { createRouter } from './router.ts';
import type { ServedBlobs } from './routes/blobs.ts';
import { routeTable } from './table.ts';

export interface HttpDependencies {
  readonly core: CoreServices;
  readonly blobs: ServedBlobs;
  readonly metrics: Registry;
  readonly logger: Logger;
  readonly layerApis: readonly ApiLayer[];
  /** The handlers of the endpoints that layers have declared. */
  readonly layerHandlers: readonly HttpRoute[];
  /**
   * Routes for the protocols of other systems. They are checked like API routes, but are not in the OpenAPI document.
   */
  readonly layerRoutes?: readonly HttpRoute[];
  /** See `GuardOptions.poolUrls`. */
  readonly poolUrls?: () => Iterable<string>;
}

export interface AppOptions {
  readonly allowedHosts: readonly string[];
  /** The origins whose pages may read answers and send writes. */
  readonly allowedOrigins: readonly string[];
  /** How requests without a token are treated. */
  readonly anonymous: 'asConfigured' | 'refused';
  readonly version: string;
  /** Null to serve only HTTP. */
  readonly secure: SecureConnections | null;
}

export interface App {
  /** The HTTP server, which does not listen yet. */
  readonly server: Server;
  readonly routes: readonly HttpRoute[];
  /** Sets the bound address once the port is known. Until then, every request is refused. */
  bind(address: Address): void;
  stop(): void;
}

export const HEADERS_TIMEOUT_MS = 15_000;
const KEEP_ALIVE_MS = 72_000;
const TCP_KEEP_ALIVE_MS = 30_000;
/** No timeout for a whole request, so that long uploads work. body.ts has the timeouts for reading a body. */
const REQUEST_TIMEOUT_MS = 0;

const HTTP_OPTIONS: ServerOptions = {
  // Leave a missing Host header to the guard, whose refusal has an error code.
  requireHostHeader: false,
  headersTimeout: HEADERS_TIMEOUT_MS,
  requestTimeout: REQUEST_TIMEOUT_MS,
  keepAliveTimeout: KEEP_ALIVE_MS,
  maxHeaderSize: LIMITS.httpHeaderBytes,
  shouldUpgradeCallback: isForWebSocket,
  keepAlive: true,
  keepAliveInitialDelay: TCP_KEEP_ALIVE_MS,
};

const PREFLIGHT_HEADERS = {
  'access-control-allow-methods': 'GET, HEAD, POST, PUT, DELETE',
  'access-control-allow-headers':
    'authorization, content-type, idempotency-key, if-match, if-none-match, if-range, last-event-id, range, traceparent, tracestate',
  /** The number of seconds for which a browser may cache the answer to a preflight. */
  'access-control-max-age': '600',
} as const;

const EXPOSED_HEADERS = 'quorate-index, location, retry-after, content-range, etag';

const CLOSED: HttpGuard = {
  check() {
    throw new Rejection('forbidden', 'this node is not listening yet');
  },
};

/** Connects the HTTP server with the routes. */
export function createApp(dependencies: HttpDependencies, options: AppOptions): App {
  const { core, blobs, metrics: registry } = dependencies;
  const logger = dependencies.logger.child({ part: 'http' });
  const followers = {
    logs: new SharedLimit('logFollowers'),
    events: new SharedLimit('eventFollowers'),
    audit: new SharedLimit('auditFollowers'),
  };
  let guard: HttpGuard = CLOSED;
  const metrics = createHttpMetrics(registry, {
    requestsInFlight: () => serving.inFlight,
    logFollowers: () => followers.logs.count,
    eventFollowers: () => followers.events.count,
  });
  const serving = new Serving({ core, metrics, logger, guard: () => guard, anonymous: options.anonymous });
  let description: OpenApi | null = null;
  const api = wholeApi(dependencies.layerApis);
  const table = routeTable({
    api,
    core,
    blobs,
    registry,
    metrics,
    logger,
    followers,
    layerHandlers: dependencies.layerHandlers,
    anonymous: options.anonymous,
    openApi: () => (description ??= describeEndpoints(api.endpoints, options.version)),
  });
  const routes = [...table, ...(dependencies.layerRoutes ?? [])];
  const route = createRouter(routes, serving);
  const allowedOrigins = new Set(options.allowedOrigins);
  let isStopping = false;
  const server = createHttp(options.secure, (request, response) => {
    if (isStopping) response.shouldKeepAlive = false;
    if (allowedOrigins.size > 0 && shareWithOrigin(request, response, allowedOrigins) === 'answered') return;
    route(request, response);
  });
  return {
    server,
    routes,
    bind(address) {
      guard = createGuard({
        boundHost: address.host,
        boundPort: address.port,
        allowedHosts: options.allowedHosts,
        poolUrls: dependencies.poolUrls,
        allowedOrigins,
        secure: options.secure,
      });
    },
    stop() {
      isStopping = true;
      serving.stop();
    },
  };
}

function createHttp(secure: SecureConnections | null, route: RequestListener): Server {
  const answers = new WeakMap<Duplex, ServerResponse>();
  const server = createServer(HTTP_OPTIONS, (request, response) => {
    answers.set(request.socket, response);
    route(request, response);
  });
  secure?.serve(server);
  routeWebSockets(server, route);
  server.on('clientError', (error, socket) => refuseBrokenHttp(error, socket, answers.get(socket)));
  server.maxConnections = LIMITS.httpConnections;
  // At the connection limit, close idle connections, so that a client that leaves them open cannot lock others out.
  server.on('drop', () => server.closeIdleConnections());
  return server;
}

/** Answers malformed HTTP, unless the connection is closed, unused or in the middle of another answer. */
function refuseBrokenHttp(
  error: Error & { readonly code?: string },
  socket: Duplex,
  before: ServerResponse | undefined,
): void {
  const isMidResponse = before !== undefined && !before.writableFinished && (before.headersSent || before.req.complete);
  // Browsers open connections in advance, and would take the refusal for the answer to their first request.
  const isUnused = socket instanceof Socket && socket.bytesRead === 0;
  if (error.code === 'ECONNRESET' || !socket.writable || isMidResponse || isUnused) {
    socket.destroy();
    return;
  }
  const tooBig = error.code === 'HPE_HEADER_OVERFLOW';
  const answer = tooBig
    ? createProblem('tooLarge', 'the header is too large', {
        limit: { name: 'httpHeaderBytes', value: LIMITS.httpHeaderBytes },
      })
    : createProblem('badHttp', 'the request is not valid HTTP, or its headers arrived too slowly');
  const body = JSON.stringify(answer);
  socket.end(
    `HTTP/1.1 ${answer.status} ${answer.title}\r\ncontent-type: application/problem+json\r\nconnection: close\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
}

/**
 * Lets pages of other origins read answers if the operator has named these origins (Fetch standard, 3.3). The guard
 * accepts their writes by the same list. Credentials are not allowed: the cookie of a login is only for the console.
 * @returns `answered` for a preflight, which a browser sends before the request itself
 */
function shareWithOrigin(
  { method, headers }: IncomingMessage,
  response: ServerResponse,
  allowed: ReadonlySet<string>,
): 'answered' | 'continue' {
  response.setHeader('vary', 'origin');
  const { origin } = headers;
  if (origin === undefined || !allowed.has(origin)) return 'continue';
  response.setHeader('access-control-allow-origin', origin);
  if (method !== 'OPTIONS' || headers['access-control-request-method'] === undefined) {
    response.setHeader('access-control-expose-headers', EXPOSED_HEADERS);
    return 'continue';
  }
  response.writeHead(204, PREFLIGHT_HEADERS).end();
  return 'answered';
}
