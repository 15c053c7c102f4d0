import {
  canI,
  createJoinToken,
  createToken,
  exchangeToken,
  recoverToken,
  revokeOwnToken,
} from '../../../../src/api/endpoints/tokens.ts';
import { allows, type Identity, type Scope } from '../../../../src/access/auth.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { allowsIn } from '../../../../src/access/grants.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function tokenRoutes(core: Core): readonly Route[] {
  return [
    handle(createToken, async ({ body: { name, scopes, grants, ttl = null, runners }, identity }) => {
      const rights = scopes.length + grants.length;
      if (runners !== undefined && rights > 0) {
        throw new Rejection('invalidRequest', 'runners: a token for runners has no scopes or grants', {
          field: 'runners',
        });
      }
      if (runners === undefined && rights === 0) {
        throw new Rejection('invalidRequest', 'scopes: a token needs at least one scope or grant', { field: 'scopes' });
      }
      expectNarrowing(identity, scopes);
      const request = { name, scopes, grants, ttlMs: ttl, ...(runners && { runners }) };
      return { kind: 'json', status: 201, body: await core.tokens.create(identity, request) };
    }),
    handle(canI, async ({ query: { scope, project }, identity }) =>
      json({ allowed: project === undefined ? allows(identity.scopes, scope) : allowsIn(identity, scope, project) }),
    ),
    handle(exchangeToken, async ({ body: { token }, identity }) =>
      json(await core.tokenExchanges.exchange(identity, token)),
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
  ];
}

/** A token can give only scopes that it has. @throws Rejection `forbidden` */
function expectNarrowing(identity: Identity, scopes: readonly Scope[]): void {
  const wider = scopes.find((wanted) => !allows(identity.scopes, wanted));
  if (wider !== undefined) {
    throw new Rejection('forbidden', `a token without the scope ${wider} cannot grant it`, { field: 'scopes' });
  }
}
