import { describe, expect, it } from 'vitest';
import { secretView } from '../../../../../src/api/views/secret-view.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { serve } from '../serving.ts';

const VALUE = 'correct horse battery';
const token = { name: 'TOKEN', value: VALUE };

describe('secrets', () => {
  it('are set, listed without their values and deleted', async () => {
    const { ask, core } = await serve();
    const first = await ask('POST', '/v1/secrets', { json: token });
    const again = await ask('POST', '/v1/secrets', { json: { ...token, project: 'default' } });
    expect(first.status).toBe(201);
    expect(again.status).toBe(200);
    expect(secretView.strict().parse(first.json())).toMatchObject({ name: 'TOKEN', project: 'default', state: 'set' });
    const set = { kind: 'setSecret', name: 'TOKEN', project: 'default', sealed: 'sealed default TOKEN 21' };
    expect(core.proposed[0]).toEqual(set);
    await ask('POST', '/v1/secrets', { json: { ...token, project: 'web' } });
    const listed = await ask('GET', '/v1/secrets?project=web');
    expect(listed.json()).toMatchObject({ items: [{ name: 'TOKEN', project: 'web' }], nextCursor: null });
    expect(first.text + again.text + listed.text).not.toContain('horse');
    expect((await ask('DELETE', '/v1/secrets/TOKEN?project=web')).status).toBe(204);
    expect((await ask('DELETE', '/v1/secrets/TOKEN?project=web')).problem()).toMatchObject({ status: 404 });
  });

  it('have the names of environment variables', async () => {
    const { ask } = await serve();
    const json = { name: 'spring.datasource.pass-word', value: VALUE };
    expect((await ask('POST', '/v1/secrets', { json })).status).toBe(201);
    expect((await ask('DELETE', '/v1/secrets/spring.datasource.pass-word')).status).toBe(204);
  });

  it.each([
    [{ name: 'A=B', value: VALUE }, 'name'],
    [{ name: 'QUORATE_TOKEN', value: VALUE }, 'name'],
    [{ name: '__proto__', value: VALUE }, 'name'],
    [{ name: 'TOKEN', value: 'horse' }, 'value'],
    [{ name: 'TOKEN', value: 'horse\nhorse\nhorse' }, 'value'],
    [{ name: 'TOKEN', value: `${VALUE}\0` }, 'value'],
    [{ name: 'TOKEN', value: 'horse'.repeat(LIMITS.secretBytes / 4) }, 'value'],
    [{ name: 'TOKEN', value: [VALUE] }, 'value'],
  ])('are refused without revealing the value: %#', async (json, field) => {
    const { ask, logged } = await serve();
    const answer = await ask('POST', '/v1/secrets', { json });
    expect(answer.problem()).toMatchObject({ status: 400, code: 'invalidRequest', field });
    expect(answer.text + logged()).not.toContain('horse');
  });

  it('need their own scope to be set, not that to read their names or submit jobs', async () => {
    const { ask, core } = await serve();
    core.addToken('jobs', ['jobs:read', 'jobs:write']);
    core.addToken('reader', ['secrets:read']);
    core.addToken('writer', ['secrets:write']);
    const as = (name: string) => ({ headers: { authorization: `Bearer ${name}` } });
    const set = async (name: string) => (await ask('POST', '/v1/secrets', { ...as(name), json: token })).status;
    expect(await set('jobs')).toBe(403);
    expect(await set('reader')).toBe(403);
    expect(await set('writer')).toBe(201);
    expect((await ask('DELETE', '/v1/secrets/TOKEN', as('reader'))).status).toBe(403);
    expect((await ask('GET', '/v1/secrets', as('jobs'))).status).toBe(403);
    expect((await ask('GET', '/v1/secrets', as('reader'))).status).toBe(200);
  });
});
