import {
  createIdentityToken,
  getIdentityKeys,
  getOpenIdConfiguration,
} from '../../../../src/api/endpoints/identity-tokens.ts';
import { listLogins } from '../../../../src/api/endpoints/identity-providers.ts';
import type { AnswerBody } from '../../../../src/api/endpoints/endpoint.ts';
import { valuesByKey } from '../../../../src/base/by-key.ts';
import type { ClusterState } from '../../../../src/state/tables/state.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function identityTokenRoutes(core: Core): readonly Route[] {
  const { identities } = core;
  return [
    // The route is public, so it must not cause requests to other members.
    handle(listLogins, async () => json(await core.state.read('stale', loginsOf))),
    handle(createIdentityToken, async ({ body, identity }) => json(await identities.issue(identity, body.audience))),
    handle(getOpenIdConfiguration, async () => json(identities.configuration())),
    handle(getIdentityKeys, async () => json(identities.keys)),
  ];
}

function loginsOf({ identityProviders }: ClusterState): AnswerBody<(typeof listLogins)['responses']> {
  const items = valuesByKey(identityProviders).flatMap(({ name, issuer, login }) =>
    login === undefined ? [] : [{ name, issuer, ...login }],
  );
  return { items, nextCursor: null };
}
