import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { extname } from 'node:path';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { z } from 'zod';
import { Rejection } from '../../../../src/base/errors.ts';
import type { RouteAnswer, Headers, HttpRoute } from '../requests/route.ts';
import { type ConsoleFiles, CONSOLE_INDEX_FILE } from './console-files.ts';

const ROOT = '/ui/';
const ASSETS = 'assets/';
const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
};
/** An asset can be cached forever, because its name contains the hash of its contents. */
const ASSET_HEADERS = { 'cache-control': 'public, max-age=31536000, immutable' } as const;

/** The files contain nothing about the cluster, so they need no token. The pages read their own parameters. */
const STATIC = {
  method: 'GET',
  scope: 'public',
  summary: 'The web console',
  query: z.looseObject({}),
  responses: {},
} as const;

/**
 * Redirects a browser from `/` to the console. It is used only if `isBrowserAtRoot`, and is not in the table of routes,
 * so for API clients `/` is an unknown path.
 */
export const CONSOLE_REDIRECT_ROUTE: HttpRoute = {
  ...STATIC,
  path: '/',
  // The location is relative, so that a browser keeps the path prefix of a proxy and shows that the console does not
  // work below a prefix.
  handle: async () => ({ kind: 'empty', status: 302, headers: { location: `.${ROOT}` } }),
};

/** Whether a browser has opened the address of the node. */
export function isBrowserAtRoot({ method, url = '', headers }: IncomingMessage): boolean {
  return method === 'GET' && /^\/(?:\?|$)/.test(url) && headers.accept?.includes('text/html') === true;
}

/**
 * Returns the error for a browser that requests an unknown path, which may be caused by the path prefix of a proxy.
 * Returns null for other clients and for paths of the API.
 */
export function refusePathPrefix({ method, url = '', headers }: IncomingMessage): Rejection | null {
  if (method !== 'GET' || /^\/v\d\//.test(url) || headers.accept?.includes('text/html') !== true) return null;
  return new Rejection(
    'notFound',
    `there is no such path: the console is at ${ROOT}, and does not work below a path prefix of a proxy`,
  );
}

export function consoleRoutes(files: Pick<ConsoleFiles, 'read'>): readonly HttpRoute[] {
  const serve: HttpRoute['handle'] = async ({ raw, headers }) => {
    const [path = ''] = (raw.url ?? '').slice(ROOT.length).split('?', 1);
    const name = path.startsWith(ASSETS) ? path : CONSOLE_INDEX_FILE;
    const compressed = await files.read(name);
    if (compressed === undefined) throw new Rejection('notFound', 'the console has no such file: load the page again');
    const own = name === CONSOLE_INDEX_FILE ? pageHeaders(headers.host ?? '') : ASSET_HEADERS;
    return await fileAnswer(compressed, { ...own, 'content-type': MEDIA_TYPES[extname(name)] ?? '' }, headers);
  };
  return [
    { ...CONSOLE_REDIRECT_ROUTE, path: '/ui' },
    { ...STATIC, path: `${ROOT}*`, handle: serve },
  ];
}

function pageHeaders(host: string): Headers {
  // When its node fails, the console probes other members on the same host, so allow all ports of that host. A policy
  // cannot name an IPv6 address, so `*` is the fallback.
  const [, name] = /^([a-z\d.-]+)(?::\d+)?$/i.exec(host) ?? [];
  const members = name === undefined ? '*' : `${name}:*`;
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    `connect-src 'self' ${members}`,
    "form-action 'self'",
    "base-uri 'none'",
    "frame-ancestors 'none'",
  ];
  return { 'content-security-policy': policy.join('; '), 'referrer-policy': 'same-origin' };
}

async function fileAnswer(compressed: Buffer, headers: Headers, request: IncomingHttpHeaders): Promise<RouteAnswer> {
  const acceptsGzip = /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(request['accept-encoding'] ?? '');
  const body = acceptsGzip ? compressed : await promisify(gunzip)(compressed);
  return {
    kind: 'stream',
    status: 200,
    headers: {
      ...headers,
      ...(acceptsGzip && { 'content-encoding': 'gzip' }),
      'content-length': String(body.length),
      vary: 'accept-encoding',
    },
    pieces: Readable.from([body]),
  };
}
