import type { IncomingMessage } from 'node:http';
import type { Identity } from '../../../../src/access/auth.ts';
import { createSession, deleteSession, getSession } from '../../../../src/api/endpoints/sessions.ts';
import { getOwnToken } from '../../../../src/api/endpoints/tokens.ts';
import { toTime } from '../../../../src/api/views/job-view.ts';
import type { CallerView, SessionView } from '../../../../src/api/views/session-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { defaultProject } from '../../../../src/projects/default-project.ts';
import type { Core } from '../../service/core.ts';
import { bearerOf } from '../requests/bearer.ts';
import { type Answer, handle, json, type Route } from '../requests/route.ts';
import { forgetToken, isSessionKey, keepToken, tokenOfSession } from '../requests/session-cookie.ts';

export interface SessionDependencies {
  readonly core: Core;
  /** How requests without a token are treated. */
  readonly anonymous: 'asConfigured' | 'refused';
}

/** Pages of members on other ports of this host can see that this node answers, but not what. */
const PROBE_HEADERS = { 'cross-origin-resource-policy': 'same-site' } as const;

export function sessionRoutes(dependencies: SessionDependencies): readonly Route[] {
  const { core } = dependencies;
  return [
    handle(getOwnToken, async ({ identity }) => json(await callerOf(core, identity))),
    handle(getSession, async ({ raw }) => {
      const identity = await identityOf(dependencies, raw);
      const session = identity && (await sessionOf(core, identity));
      return { kind: 'json', status: 200, body: { session }, headers: PROBE_HEADERS };
    }),
    handle(createSession, ({ body: { key, token }, raw }) => logIn(core, raw, { key, token })),
    handle(deleteSession, async ({ raw }) => {
      const key = bearerOf(raw.headers.authorization);
      return { kind: 'empty', status: 204, headers: isSessionKey(key) ? forgetToken(raw, key) : {} };
    }),
  ];
}

/** @throws Rejection `unauthenticated`, `tokenExpired`, `forbidden` */
async function logIn(
  core: Core,
  raw: IncomingMessage,
  { key, token }: { readonly key: string; readonly token: string },
): Promise<Answer<CallerView>> {
  const identity = await core.tokens.authenticate(token);
  if (identity.principal.kind !== 'token') throw new Rejection('forbidden', 'the token of a job cannot log in');
  return { kind: 'json', status: 200, body: await callerOf(core, identity), headers: keepToken(raw, key, token) };
}

/** Null instead of a refusal, which browsers would report as an error of the page. */
async function identityOf({ core, anonymous }: SessionDependencies, raw: IncomingMessage): Promise<Identity | null> {
  const bearer = bearerOf(raw.headers.authorization);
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

async function sessionOf(core: Core, identity: Identity): Promise<SessionView> {
  const { node, leader, members } = await core.cluster.view('stale');
  const others = members.flatMap(({ id, http }) => (id === node || http === null ? [] : [http]));
  return { caller: await callerOf(core, identity), leader, others };
}

async function callerOf(core: Core, identity: Identity): Promise<CallerView> {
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
