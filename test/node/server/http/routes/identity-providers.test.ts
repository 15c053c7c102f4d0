import { expect, it } from 'vitest';
import { identityProviderView } from '../../../../../src/api/views/identity-provider-view.ts';
import { CLUSTER_ROLES, ROLES } from '../../../../../src/access/grants.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

const PATH = '/v1/identity-providers/gitlab';
const settings = {
  issuer: 'https://gitlab.example',
  audience: 'quorate',
  login: { clientId: 'abc' },
  keys: { keys: [{ kty: 'EC', crv: 'P-256', x: 'x', y: 'y' }] },
  rules: [{ claims: { groups: 'team-a' }, grants: [{ projects: ['team-a'], role: 'submitter' }], role: 'operator' }],
};

function upgraded(): FakeCore {
  const core = new FakeCore();
  core.replica.system({ kind: 'raiseLevel', level: 2 });
  return core;
}

it('an identity provider is set, listed and deleted by administrators', async () => {
  const { ask, core } = await serve(upgraded());
  const set = await ask('PUT', PATH, { json: settings });
  expect(set.status).toBe(201);
  expect((await ask('PUT', PATH, { json: settings })).status).toBe(200);
  const listed = (await ask('GET', '/v1/identity-providers')).json<{ items: readonly unknown[] }>();
  expect(listed.items.map((item) => identityProviderView.strict().parse(item))).toEqual([set.json()]);
  expect(set.json()).toMatchObject({
    ttl: '1h',
    login: { scope: 'openid' },
    keys: settings.keys,
    rules: [{ grants: [{ scopes: ROLES.submitter }], scopes: CLUSTER_ROLES.operator }],
  });
  core.addToken('other', ['tokens:write', 'cluster:write']);
  const headers = { authorization: 'Bearer other' };
  expect((await ask('PUT', PATH, { json: settings, headers })).status).toBe(403);
  expect((await ask('GET', '/v1/identity-providers', { headers })).status).toBe(403);
  expect((await ask('DELETE', PATH)).status).toBe(204);
});

it.each([{ clientSecret: 's' }, { flow: 'browser' }, { redirectUri: 'http://localhost:8400' }])(
  'the login setting %j needs level 3, and anyone can read it',
  async (setting) => {
    const { ask, core } = await serve(upgraded());
    const json = { ...settings, login: { clientId: 'abc', ...setting } };
    expect((await ask('PUT', PATH, { json })).problem()).toMatchObject({ code: 'needsUpgrade' });
    core.replica.system({ kind: 'raiseLevel', level: 3 });
    expect((await ask('PUT', PATH, { json })).json()).toMatchObject({ login: setting });
    core.anonymous = null;
    expect((await ask('GET', '/v1/login')).json()).toMatchObject({ items: [setting] });
  },
);

it.each([
  [{ issuer: 'http://gitlab.example' }, 'issuer'],
  [{ issuer: 'https://gitlab.example?x' }, 'issuer'],
  [{ keys: { keys: [{ kty: 'oct', k: 'secret' }] } }, 'keys.keys[0].kty'],
  [{ keys: { keys: [{ kty: 'EC', d: 'secret' }] } }, 'keys.keys[0]'],
  [{ ca: 'text' }, 'ca'],
  [{ login: { clientId: 'abc', redirectUri: 'http://localhost.example/callback' } }, 'login.redirectUri'],
  [{ login: { clientId: 'abc', redirectUri: 'http://localhost:99999' } }, 'login.redirectUri'],
  [{ ttl: '25h' }, 'ttl'],
  [{ rules: [{ claims: {}, scopes: ['admin'] }] }, 'rules[0].claims'],
  [{ rules: [{ claims: { sub: '*' } }] }, 'rules[0]'],
  [{ rules: [{ claims: { sub: '*' }, grants: [{ projects: ['a'] }] }] }, 'rules[0].grants[0]'],
])('settings that could not work are refused: %j', async (wrong, field) => {
  const { ask } = await serve(upgraded());
  const answer = await ask('PUT', PATH, { json: { ...settings, ...wrong } });
  expect(answer.problem()).toMatchObject({ status: 400, field });
});

it('an identity token is exchanged without a token of the cluster', async () => {
  const core = new FakeCore();
  core.anonymous = null;
  const { ask } = await serve(core);
  expect((await ask('POST', '/v1/tokens/exchange', { json: { token: 'x.y.z' } })).json()).toMatchObject({
    id: 'token-3',
  });
  const long = await ask('POST', '/v1/tokens/exchange', { json: { token: 'x'.repeat(16 * 1024 + 1) } });
  expect(long.status).toBe(400);
});
