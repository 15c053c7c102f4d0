import { describe, expect, it } from 'vitest';
import { clusterView } from '../../../../../src/api/views/cluster-view.ts';
import { pageSchema } from '../../../../../src/api/fields/fields.ts';
import { jobView } from '../../../../../src/api/views/job-view.ts';
import { runnerView } from '../../../../../src/api/views/runner-view.ts';
import { createdJoinToken, createdToken, tokenView } from '../../../../../src/api/views/token-view.ts';
import { createToken, I1, R1, register } from '../../../../src/builders.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

describe('runners', () => {
  it('are listed, drained and undrained', async () => {
    const { ask, core } = await serve();
    core.replica.system(register(R1, I1));
    const listed = (await ask('GET', '/v1/runners')).json();
    expect(listed).toMatchObject({ items: [{ id: R1, state: 'ready', load: null }], nextCursor: null });
    expect((await ask('POST', `/v1/runners/${R1}/drain`)).json()).toMatchObject({ state: 'draining' });
    expect((await ask('POST', `/v1/runners/${R1}/undrain`)).json()).toMatchObject({ state: 'ready' });
    expect((await ask('POST', '/v1/runners/other/drain')).problem()).toMatchObject({ status: 404, code: 'notFound' });
  });
});

describe('the cluster', () => {
  it('is described', async () => {
    const { ask } = await serve();
    expect((await ask('GET', '/v1/cluster')).json()).toMatchObject({ clusterId: 'cluster-1', leader: 'node-1' });
  });

  it('has its members promoted, demoted and removed, and its leadership transferred', async () => {
    const { ask, core } = await serve();
    await ask('POST', '/v1/cluster/members', { json: { id: 'node-2', role: 'voter' } });
    await ask('POST', '/v1/cluster/members', { json: { id: 'node-2', role: 'learner', force: true } });
    await ask('DELETE', '/v1/cluster/members/node-3');
    await ask('DELETE', '/v1/cluster/members/node-3?force=true');
    await ask('POST', '/v1/cluster/transfer', { json: { to: 'node-2' } });
    expect(core.called('cluster.setRole').map((call) => call.slice(1))).toEqual([
      ['node-2', 'voter', 'safely'],
      ['node-2', 'learner', 'force'],
    ]);
    expect(core.called('cluster.remove').map((call) => call.slice(1))).toEqual([
      ['node-3', 'safely'],
      ['node-3', 'force'],
    ]);
    expect(core.called('cluster.transfer')[0]?.slice(1)).toEqual(['node-2']);
  });

  it('invites a machine with a token for one use and the command to run there', async () => {
    const { ask, core } = await serve();
    const answer = await ask('POST', '/v1/cluster/members', { json: { ttl: '10m' } });
    expect(answer.status).toBe(201);
    expect(answer.json()).toMatchObject({ token: 'join-text', uses: 1, command: 'quorate up --join join-text' });
    expect(core.called('tokens.createJoinToken')[0]?.[1]).toEqual({ uses: 1, ttlMs: 600_000 });
  });

  it('has each of its settings changed separately', async () => {
    const { ask, core } = await serve();
    for (const json of [{ voters: 5 }, { replaceDeadAfter: '10m' }, { replaceDeadAfter: 'never' }, {}]) {
      expect((await ask('PUT', '/v1/cluster/settings', { json })).status).toBe(200);
    }
    expect(core.proposed).toMatchObject([
      { voters: 5, replaceDead: null },
      { voters: null, replaceDead: 600_000 },
      { voters: null, replaceDead: 'never' },
      { voters: null, replaceDead: null },
    ]);
    const even = await ask('PUT', '/v1/cluster/settings', { json: { voters: 4 } });
    expect(even.problem()).toMatchObject({ status: 400, field: 'voters' });
    const soon = await ask('PUT', '/v1/cluster/settings', { json: { replaceDeadAfter: 'soon' } });
    expect(soon.problem()).toMatchObject({ status: 400, field: 'replaceDeadAfter' });
  });

  it.each([
    ['/v1/cluster/members', { id: 'node-2', role: 'leader' }, 'role'],
    ['/v1/cluster/members', { id: 'node-2', ttl: '1h' }, 'ttl'],
    ['/v1/cluster/members', { ttl: '90d' }, 'ttl'],
    ['/v1/cluster/members', { role: 'voter' }, 'role'],
    ['/v1/cluster/members', { id: '', role: 'voter' }, 'id'],
    ['/v1/cluster/transfer', {}, 'to'],
    ['/v1/cluster/transfer', { to: 'a', force: true }, 'force'],
  ])('answers 400 to POST %s %j', async (path, json, field) => {
    const { ask } = await serve();
    expect((await ask('POST', path, { json })).problem()).toMatchObject({ status: 400, field });
  });

  it('refuses JSON with a form content type', async () => {
    const { ask } = await serve();
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    expect((await ask('POST', '/v1/cluster/transfer', { body: '{"to":"a"}', headers })).status).toBe(415);
  });
});

describe('tokens', () => {
  it('are listed without their secrets', async () => {
    const { ask, core } = await serve();
    core.replica.system(createToken('token-1', ['jobs:read']));
    const answer = await ask('GET', '/v1/tokens');
    expect(answer.json()).toEqual({
      items: [{ id: 'token-1', name: 'token-1', scopes: ['jobs:read'], expiresAt: null }],
      nextCursor: null,
    });
  });

  it('are created with 201 and revoked with 204', async () => {
    const { ask, core } = await serve();
    const made = await ask('POST', '/v1/tokens', { json: { name: 'ci', scopes: ['jobs:write'], ttl: '2h' } });
    expect(made.status).toBe(201);
    expect(made.json()).toMatchObject({ token: 'secret-text' });
    expect(core.called('tokens.create')[0]?.[1]).toEqual({
      name: 'ci',
      scopes: ['jobs:write'],
      grants: [],
      ttlMs: 7_200_000,
    });
    core.replica.system(createToken('token-1', ['jobs:read']));
    const revoked = await ask('DELETE', '/v1/tokens/token-1');
    expect(revoked.status).toBe(204);
    expect(revoked.text).toBe('');
  });

  it('cannot have more scopes than their creator', async () => {
    const { ask, core } = await serve();
    core.addToken('narrow', ['tokens:write', 'jobs:read']);
    const headers = { authorization: 'Bearer narrow' };
    for (const scopes of [['admin'], ['jobs:read', 'jobs:write']]) {
      const answer = await ask('POST', '/v1/tokens', { json: { name: 'n', scopes }, headers });
      expect(answer.problem()).toMatchObject({ status: 403, code: 'forbidden', field: 'scopes' });
    }
    const answer = await ask('POST', '/v1/tokens', { json: { name: 'n', scopes: ['jobs:read'] }, headers });
    expect(answer.status).toBe(201);
    expect(core.called('tokens.create')).toHaveLength(1);
  });

  it.each([
    [{ name: 'n', scopes: [] }, 'scopes'],
    [{ name: 'n', scopes: ['root'] }, 'scopes[0]'],
    [{ name: '', scopes: ['admin'] }, 'name'],
    [{ name: 'a\0b', scopes: ['admin'] }, 'name'],
    [{ name: 'n', scopes: ['admin'], ttl: '0s' }, 'ttl'],
    [{ name: 'n', scopes: ['admin'], ttl: 'soon' }, 'ttl'],
    [{ name: 'n', scopes: ['admin'], forever: true }, 'forever'],
  ])('are refused as %j', async (json, field) => {
    const { ask } = await serve();
    expect((await ask('POST', '/v1/tokens', { json })).problem()).toMatchObject({ status: 400, field });
  });

  it('for joining are created with a number of uses and a lifetime', async () => {
    const { ask, core } = await serve();
    expect((await ask('POST', '/v1/tokens/join', { json: {} })).json()).toMatchObject({ token: 'join-text', uses: 1 });
    await ask('POST', '/v1/tokens/join', { json: { uses: 3, ttl: '10m' } });
    expect(core.called('tokens.createJoinToken').map((call) => call[1])).toEqual([
      { uses: 1, ttlMs: 3_600_000 },
      { uses: 3, ttlMs: 600_000 },
    ]);
    expect((await ask('POST', '/v1/tokens/join', { json: { ttl: '90d' } })).problem()).toMatchObject({ field: 'ttl' });
    expect((await ask('POST', '/v1/tokens/join', { json: { ttl: '0s' } })).problem()).toMatchObject({ field: 'ttl' });
  });
});

describe('the response schemas', () => {
  it.each([
    ['GET', '/v1/jobs', undefined, pageSchema(jobView)],
    ['GET', '/v1/runners', undefined, pageSchema(runnerView)],
    ['GET', '/v1/cluster', undefined, clusterView],
    ['GET', '/v1/tokens', undefined, pageSchema(tokenView)],
    ['POST', '/v1/tokens', { name: 'n', scopes: ['admin'] }, createdToken],
    ['POST', '/v1/tokens/join', {}, createdJoinToken],
    ['POST', '/v1/jobs', { command: ['a'] }, jobView],
  ])('match the response to %s %s', async (method, path, json, schema) => {
    const core = new FakeCore();
    core.addJob();
    const { ask } = await serve(core);
    const answer = await ask(method, path, json === undefined ? {} : { json });
    expect(schema.parse(answer.json())).toEqual(answer.json());
  });
});
