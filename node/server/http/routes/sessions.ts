import type { IncomingMessage } from 'node:http';
import type { Identity } from '../../../../src/access/auth.ts';
import {
  createSession,
  deleteSession,
  finishSingleSignOn,
  getSession,
  type SessionView,
  startSingleSignOn,
} from '../../../../src/api/endpoints/sessions.ts';
import { getOwnToken } from '../../../../src/api/endpoints/tokens.ts';
import { toTime } from '../../../../src/api/views/job-view.ts';
import type { CallerView } from '../../../../src/api/views/token-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { defaultProject } from '../../../../src/projects/project-names.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import type { CoreServices } from '../../service/core.ts';
import { expectOwnOrigin } from '../requests/guard.ts';
import { type RouteAnswer, handle, json, readBearerToken, type HttpRoute } from '../requests/route.ts';
import type { HttpLogger } from '../requests/serve.ts';
import {
  forgetToken,
  isSessionKey,
  keepPendingLogin,
  keepToken,
  pendingLoginOf,
  tokenOfSession,
} from '../requests/session-cookie.ts';

export interface SessionRouteDependencies {
  readonly core: CoreServices;
  readonly logger: HttpLogger;
  /** How requests without a token are treated. */
  readonly anonymous: 'asConfigured' | 'refused';
}

/**
 * Lets a console that was loaded from another member probe this node, without being able to read the response.
 * `same-site` would not do, because in Chromium it excludes IP addresses.
 */
const PROBE_HEADERS = { 'cross-origin-resource-policy': 'cross-origin' } as const;

export function sessionRoutes(dependencies: SessionRouteDependencies): readonly HttpRoute[] {
  const { core } = dependencies;
  // The code for single sign-on is loaded on first use, because most nodes never need it.
  const singleSignOn = async () => new (await import('./single-sign-on.ts')).SingleSignOn(dependencies);
  return [
    handle(getOwnToken, async ({ identity }) =>
      json({ ...(await describeCaller(core, identity)), clusterLevel: await core.state.read('stale', levelOf) }),
    ),
    handle(getSession, async ({ raw }) => {
      const identity = await findIdentity(dependencies, raw);
      const session = identity && (await describeSession(core, identity));
      const headers = raw.headers.authorization === undefined && core.quorum.loss() === null ? PROBE_HEADERS : {};
      return { kind: 'json', status: 200, body: { session }, headers };
    }),
    handle(createSession, ({ body: { key, token }, raw }) => logIn(core, raw, { key, token })),
    handle(startSingleSignOn, async ({ body: { key, provider }, raw }) => {
      expectOwnOrigin(raw.headers);
      const { url, pending } = await (await singleSignOn()).start(provider, raw.headers.origin);
      return { kind: 'json', status: 200, body: { url }, headers: keepPendingLogin(raw, key, pending) };
    }),
    handle(finishSingleSignOn, async ({ body: { key, query }, identity, raw }) => {
      const identityToken = await (await singleSignOn()).finish(pendingLoginOf(key, raw.headers), query);
      const { token } = await core.tokenExchanges.exchange(identity, identityToken);
      return await logIn(core, raw, { key, token });
    }),
    handle(deleteSession, async ({ raw }) => {
      const key = readBearerToken(raw.headers.authorization);
      return { kind: 'empty', status: 204, headers: isSessionKey(key) ? forgetToken(raw, key) : {} };
    }),
  ];
}

/** @throws Rejection `unauthenticated`, `tokenExpired`, `forbidden` */
async function logIn(
  core: CoreServices,
  raw: IncomingMessage,
  { key, token }: { readonly key: string; readonly token: string },
): Promise<RouteAnswer<CallerView>> {
  expectOwnOrigin(raw.headers);
  const identity = await core.tokens.authenticate(token);
  if (identity.principal.kind === 'job') throw new Rejection('forbidden', 'the token of a job cannot log in');
  return { kind: 'json', status: 200, body: await describeCaller(core, identity), headers: keepToken(raw, key, token) };
}

/** Returns the caller's identity, or null instead of a refusal, which browsers would report as an error of the page. */
async function findIdentity(
  { core, anonymous }: SessionRouteDependencies,
  raw: IncomingMessage,
): Promise<Identity | null> {
  const bearer = readBearerToken(raw.headers.authorization);
  const token = isSessionKey(bearer) ? tokenOfSession(bearer, raw.headers) : bearer;
  if (token === null && anonymous === 'refused') return null;
  try {
    const identity = await core.tokens.authenticate(token);
    return identity.principal.kind === 'job' ? null : identity;
  } catch (error) {
    if (error instanceof Rejection) return null;
    throw error;
  }
}

async function describeSession(core: CoreServices, identity: Identity): Promise<SessionView> {
  const { node, leader, appliedIndex: index, members } = await core.cluster.view('stale');
  const others = members.flatMap(({ id, http, health }) =>
    id === node || http === null ? [] : [{ url: http, isAlive: health === 'alive' }],
  );
  return {
    caller: await describeCaller(core, identity),
    leader,
    index,
    others,
    ...(core.quorum.loss() && { quorumLost: true }),
  };
}

async function describeCaller(core: CoreServices, identity: Identity): Promise<CallerView> {
  const { principal, scopes, grants = [] } = identity;
  const id = principal.token;
  const token = await core.state.read('stale', ({ tokens }) => (id === null ? undefined : tokens.get(id)));
  const { name = principal.id, expiresAt = null } = token ?? {};
  return {
    id,
    name,
    scopes,
    grants,
    defaultProject: defaultProject(identity),
    expiresAt: expiresAt === null ? null : toTime(expiresAt),
  };
}
