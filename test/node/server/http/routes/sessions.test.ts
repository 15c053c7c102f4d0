import { describe, expect, it } from 'vitest';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

const KEY = `qkey_${'a'.repeat(64)}`;
const OTHER_KEY = `qkey_${'b'.repeat(64)}`;
const ALLOWED = 'https://friend.example';
const GRANTS = [{ projects: ['shop'], scopes: ['jobs:read'] }] as const;

async function serveTeam() {
  const core = new FakeCore();
  core.anonymous = null;
  core.addToken('team', [], GRANTS);
  const served = await serve(core, { allowedOrigins: [ALLOWED] });
  const logIn = async (key: string, headers: Record<string, string> = {}, token = 'team') => {
    const answer = await served.ask('POST', '/v1/session', { json: { key, token }, headers });
    const [cookie = '', ...attributes] = answer.headers['set-cookie']?.[0]?.split('; ') ?? [];
    return { status: answer.status, cookie, attributes };
  };
  return { ...served, logIn };
}

describe('the login of a browser', () => {
  it('is the same caller as its token, also at another node', async () => {
    const { cookie } = await (await serveTeam()).logIn(KEY);
    const { ask } = await serveTeam();
    for (const headers of [{ authorization: 'Bearer team' }, { authorization: `Bearer ${KEY}`, cookie }]) {
      const caller = (await ask('GET', '/v1/tokens/self', { headers })).json();
      expect(caller).toMatchObject({ scopes: [], grants: GRANTS, defaultProject: 'shop', expiresAt: null });
    }
  });

  it('is hidden from scripts and other sites, and from plain HTTP if a proxy has received it by HTTPS', async () => {
    const { logIn, port } = await serveTeam();
    const always = ['Path=/v1', 'HttpOnly', 'SameSite=Strict'];
    expect((await logIn(KEY, { origin: `http://127.0.0.1:${port}` })).attributes).toEqual(always);
    expect((await logIn(KEY, { origin: `https://127.0.0.1:${port}` })).attributes).toEqual([...always, 'Secure']);
  });

  it('needs both the cookie and its key', async () => {
    const { ask, logIn } = await serveTeam();
    const { cookie } = await logIn(KEY);
    const key = { authorization: `Bearer ${KEY}` };
    for (const headers of [
      { cookie },
      key,
      { cookie, authorization: `Bearer ${OTHER_KEY}` },
      { ...key, cookie: cookie.slice(0, -2) },
    ]) {
      expect((await ask('GET', '/v1/tokens/self', { headers })).status).toBe(401);
      expect((await ask('GET', '/v1/session', { headers })).json()).toEqual({ session: null });
    }
  });

  it('ignores cookies that others have set, also under its name', async () => {
    const { ask, logIn } = await serveTeam();
    const own = (await logIn(KEY)).cookie;
    const other = (await logIn(OTHER_KEY, {}, 'admin')).cookie;
    const [name] = own.split('=');
    const [otherName, otherValue] = other.split('=');
    expect(name).not.toBe(otherName);
    const headers = { authorization: `Bearer ${KEY}`, cookie: `${name}=${otherValue}; ${name}=; ${other}; ${own}` };
    expect((await ask('GET', '/v1/tokens/self', { headers })).json()).toMatchObject({ scopes: [] });
  });

  it('does not decrypt hundreds of cookies for one request', async () => {
    const { ask, logIn } = await serveTeam();
    const { cookie: own } = await logIn(KEY);
    const cookie = `${own.split('=')[0]}=; `.repeat(200) + own;
    const answer = await ask('GET', '/v1/session', { headers: { authorization: `Bearer ${KEY}`, cookie } });
    expect(answer.json()).toEqual({ session: null });
  });

  it.for([{ origin: ALLOWED }, { origin: 'http://127.0.0.1:1' }, { 'sec-fetch-site': 'same-site' }])(
    'cannot be made or used with %o',
    async (from) => {
      const { ask, logIn } = await serveTeam();
      expect(await logIn(KEY, from)).toMatchObject({ status: 403, cookie: '' });
      const headers = { ...from, authorization: `Bearer ${KEY}`, cookie: (await logIn(KEY)).cookie };
      const answer = await ask('GET', '/v1/tokens/self', { headers });
      expect(answer.status).toBe(403);
      expect(answer.headers['access-control-allow-credentials']).toBeUndefined();
    },
  );

  it('is refused for an unknown token, and reported as ended once its token is revoked', async () => {
    const { ask, logIn, core } = await serveTeam();
    expect(await logIn(KEY, {}, 'unknown')).toMatchObject({ status: 401, cookie: '' });
    const headers = { authorization: `Bearer ${KEY}`, cookie: (await logIn(KEY)).cookie };
    expect((await ask('GET', '/v1/session', { headers })).json()).toMatchObject({
      session: { caller: { grants: GRANTS } },
    });
    core.tokensByText.delete('team');
    expect((await ask('GET', '/v1/session', { headers })).json()).toEqual({ session: null });
  });

  it('is not needed where the cluster needs no token', async () => {
    const { ask } = await serve();
    expect((await ask('GET', '/v1/session')).json()).toMatchObject({ session: { caller: { scopes: ['admin'] } } });
  });

  it('cannot be finished with a code that it has not asked for', async () => {
    const { ask } = await serveTeam();
    const answer = await ask('POST', '/v1/session/sso/finish', { json: { key: KEY, query: '?code=a&state=b' } });
    expect(answer.problem()).toMatchObject({ status: 403, detail: expect.stringContaining('not started in this tab') });
  });
});
