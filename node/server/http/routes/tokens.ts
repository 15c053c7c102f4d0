import type { Identity } from '../../../../src/access/auth.ts';
import { allows, allowsIn, type Scope } from '../../../../src/access/grants.ts';
import type { AnswerBody } from '../../../../src/api/endpoints/endpoint.ts';
import { listLogins } from '../../../../src/api/endpoints/identity-providers.ts';
import {
  createIdentityToken,
  getIdentityKeys,
  getOpenIdConfiguration,
} from '../../../../src/api/endpoints/identity-tokens.ts';
import {
  admitWorker,
  canI,
  createJoinToken,
  createToken,
  exchangeToken,
  getTokenUses,
  recoverToken,
  revokeOwnToken,
  rotateToken,
} from '../../../../src/api/endpoints/tokens.ts';
import { type TokenUsesView, toTokenUsesView } from '../../../../src/api/views/token-view.ts';
import { valuesByKey } from '../../../../src/base/by-key.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { toRejection } from '../../../../src/base/refusal.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import { defaultProject } from '../../../../src/projects/project-names.ts';
import { permitControl, usesOf, withCreatedTokens } from '../../../../src/state/member.ts';
import type { ClusterState } from '../../../../src/state/index.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, json, readBearerToken, type HttpRoute } from '../requests/route.ts';

export function tokenRoutes(core: CoreServices): readonly HttpRoute[] {
  return [
    handle(createToken, async ({ body: { name, scopes, grants, ttl = null, runners, workers }, identity }) => {
      const rights = scopes.length + grants.length;
      if (workers !== undefined && (rights > 0 || runners !== undefined)) {
        throw new Rejection('invalidRequest', 'workers: a token for workers has no other permissions', {
          field: 'workers',
        });
      }
      if (runners !== undefined && rights > 0) {
        throw new Rejection('invalidRequest', 'runners: a token for runners has no scopes or grants', {
          field: 'runners',
        });
      }
      if (runners === undefined && workers === undefined && rights === 0) {
        throw new Rejection('invalidRequest', 'scopes: a token needs at least one scope or grant', { field: 'scopes' });
      }
      expectNarrowing(identity, scopes);
      const request = { name, scopes, grants, ttlMs: ttl, ...(runners && { runners }), ...(workers && { workers }) };
      return { kind: 'json', status: 201, body: await core.tokens.create(identity, request) };
    }),
    handle(rotateToken, async ({ params, body: { ttl: ttlMs = null, grace: graceMs = null }, identity }) => {
      return { kind: 'json', status: 201, body: await core.tokens.rotate(identity, params.id, { ttlMs, graceMs }) };
    }),
    handle(getTokenUses, async ({ params, query, identity }) =>
      json(await core.state.read('linearizable', (state) => usesOfRevoked(state, identity, { ...params, ...query }))),
    ),
    handle(canI, async ({ query: { scope, project }, identity }) => {
      const allowed = project === undefined ? allows(identity.scopes, scope) : allowsIn(identity, scope, project);
      const own = defaultProject(identity);
      return json({ allowed, ...(own !== DEFAULT_NAME && { defaultProject: own }) });
    }),
    handle(exchangeToken, async ({ body: { token }, identity }) =>
      json(await core.tokenExchanges.exchange(identity, token)),
    ),
    handle(admitWorker, async ({ body, headers }) =>
      json(await core.workerCredentials.admit(readBearerToken(headers.authorization), body)),
    ),
    handle(recoverToken, async ({ body, identity }) => {
      await core.tokenRecovery.recover(identity, body);
      return { kind: 'empty', status: 204 };
    }),
    handle(revokeOwnToken, async ({ identity }) => {
      const { token: id } = identity.principal;
      if (id === null) throw new Rejection('notSupported', 'this request has no token that can be revoked');
      await core.state.propose(identity, { kind: 'revokeToken', id, created: 'revoke' }, () => undefined);
      return { kind: 'empty', status: 204 };
    }),
    handle(createJoinToken, async ({ body: { uses, ttl }, identity }) => {
      return { kind: 'json', status: 201, body: await core.tokens.createJoinToken(identity, { uses, ttlMs: ttl }) };
    }),
    // The route is public, so it must not cause requests to other members.
    handle(listLogins, async () => json(await core.state.read('stale', loginProviders))),
    handle(createIdentityToken, async ({ body, identity }) =>
      json(await core.identities.issue(identity, body.audience)),
    ),
    handle(getOpenIdConfiguration, async () => json(core.identities.configuration())),
    handle(getIdentityKeys, async () => json(core.identities.keys)),
  ];
}

/**
 * Returns what uses the tokens that a revocation would end. Only callers with the rights of the token may see the names
 * of its schedules.
 * @throws Rejection `notFound`, `forbidden`
 */
function usesOfRevoked(
  state: ClusterState,
  identity: Identity,
  { id, created }: { readonly id: TokenId; readonly created: 'keep' | 'revoke' },
): TokenUsesView {
  const token = state.tokens.get(id) ?? state.joinTokens.get(id);
  if (token === undefined) throw new Rejection('notFound', `no token has the id ${id}`);
  const refusal = permitControl(identity, token);
  if (refusal !== null) throw toRejection(refusal);
  const ids = created === 'keep' ? new Set([id]) : withCreatedTokens(state, [id], identity.principal.token);
  return toTokenUsesView(usesOf(state, ids));
}

/**
 * Checks that the caller has all the scopes that it gives to a new token.
 * @throws Rejection `forbidden`
 */
function expectNarrowing(identity: Identity, scopes: readonly Scope[]): void {
  const wider = scopes.find((wanted) => !allows(identity.scopes, wanted));
  if (wider !== undefined) {
    throw new Rejection('forbidden', `a token without the scope ${wider} cannot grant it`, { field: 'scopes' });
  }
}

function loginProviders({ identityProviders }: ClusterState): AnswerBody<(typeof listLogins)['responses']> {
  const items = valuesByKey(identityProviders).flatMap(({ name, issuer, login }) =>
    login === undefined ? [] : [{ name, issuer, ...login }],
  );
  return { items, nextCursor: null };
}
