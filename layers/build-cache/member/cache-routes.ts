import { z } from 'zod';
import { isBucketFault } from '../../../node/platform/object-storage/await-bucket.ts';
import {
  type RouteAnswer,
  type CoreServices,
  handle,
  type Headers,
  json,
  readChunks,
  readTokenOrPassword,
  type HttpRoute,
  type RouteInput,
  type RouteProtocol,
} from '../../../node/server/index.ts';
import type { Identity } from '../../../src/access/auth.ts';
import type { CacheSection } from '../../../src/access/cache-section.ts';
import { allowsIn, type Scope } from '../../../src/access/grants.ts';
import { endpoint, type Method } from '../../../src/api/endpoints/endpoint.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { CACHE_SPACE, permitNames } from '../../../src/content/content-name.ts';
import { requiresVerifiedRefs } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { CacheEntries, BuildCacheEntry, EntryName } from './cache-entries.ts';
import { cachePath, type CachePath } from './cache-path.ts';
import type { LookUpMetrics } from './look-up-metrics.ts';

export interface CacheContext {
  readonly core: Pick<CoreServices, 'state'>;
  readonly entries: CacheEntries;
  readonly metrics: LookUpMetrics;
}

type Request = RouteInput<CachePath, unknown, undefined>;
type Handler = (context: CacheContext, name: EntryName, request: Request) => Promise<RouteAnswer>;

// A user may append a folder to the cache URL of the project, so these patterns allow a prefix.
const TURBOREPO = {
  status: /(^|\/)v8\/artifacts\/status$/,
  events: /(^|\/)v8\/artifacts\/events$/,
  /** The signature of an entry, the duration of its task, and the commit that it was built from. */
  headers: ['x-artifact-tag', 'x-artifact-duration', 'x-artifact-sha', 'x-artifact-dirty-hash'],
} as const;
const NX_KEY = /(^|\/)v1\/cache\/[^/]+$/;

/** The answer to a successful write. Nx accepts no other status than 200. */
const DONE: RouteAnswer = { kind: 'empty', status: 200, headers: { 'content-length': '0' } };

/**
 * Returns the routes below `/cache/PROJECT/`. Keys and contents are opaque, so any client that uses GET and PUT works.
 */
export function cacheRoutes(context: CacheContext): readonly HttpRoute[] {
  return [
    route(context, { method: 'GET', scope: 'blobs:read' }, getEntry),
    route(context, { method: 'HEAD', scope: 'blobs:read' }, findEntry),
    route(context, { method: 'PUT', scope: 'blobs:write' }, putEntry),
    route(context, { method: 'POST', scope: 'blobs:read' }, dropEvents),
    route(context, { method: 'PROPFIND', scope: 'blobs:read' }, describeFolder),
  ];
}

function route(
  context: CacheContext,
  { method, scope }: { method: Method; scope: Scope },
  handler: Handler,
): HttpRoute {
  const served = endpoint({
    method,
    path: '/cache/:project/*',
    scope,
    own: 'project',
    forReusableJobs: true,
    summary: 'Serve the remote caches of build tools',
    params: cachePath,
    // The query is accepted and ignored: Turborepo names its team in it, but only the project selects the entries.
    query: z.looseObject({}),
    body: { kind: 'stream', types: null, content: null },
    responses: {},
  });
  const bound = handle(served, async (request) => {
    const { identity, params } = request;
    if (!allowsIn(identity, scope, params.project)) {
      const hint = 'the address of a project such as acme/web is /cache/acme~web';
      throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${params.project} (${hint})`);
    }
    return await handler(context, { ...params, section: await sectionOf(context, identity, params.project) }, request);
  });
  return { ...bound, protocol };
}

/**
 * Returns the section of the cache for a caller. A cluster of an earlier level does not know which jobs are protected,
 * so none of its jobs counts as protected.
 */
async function sectionOf({ core }: CacheContext, identity: Identity, project: string): Promise<CacheSection> {
  const { principal, isUnprotectedJob, hasLocalChanges } = identity;
  return await core.state.read('stale', (state): CacheSection => {
    if (principal.job === undefined) return requiresVerifiedRefs(state, project) ? 'unverified' : 'protected';
    return clusterHas(state, 'protectedRefs') && !isUnprotectedJob && !hasLocalChanges ? 'protected' : 'unprotected';
  });
}

async function getEntry(
  { entries, metrics }: CacheContext,
  name: EntryName,
  { headers, signal }: Request,
): Promise<RouteAnswer> {
  if (TURBOREPO.status.test(name.key)) return json({ status: 'enabled' });
  const entry = await entries.find(name);
  const content = entry === null ? null : await entries.open(entry, signal());
  metrics.count(content === null ? 'miss' : 'hit', name.key, headers['user-agent']);
  if (entry === null || content === null) throw miss();
  return { kind: 'stream', status: 200, headers: headersOf(entry), pieces: content };
}

async function findEntry({ entries }: CacheContext, name: EntryName): Promise<RouteAnswer> {
  const entry = await entries.find(name);
  if (entry === null) throw miss();
  return { kind: 'empty', status: 200, headers: headersOf(entry) };
}

async function putEntry({ entries }: CacheContext, name: EntryName, request: Request): Promise<RouteAnswer> {
  const refusal = permitNames(request.identity, [{ space: CACHE_SPACE, project: name.project }]);
  if (refusal !== null) throw new Rejection(refusal.code, refusal.message);
  const isNx = NX_KEY.test(name.key);
  // Only Nx gets a conflict, because other clients replace their entries, as ccache does with its manifests.
  if (isNx && (await entries.find(name)) !== null) {
    throw new Rejection('conflict', 'the build cache already has this entry');
  }
  const length = request.headers['content-length'];
  const size = length === undefined ? null : Number(length);
  try {
    await entries.put(
      name,
      { content: readChunks(request.raw), size, headers: keptHeaders(request) },
      request.signal(),
    );
  } catch (error) {
    // Nx fails the build after status 413 or 503 but continues after 403, so Nx gets 403 for an entry without room.
    throw isNx && lacksRoom(error) ? new Rejection('forbidden', error.message) : error;
  }
  return DONE;
}

function lacksRoom(error: unknown): error is Error {
  if (error instanceof Rejection) return error.code === 'tooLarge' || error.code === 'storageFull';
  return isBucketFault(error);
}

/** Accepts and discards Turborepo's reports of its hits and misses, which the metrics already count. */
async function dropEvents(_context: CacheContext, { key }: EntryName): Promise<RouteAnswer> {
  if (TURBOREPO.events.test(key)) return DONE;
  throw new Rejection('notFound', 'the build cache stores entries only with PUT');
}

/**
 * Answers PROPFIND, with which sccache asks before each PUT whether the folder exists. The cache has no real folders,
 * so every folder is reported as existing.
 */
async function describeFolder(_context: CacheContext, { key }: EntryName, { raw }: Request): Promise<RouteAnswer> {
  if (key !== '' && !key.endsWith('/')) throw new Rejection('notSupported', 'PROPFIND is supported only for folders');
  const href = (raw.url ?? '').replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
  const text = `<?xml version="1.0" encoding="utf-8"?>
<D:multistatus xmlns:D="DAV:">
  <D:response>
    <D:href>${href}</D:href>
    <D:propstat>
      <D:prop>
        <D:resourcetype><D:collection/></D:resourcetype>
        <D:getlastmodified>Thu, 01 Jan 1970 00:00:00 GMT</D:getlastmodified>
      </D:prop>
      <D:status>HTTP/1.1 200 OK</D:status>
    </D:propstat>
  </D:response>
</D:multistatus>
`;
  return { kind: 'text', status: 207, text, mediaType: 'application/xml; charset=utf-8' };
}

function keptHeaders({ headers }: Request): Headers {
  const given = TURBOREPO.headers.filter((name) => name in headers);
  return Object.fromEntries(given.map((name) => [name, String(headers[name])]));
}

function headersOf({ digest, headers }: BuildCacheEntry): Headers {
  return { ...headers, 'content-type': 'application/octet-stream', 'content-length': String(digest.size) };
}

function miss(): Rejection {
  return new Rejection('notFound', 'the build cache has no such entry');
}

/**
 * How the cache reads tokens and reports errors. A token may be a password, because Gradle knows only basic
 * authentication.
 */
const protocol: RouteProtocol = {
  tokenOf: readTokenOrPassword,
  errorAnswer(_error, problem) {
    const challenge = problem.status === 401 ? { 'www-authenticate': 'Basic realm="quorate"' } : {};
    // Turborepo shows the message of a refusal only if it is in this field.
    const error = { code: problem.code, message: problem.detail };
    return { status: problem.status, headers: challenge, body: { ...problem, error } };
  },
};
