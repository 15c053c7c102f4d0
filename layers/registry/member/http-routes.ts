import { z } from 'zod';
import { allowsIn, type Scope } from '../../../src/access/grants.ts';
import { endpoint, type Method } from '../../../src/api/endpoints/endpoint.ts';
import { Rejection, unreachable } from '../../../src/base/errors.ts';
import { FEATURES } from '../../../src/base/features.ts';
import { IMAGE_SPACE, permitNames } from '../../../src/content/content-name.ts';
import { isRegistry } from '../../../src/content/images/image-name.ts';
import type { ImageRepository } from '../../../src/content/images/repository.ts';
import { refuseBelowLevel } from '../../../src/state/tables/cluster-level.ts';
import {
  type RouteAnswer,
  handle,
  NameUses,
  readTokenOrPassword,
  type HttpRoute,
  type RouteProtocol,
} from '../../../node/server/index.ts';
import { deleteBlob, getBlob } from './blobs.ts';
import { listReferrers, listRepositories, listTags } from './listing.ts';
import { deleteManifest, getManifest, putManifest } from './manifests.ts';
import { serveMirrored } from './mirrored.ts';
import { RegistryError, toErrorAnswer } from './registry-error.ts';
import { parsePath, type RegistryPath } from './registry-path.ts';
import type { RegistryContext, RegistryDependencies, RegistryRequest } from './registry-request.ts';
import { appendToUpload, beginUpload, cancelUpload, finishUpload, uploadStatus } from './uploads.ts';

/** The scope that each method needs. HEAD is served as GET. */
const SCOPES = {
  GET: 'blobs:read',
  POST: 'blobs:write',
  PUT: 'blobs:write',
  PATCH: 'blobs:write',
  DELETE: 'blobs:write',
} as const satisfies Partial<Record<Method, Scope>>;
type Verb = keyof typeof SCOPES;

/** The whole path is one parameter, because the names of repositories contain slashes. `parsePath` takes it apart. */
const params = z.object({ '*': z.string() });
const query = z.record(z.string(), z.union([z.string(), z.array(z.string())]));
const summary = 'Serve the OCI distribution specification';

/** The header that older clients look for before they log in. */
const VERSION_HEADER = { 'docker-distribution-api-version': 'registry/2.0' } as const;

const LOGIN_HINT = 'log in with any user name, and a token of the cluster as the password';

/**
 * Returns the routes of the OCI distribution specification 1.1, with which every node is a registry of the cluster's
 * images.
 */
export function httpRoutes(dependencies: RegistryDependencies): readonly HttpRoute[] {
  const context = { ...dependencies, uses: new NameUses(dependencies.core.state, dependencies.logger) };
  const ping = endpoint({ method: 'GET', path: '/v2/', scope: 'anyToken', summary, query, responses: {} });
  const catalog = endpoint({ method: 'GET', path: '/v2/_catalog', scope: 'blobs:read', summary, query, responses: {} });
  const verbs = Object.keys(SCOPES) as readonly Verb[];
  return [
    handle(ping, async () => ({ kind: 'json', status: 200, body: {} as never, headers: VERSION_HEADER })),
    handle(catalog, async (request) => (await listRepositories(context, request.query)) as RouteAnswer<never>),
    ...verbs.map((method) => methodRoute(method, context)),
  ].map((route) => ({ ...route, protocol: registryProtocol }));
}

function methodRoute(method: Verb, context: RegistryContext): HttpRoute {
  const body = { kind: 'stream', types: null, content: null } as const;
  const served = endpoint({
    method,
    path: '/v2/*',
    scope: SCOPES[method],
    own: 'project',
    summary,
    params,
    query,
    body,
    responses: {},
  });
  return handle(served, async (request) => {
    const path = parsePath(request.params['*']);
    const { name, project } = path.repository;
    const isMirrored = isRegistry(project) && name.startsWith(`${project}/`);
    return await (isMirrored ? serveMirrored : serve)(context, method, path, request);
  });
}

async function serve(
  context: RegistryContext,
  method: Verb,
  path: RegistryPath,
  request: RegistryRequest,
): Promise<RouteAnswer> {
  const { repository } = path;
  if (!allowsIn(request.identity, SCOPES[method], repository.project)) {
    throw new Rejection('forbidden', `this needs the scope ${SCOPES[method]} in the project ${repository.project}`);
  }
  if (method !== 'GET') await expectMayChange(context, request, repository);
  switch (path.kind) {
    case 'manifest':
      if (method === 'GET') return await getManifest(context, repository, path.reference, request);
      if (method === 'PUT') return await putManifest(context, repository, path.reference, request);
      if (method === 'DELETE') return await deleteManifest(context, repository, path.reference, request);
      throw wrongMethod('DELETE, GET, HEAD, PUT');
    case 'blob':
      if (method === 'GET') return await getBlob(context, repository, path.digest, request);
      if (method === 'DELETE') return await deleteBlob(context, repository, path.digest, request);
      throw wrongMethod('DELETE, GET, HEAD');
    case 'uploads':
      if (method === 'POST') return await beginUpload(context, repository, request);
      throw wrongMethod('POST');
    case 'upload':
      if (method === 'GET') return await uploadStatus(context, repository, path.id);
      if (method === 'PATCH') return await appendToUpload(context, repository, path.id, request);
      if (method === 'PUT') return await finishUpload(context, repository, path.id, request);
      if (method === 'DELETE') return await cancelUpload(context, path.id);
      throw wrongMethod('DELETE, GET, HEAD, PATCH, PUT');
    case 'tags':
      if (method === 'GET') return await listTags(context, repository, request);
      throw wrongMethod('GET, HEAD');
    case 'referrers':
      if (method === 'GET') return await listReferrers(context, repository, path.digest, request);
      throw wrongMethod('GET, HEAD');
    default:
      return unreachable(path);
  }
}

/**
 * Throws unless the caller may change the repository, so that a push is refused at its first request and not at its
 * last one, the manifest. Nothing may be stored while the cluster's level allows earlier versions, which know neither
 * the names of images nor digests by SHA-512.
 */
async function expectMayChange(
  { core }: RegistryContext,
  { identity }: RegistryRequest,
  { project }: ImageRepository,
): Promise<void> {
  const refusal =
    permitNames(identity, [{ space: IMAGE_SPACE, project }]) ??
    (await core.state.read('stale', (state) => refuseBelowLevel(FEATURES.contentNames, state)));
  if (refusal !== null) throw new Rejection(refusal.code, refusal.message);
}

function wrongMethod(allow: string): RegistryError {
  return new RegistryError('UNSUPPORTED', `this path supports only ${allow}`, { status: 405, headers: { allow } });
}

/** Accepts a token as the password of basic authentication, and formats errors as the OCI specification requires. */
const registryProtocol: RouteProtocol = {
  tokenOf: readTokenOrPassword,
  errorAnswer(error, problem) {
    const isAnonymous = problem.code === 'unauthenticated';
    const answer =
      error instanceof RegistryError
        ? error.answer
        : toErrorAnswer(isAnonymous ? { ...problem, detail: LOGIN_HINT } : problem);
    const challenge = answer.status === 401 ? { 'www-authenticate': 'Basic realm="quorate"' } : {};
    const headers = { 'content-type': 'application/json; charset=utf-8', ...VERSION_HEADER, ...challenge };
    return { ...answer, headers: { ...headers, ...answer.headers } };
  },
};
