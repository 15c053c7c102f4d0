import { randomBytes } from 'node:crypto';
import { createServer, type RequestListener, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import fastify from 'fastify';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Logger } from 'pino';
import type { Registry } from 'prom-client';
import { ENDPOINTS } from '../../../src/api/endpoints/table.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Address } from '../../platform/net/address.ts';
import { SharedLimit } from '../../platform/shared-limit.ts';
import type { Core } from '../service/core.ts';
import type { ServedBlobs } from './routes/blobs.ts';
import { ConsoleFiles } from './console/console-files.ts';
import { consoleRoutes, ENTRANCE, isAtEntrance } from './console/console-routes.ts';
import { shareWithOrigin } from './cors.ts';
import { createGuard } from './requests/guard.ts';
import type { Guard } from './requests/guard.ts';
import { createHttpMetrics } from './requests/http-metrics.ts';
import { describeEndpoints, type OpenApi } from './openapi.ts';
import { HttpError, problem } from './requests/problem.ts';
import type { Route, RouteProtocol } from './requests/route.ts';
import type { SecureConnections } from './requests/secure-connections.ts';
import { Serving } from './requests/serve.ts';
import type { Exchange } from './requests/serve.ts';
import { isForWebSocket, routeWebSockets } from './requests/web-socket.ts';
import { routeTable } from './table.ts';

export interface HttpDependencies {
  readonly core: Core;
  readonly blobs: ServedBlobs;
  readonly metrics: Registry;
  readonly logger: Logger;
  /**
   * Routes for the protocols of other systems. They are checked like API routes, but are not in the OpenAPI document.
   */
  readonly layerRoutes?: readonly Route[];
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
  readonly fastify: FastifyInstance;
  readonly routes: readonly Route[];
  /** Called once the port is known; until then every request is refused. */
  bind(address: Address): void;
  stop(): void;
}

export const HEADERS_TIMEOUT_MS = 15_000;
const KEEP_ALIVE_MS = 72_000;
const TCP_KEEP_ALIVE_MS = 30_000;
/** A body may take any time while bytes arrive; body.ts ends requests that stall. */
const REQUEST_TIMEOUT_MS = 0;
const MAX_PARAM_LENGTH = 512;

const HTTP_OPTIONS: ServerOptions = {
  // The guard refuses a request without a Host header, with an error code.
  requireHostHeader: false,
  headersTimeout: HEADERS_TIMEOUT_MS,
  maxHeaderSize: LIMITS.httpHeaderBytes,
  shouldUpgradeCallback: isForWebSocket,
  keepAlive: true,
  keepAliveInitialDelay: TCP_KEEP_ALIVE_MS,
};

/** Creates the router. It reads no bodies and sends no answers: serve.ts does. */
export async function createApp(dependencies: HttpDependencies, options: AppOptions): Promise<App> {
  const { core, blobs, metrics: registry } = dependencies;
  const logger = dependencies.logger.child({ part: 'http' });
  const followers = {
    logs: new SharedLimit('logFollowers'),
    events: new SharedLimit('eventFollowers'),
    audit: new SharedLimit('auditFollowers'),
  };
  let guard: Guard = CLOSED;
  const metrics = createHttpMetrics(registry, {
    requestsInFlight: () => serving.inFlight,
    logFollowers: () => followers.logs.count,
    eventFollowers: () => followers.events.count,
  });
  const serving = new Serving({ core, metrics, logger, guard: () => guard, anonymous: options.anonymous });
  const description: { text: OpenApi | null } = { text: null };
  const table = routeTable({
    core,
    blobs,
    registry,
    metrics,
    logger,
    followers,
    anonymous: options.anonymous,
    openApi: () => (description.text ??= describeEndpoints(ENDPOINTS, options.version)),
  });
  const routes = [...table, ...(dependencies.layerRoutes ?? [])];
  const app = createFastify(routes, serving, options.secure);
  const allowedOrigins = new Set(options.allowedOrigins);
  if (allowedOrigins.size > 0) {
    app.addHook('onRequest', (request, reply, done) => {
      if (shareWithOrigin(request.raw, reply.raw, allowedOrigins) === 'answered') reply.hijack();
      else done();
    });
  }
  register(app, withHead([...routes, ...consoleRoutes(new ConsoleFiles())]), serving);
  await app.ready();
  routeWebSockets(app.server, (request, response) => app.routing(request, response));
  return {
    fastify: app,
    routes,
    bind(address) {
      guard = createGuard({
        boundHost: address.host,
        boundPort: address.port,
        allowedHosts: options.allowedHosts,
        allowedOrigins,
        secure: options.secure,
      });
    },
    stop: () => serving.stop(),
  };
}

const CLOSED: Guard = {
  check() {
    throw new Rejection('forbidden', 'this node is not listening yet');
  },
};

function createFastify(routes: readonly Route[], serving: Serving, secure: SecureConnections | null): FastifyInstance {
  const session = randomBytes(4).toString('hex');
  let count = 0;
  const answers = new WeakMap<Socket, ServerResponse>();
  const app = fastify<Server>({
    logger: false,
    genReqId: () => `${session}-${(count += 1).toString(36)}`,
    exposeHeadRoutes: false,
    return503OnClosing: false,
    forceCloseConnections: 'idle',
    keepAliveTimeout: KEEP_ALIVE_MS,
    requestTimeout: REQUEST_TIMEOUT_MS,
    ...(secure === null ? { http: HTTP_OPTIONS } : { serverFactory: (handler) => createSecureServer(handler, secure) }),
    routerOptions: { maxParamLength: MAX_PARAM_LENGTH },
    clientErrorHandler: (error, socket) => refuseBrokenHttp(error, socket, answers.get(socket)),
    frameworkErrors(error, request, reply) {
      reply.hijack();
      serving.refuseUnknown(routerError(error), exchangeOf(request, reply), protocolOf(routes, request.url));
    },
  });
  app.server.on('request', (request, response) => answers.set(request.socket, response));
  app.server.maxConnections = LIMITS.httpConnections;
  // A client that leaves its connections open must not keep others out.
  app.server.on('drop', () => app.server.closeIdleConnections());
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', (_request, _payload, done) => done(null));
  return app;
}

function createSecureServer(handler: RequestListener, secure: SecureConnections): Server {
  const timeouts = { keepAliveTimeout: KEEP_ALIVE_MS, requestTimeout: REQUEST_TIMEOUT_MS };
  const server = createServer({ ...HTTP_OPTIONS, ...timeouts }, handler);
  secure.serve(server);
  return server;
}

/** Every GET route also serves HEAD, which runs the same handler and sends no body. */
function withHead(routes: readonly Route[]): readonly Route[] {
  const own = new Set(routes.filter(({ method }) => method === 'HEAD').map(({ path }) => path));
  const readable = routes.filter(({ method, path }) => method === 'GET' && !own.has(path));
  return [...routes, ...readable.map((route): Route => ({ ...route, method: 'HEAD' }))];
}

function register(app: FastifyInstance, routes: readonly Route[], serving: Serving): void {
  for (const route of routes) {
    app.route({
      method: route.method,
      url: route.path,
      handler(request, reply) {
        reply.hijack();
        void serving.serve(route, exchangeOf(request, reply));
      },
    });
  }
  app.setNotFoundHandler((request, reply) => {
    reply.hijack();
    if (isAtEntrance(request.raw)) {
      void serving.serve(ENTRANCE, exchangeOf(request, reply));
      return;
    }
    const error = unknownPath(routes, request.url);
    serving.refuseUnknown(error, exchangeOf(request, reply), protocolOf(routes, request.url));
  });
  app.setErrorHandler((error, request, reply) => {
    reply.hijack();
    serving.refuseUnknown(routerError(error), exchangeOf(request, reply), protocolOf(routes, request.url));
  });
}

function exchangeOf(request: FastifyRequest, reply: FastifyReply): Exchange {
  return {
    raw: request.raw,
    response: reply.raw,
    params: request.params,
    query: request.query,
    requestId: request.id,
  };
}

/** The protocol whose clients use this path, with any method. */
function protocolOf(routes: readonly Route[], url: string): RouteProtocol | undefined {
  return routes.find(({ path, protocol }) => protocol !== undefined && matches(path, pathOf(url)))?.protocol;
}

function pathOf(url: string): string {
  return url.split('?', 1)[0] ?? '';
}

function unknownPath(routes: readonly Route[], url: string): Error {
  const path = pathOf(url);
  const methods = routes.filter((route) => matches(route.path, path)).map((route) => route.method);
  if (methods.length === 0) return new Rejection('notFound', 'there is no such path');
  const allow = methods.toSorted().join(', ');
  return new HttpError('methodNotAllowed', `this path allows only ${allow}`, { allow });
}

function matches(pattern: string, path: string): boolean {
  const wanted = pattern.split('/');
  const given = path.split('/');
  const fits = wanted.every((part, at) => part === '*' || part.startsWith(':') || part === given[at]);
  return fits && (wanted.length === given.length || (wanted.at(-1) === '*' && given.length > wanted.length));
}

/** Only fastify's errors about the head of a request can occur here. */
function routerError(error: unknown): Error {
  const status = error instanceof Error && 'statusCode' in error ? error.statusCode : null;
  if (status === 415) return new HttpError('unsupportedMediaType', 'the Content-Type is malformed');
  if (status === 414) return new Rejection('notFound', 'there is no such path: a segment is too long');
  if (status === 400) return new Rejection('invalidRequest', 'the path is malformed');
  return error instanceof Error ? error : new Error('the router failed', { cause: error });
}

/** Answers malformed HTTP, unless the connection is closed or in the middle of another answer. */
function refuseBrokenHttp(
  error: Error & { readonly code?: string },
  socket: Socket,
  before: ServerResponse | undefined,
): void {
  const isMidResponse = before !== undefined && !before.writableFinished && (before.headersSent || before.req.complete);
  if (error.code === 'ECONNRESET' || !socket.writable || isMidResponse) {
    socket.destroy();
    return;
  }
  const tooBig = error.code === 'HPE_HEADER_OVERFLOW';
  const answer = tooBig
    ? problem('tooLarge', 'the header is too large', {
        limit: { name: 'httpHeaderBytes', value: LIMITS.httpHeaderBytes },
      })
    : problem('badHttp', 'the request is not valid HTTP, or its headers arrived too slowly');
  const body = JSON.stringify(answer);
  socket.end(
    `HTTP/1.1 ${answer.status} ${answer.title}\r\ncontent-type: application/problem+json\r\nconnection: close\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
}
