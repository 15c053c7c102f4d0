import { randomBytes } from 'node:crypto';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import findMyWay from 'find-my-way';
import { Rejection } from '../../../src/base/errors.ts';
import { HttpError } from './requests/problem.ts';
import type { HttpRoute, RouteProtocol } from './requests/route.ts';
import type { HttpExchange, Serving } from './requests/serve.ts';
import { ConsoleFiles } from './routes/console-files.ts';
import { consoleRoutes, CONSOLE_REDIRECT_ROUTE, isBrowserAtRoot, refusePathPrefix } from './routes/console.ts';

const MAX_PARAM_LENGTH = 512;
/** A type and a subtype, before any parameters (RFC 9110, 8.3.1). */
const MEDIA_TYPE = /^[\w!#$%&'*+.^`|~-]+\/[\w!#$%&'*+.^`|~-]+\s*(;|$)/;

/** Finds the route of each request, also among those of the console. It reads no bodies and sends no answers. */
export function createRouter(ofApis: readonly HttpRoute[], serving: Serving): RequestListener {
  const routes = withHead([...ofApis, ...consoleRoutes(new ConsoleFiles())]);
  const session = randomBytes(4).toString('hex');
  let count = 0;
  function exchangeOf(raw: IncomingMessage, response: ServerResponse, params = {}, query = {}): HttpExchange {
    count += 1;
    return { raw, response, params, query, requestId: `${session}-${count.toString(36)}` };
  }
  function refuse(error: Error, raw: IncomingMessage, response: ServerResponse): void {
    serving.refuseUnknown(error, exchangeOf(raw, response), protocolOf(routes, raw.url ?? ''));
  }
  const router = findMyWay({
    maxParamLength: MAX_PARAM_LENGTH,
    onBadUrl: (_, raw, response) => refuse(new Rejection('invalidRequest', 'the path is malformed'), raw, response),
    onMaxParamLength: (_, raw, response) =>
      refuse(new Rejection('notFound', 'there is no such path: a segment is too long'), raw, response),
    defaultRoute(raw, response) {
      if (isBrowserAtRoot(raw)) void serving.serve(CONSOLE_REDIRECT_ROUTE, exchangeOf(raw, response));
      else refuse(unknownPath(routes, raw), raw, response);
    },
  });
  for (const route of routes) {
    const mayHaveBody = route.method !== 'GET' && route.method !== 'HEAD';
    router.on(route.method, route.path, (raw, response, params, _, query) => {
      const type = mayHaveBody ? raw.headers['content-type'] : undefined;
      if (type === undefined || MEDIA_TYPE.test(type))
        void serving.serve(route, exchangeOf(raw, response, params, query));
      else refuse(new HttpError('unsupportedMediaType', 'the Content-Type is malformed'), raw, response);
    });
  }
  return (raw, response) => router.lookup(raw, response);
}

/** Adds a HEAD route for every GET route that has none. It runs the same handler and sends no body. */
function withHead(routes: readonly HttpRoute[]): readonly HttpRoute[] {
  const own = new Set(routes.filter(({ method }) => method === 'HEAD').map(({ path }) => path));
  const readable = routes.filter(({ method, path }) => method === 'GET' && !own.has(path));
  return [...routes, ...readable.map((route): HttpRoute => ({ ...route, method: 'HEAD' }))];
}

/** Returns the protocol whose clients use this path, with any method. */
function protocolOf(routes: readonly HttpRoute[], url: string): RouteProtocol | undefined {
  return routes.find(({ path, protocol }) => protocol !== undefined && matches(path, pathOf(url)))?.protocol;
}

function pathOf(url: string): string {
  return url.split('?', 1)[0] ?? '';
}

function unknownPath(routes: readonly HttpRoute[], raw: IncomingMessage): Error {
  const path = pathOf(raw.url ?? '');
  const methods = routes.filter((route) => matches(route.path, path)).map((route) => route.method);
  if (methods.length === 0) return refusePathPrefix(raw) ?? new Rejection('notFound', 'there is no such path');
  const allow = methods.toSorted().join(', ');
  return new HttpError('methodNotAllowed', `this path allows only ${allow}`, { allow });
}

function matches(pattern: string, path: string): boolean {
  const wanted = pattern.split('/');
  const given = path.split('/');
  const fits = wanted.every((part, at) => part === '*' || part.startsWith(':') || part === given[at]);
  return fits && (wanted.length === given.length || (wanted.at(-1) === '*' && given.length > wanted.length));
}
