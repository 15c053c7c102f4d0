import { createHash } from 'node:crypto';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { decodeJwt, UnsecuredJWT } from 'jose';
import { describe, expect, it, onTestFinished } from 'vitest';
import { logInWithBrowser } from '../../../../../node/cli/commands/access/browser-login.ts';
import { logInWithDevice } from '../../../../../node/cli/commands/access/device-login.ts';
import { logInInteractively } from '../../../../../node/cli/commands/access/login.ts';
import { type Form, OAuthClient, type Prompt } from '../../../../../node/platform/oauth/oauth-client.ts';
import type { LoginProvider } from '../../../../../src/api/endpoints/identity-providers.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { answerJson, answerProblem, FakeApi, type FakeHandler } from '../../../../support/command-line/fake-api.ts';
import { freePort } from '../../../../support/free-address.ts';
import { startIdentityProvider } from '../../../../support/identity-provider.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();
const HOUR = 60 * 60 * 1000;
const created = (ttlMs = HOUR) => ({
  id: 't',
  name: 'gitlab:app',
  scopes: [],
  expiresAt: new Date(Date.now() + ttlMs).toISOString(),
  token: 'qt_of_login',
});

function answer(ttlMs?: number): FakeHandler {
  return ({ path }, response) =>
    answerJson(response, path === '/v1/tokens/exchange' ? created(ttlMs) : { items: [], nextCursor: null });
}

/** Without a token in the environment. */
const home = () => ({ QUORATE_TOKEN: '', HOME: cli.folder });
const tokensSent = () => cli.api.requests.map(({ headers }) => headers.authorization);
const exchanged = () => cli.api.requests.filter(({ path }) => path === '/v1/tokens/exchange').map(({ body }) => body);

describe('quorate login', () => {
  it('exchanges the token of a file and keeps the result for the commands that follow, until logout', async () => {
    cli.api.handler = answer();
    const login = await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z\n', home());
    expect(login.stdout, login.stderr).toMatch(/^logged in as gitlab:app until /);
    expect(exchanged()).toEqual([JSON.stringify({ token: 'x.y.z' })]);
    await cli.quorate(['jobs'], '', home());
    await cli.quorate(['jobs'], '', { ...home(), QUORATE_TOKEN: 'other' });
    expect(tokensSent()).toEqual([undefined, 'Bearer qt_of_login', 'Bearer other']);
    const file = join(cli.folder, '.config/quorate/logins.json');
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect((await cli.quorate(['logout'], '', home())).stdout).toBe('logged out\n');
    expect(await readFile(file, 'utf8')).toBe('[]\n');
    const { method, path, headers } = cli.api.requests.at(-1)!;
    expect(method).toBe('DELETE');
    expect(path).toBe('/v1/tokens/self');
    expect(headers.authorization).toBe('Bearer qt_of_login');
    expect((await cli.quorate(['logout'], '', home())).stdout).toBe('you were not logged in\n');
  });

  it('sends the token to no other address, and not when it has expired', async () => {
    cli.api.handler = answer();
    const env = home();
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', { ...env, QUORATE_URL: 'http://127.0.0.1:1' });
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', env);
    const other = cli.api.url.replace('127.0.0.1', 'localhost');
    await cli.quorate(['jobs'], '', { ...env, QUORATE_URL: other });
    await cli.quorate(['jobs'], '', { ...env, QUORATE_URL: `${cli.api.url},${other}` });
    cli.api.handler = answer(-1);
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', env);
    await cli.quorate(['jobs'], '', env);
    expect(new Set(tokensSent())).toEqual(new Set([undefined]));
  });

  it('deletes the token even if it cannot be revoked, and warns', async () => {
    cli.api.handler = answer();
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', home());
    const refusal = { type: 'about:blank', title: 'x', status: 403, code: 'forbidden', detail: 'not today' };
    cli.api.handler = (_request, response) => answerJson(response, refusal, 403);
    const logout = await cli.quorate(['logout'], '', home());
    expect(logout).toMatchObject({ code: 0, stdout: 'logged out\n' });
    expect(logout.stderr).toMatch(/the token is valid until .*: not today/);
    expect((await cli.quorate(['logout'], '', home())).stdout).toBe('you were not logged in\n');
  });

  it('keeps the token in the file that a pipeline names for itself', async () => {
    cli.api.handler = answer();
    const own = { ...home(), QUORATE_LOGIN_FILE: join(cli.folder, 'job-1/login.json') };
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', own);
    await cli.quorate(['jobs'], '', own);
    await cli.quorate(['jobs'], '', home());
    expect(tokensSent()).toEqual([undefined, 'Bearer qt_of_login', undefined]);
  });

  it('replaces a damaged file', async () => {
    cli.api.handler = answer();
    await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', home());
    await writeFile(join(cli.folder, '.config/quorate/logins.json'), '{');
    expect((await cli.quorate(['jobs'], '', home())).code).toBe(0);
    expect((await cli.quorate(['login', '--identity-token-file', '-'], 'x.y.z', home())).code).toBe(0);
  });

  it('uses the token of a pipeline: from a variable, or from GitHub', async () => {
    const asked: unknown[] = [];
    const github = createServer((request, response) => {
      asked.push([request.url, request.headers.authorization]);
      response.end('{"value":"from.git.hub"}');
    });
    await new Promise<void>((resolve) => github.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => {
      github.closeAllConnections();
      github.close();
    });
    const env = {
      ...home(),
      ACTIONS_ID_TOKEN_REQUEST_URL: `http://127.0.0.1:${(github.address() as AddressInfo).port}/token?api=2`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'secret',
    };
    cli.api.handler = answer();
    await cli.quorate(['login'], '', env);
    await cli.quorate(['login'], '', { ...env, QUORATE_IDENTITY_TOKEN: 'from.git.lab' });
    expect(exchanged()).toEqual(['from.git.hub', 'from.git.lab'].map((token) => JSON.stringify({ token })));
    expect(asked).toEqual([['/token?api=2&audience=quorate', 'Bearer secret']]);
  });

  it('shows why GitHub returns no token', async () => {
    cli.api.handler = (_request, response) => answerJson(response, { message: 'audience is not allowed' }, 400);
    const env = { ...home(), ACTIONS_ID_TOKEN_REQUEST_URL: cli.api.url, ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'secret' };
    expect((await cli.quorate(['login'], '', env)).stderr).toContain('status 400: audience is not allowed');
  });

  it('names the claims of an identity that no rule matches', async () => {
    cli.api.handler = (_request, response) => answerProblem(response, 403, 'forbidden');
    const token = new UnsecuredJWT({ sub: 'jane', groups_direct: ['a'] }).encode();
    const { stderr } = await cli.quorate(['login', '--identity-token-file', '-'], token, home());
    expect(stderr).toContain('the identity token has the claims groups_direct, sub\n');
  });

  it('lists the available providers', async () => {
    const provider = (name: string) => ({ name, issuer: 'https://sso.example', clientId: 'x', scope: 'openid' });
    const items = ['sso', 'partners'].map(provider);
    cli.api.handler = (_request, response) => answerJson(response, { items, nextCursor: null });
    expect(await cli.quorate(['login'], '', home())).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('set --provider to one of sso, partners'),
    });
    const unknown = await cli.quorate(['login', '--provider', 'x'], '', home());
    expect(unknown.stderr).toContain('there is no provider x');
    cli.api.handler = answer();
    expect((await cli.quorate(['login'], '', home())).stderr).toContain('no identity provider for interactive login');
  });
});

type Answer = readonly [status: number, body: object | string];
type Route = (form: Form) => Answer;
type User = (prompt: Prompt) => Promise<unknown>;

const DEVICE = { device_code: 'd', user_code: 'ABCD', verification_uri: 'https://x', expires_in: 600, interval: 0.001 };
const GRANTED: Answer = [200, { id_token: 'x.y.z' }];
const PENDING = { error: 'authorization_pending' };

/** Gives these answers in turn, and then repeats the last. */
function inTurn(...answers: Answer[]): Route {
  return () => (answers.length > 1 ? answers.shift() : answers[0])!;
}

/** A provider that follows the standards, except for what is given. It sends no content type. */
async function simulate(routes: Readonly<Record<string, Route>> = {}, discovery: object = {}): Promise<LoginProvider> {
  const api: FakeApi = await FakeApi.start(({ path, body }, response) => {
    const metadata = {
      issuer: api.url,
      authorization_endpoint: `${api.url}/authorize`,
      device_authorization_endpoint: `${api.url}/device`,
      token_endpoint: `${api.url}/oauth/token`,
    };
    const all: Record<string, Route> = {
      '/.well-known/openid-configuration': () => [200, { ...metadata, ...discovery }],
      '/device': () => [200, DEVICE],
      '/oauth/token': () => GRANTED,
      ...routes,
    };
    const form = Object.fromEntries(new URLSearchParams(body));
    const [status, answer] = all[path]?.(form) ?? [404, ''];
    response.writeHead(status).end(typeof answer === 'string' ? answer : JSON.stringify(answer));
  });
  onTestFinished(() => api.close());
  return { name: 'sso', issuer: api.url, clientId: 'cli', scope: 'openid' };
}

async function logIn(provider: LoginProvider, user: User = async () => undefined): Promise<string> {
  let acting: Promise<unknown> = Promise.resolve();
  const print = async ({ value }: { value: Prompt }) => void (acting = user(value));
  try {
    return await logInInteractively({ env: {}, stderr: { isTerminal: false }, print } as never, provider, undefined);
  } finally {
    await acting;
  }
}

describe('the device flow', () => {
  it('finds the endpoint that GitLab does not name', async () => {
    const discovery = { device_authorization_endpoint: undefined, grant_types_supported: ['device_code'] };
    expect(await logIn(await simulate({ '/oauth/authorize_device': () => [200, DEVICE] }, discovery))).toBe('x.y.z');
  });

  it('gives Google the secret and no proof key, and reads its field names and statuses', async () => {
    const poll = inTurn([428, PENDING], GRANTED);
    const provider = await simulate({
      '/device': () => [200, { ...DEVICE, verification_uri: undefined, verification_url: 'https://google' }],
      '/oauth/token': (form) =>
        form['client_secret'] === 's' && !('code_verifier' in form) ? poll(form) : [400, { error: 'invalid_grant' }],
    });
    const shown: Prompt[] = [];
    expect(await logIn({ ...provider, clientSecret: 's' }, async (prompt) => shown.push(prompt))).toBe('x.y.z');
    expect(shown).toMatchObject([{ url: 'https://google', code: 'ABCD' }]);
  });

  it('uses a proof key when Keycloak demands one', async () => {
    let challenge: string | undefined;
    const provider = await simulate({
      '/device': (form) => {
        challenge = form['code_challenge'];
        return form['code_challenge_method'] === 'S256' ? [200, DEVICE] : [400, { error: 'invalid_request' }];
      },
      '/oauth/token': ({ code_verifier: key = '' }) =>
        createHash('sha256').update(key).digest('base64url') === challenge
          ? GRANTED
          : [400, { error: 'invalid_grant' }],
    });
    expect(await logIn(provider)).toBe('x.y.z');
  });

  it('gives Dex the secret in the first form, adds the scope openid, and waits on status 401', async () => {
    const forms: Form[] = [];
    const provider = await simulate(
      { '/device': (form) => (forms.push(form), [200, DEVICE]), '/oauth/token': inTurn([401, PENDING], GRANTED) },
      { token_endpoint_auth_methods_supported: ['client_secret_basic', 'client_secret_post'] },
    );
    expect(await logIn({ ...provider, clientSecret: 's', scope: 'groups email' })).toBe('x.y.z');
    expect(forms).toEqual([{ client_id: 'cli', client_secret: 's', scope: 'openid groups email' }]);
  });

  it('refreshes the tokens if the identity token is missing', async () => {
    const provider = await simulate({
      '/oauth/token': (form) => (form['refresh_token'] === 'r' ? GRANTED : [200, { refresh_token: 'r' }]),
    });
    expect(await logIn(provider)).toBe('x.y.z');
  });

  async function pausesOf(device: object, ...answers: Answer[]) {
    const routes = { '/device': inTurn([200, { ...DEVICE, ...device }]), '/oauth/token': inTurn(...answers) };
    const client = await OAuthClient.discover(await simulate(routes));
    const pauses: number[] = [];
    const dependencies = { client, show: async () => undefined, sleep: async (ms: number) => void pauses.push(ms) };
    const result = await logInWithDevice(dependencies, client.deviceEndpoint!).catch(String);
    return { pauses, result };
  }

  it('slows down when asked to, and outlasts a short outage', async () => {
    const answers: Answer[] = [[403, { error: 'slow_down' }], [502, 'Bad Gateway'], [400, PENDING], GRANTED];
    expect(await pausesOf({ interval: undefined }, ...answers)).toEqual({
      pauses: [5000, 10_000, 20_000, 10_000],
      result: 'x.y.z',
    });
  });

  it('ends when the code has expired, or the outage lasts', async () => {
    expect(await pausesOf({ interval: '5', expires_in: '12' }, [400, PENDING])).toEqual({
      pauses: [5000, 5000, 2000],
      result: expect.stringContaining('was not confirmed in time'),
    });
    expect(await pausesOf({ interval: 1 }, [503, { error: 'overloaded' }])).toEqual({
      pauses: [1000, 2000, 4000, 8000],
      result: expect.stringContaining('/oauth/token responded with status 503: overloaded'),
    });
  });
});

describe('a failed login shows the reason', () => {
  const off = { error: 'unauthorized_client', error_description: 'The flow is disabled' };
  const declined = { error: 'authorization_declined', error_description: 'AADSTS70000: no', error_uri: 'https://e' };

  it.each<[path: string, answer: Answer, code: string, message: string]>([
    ['/device', [400, off], 'forbidden', 'unauthorized_client: The flow is disabled; if the client has no device flow'],
    ['/device', [403, { error_code: 'rate_limit_exceeded' }], 'forbidden', 'was refused: rate_limit_exceeded'],
    ['/device', [200, { error: 'invalid_scope' }], 'forbidden', 'was refused: invalid_scope'],
    ['/device', [200, { ...DEVICE, user_code: null }], 'providerUnreachable', '/device has no valid user_code'],
    ['/device', [200, '<html>'], 'providerUnreachable', '/device is no JSON object'],
    ['/device', [302, ''], 'providerUnreachable', '/device responded with status 302'],
    ['/device', [200, ' '.repeat(LIMITS.loginResponseBytes + 1)], 'providerUnreachable', 'its response exceeds'],
    ['/oauth/token', [400, declined], 'forbidden', 'authorization_declined: AADSTS70000: no (see https://e)'],
    ['/oauth/token', [200, { access_token: 'a' }], 'providerUnreachable', 'no identity token: allow the client cli'],
  ])('case %#, at %s', async (path, answer, code, message) => {
    const login = logIn(await simulate({ [path]: () => answer }));
    await expect(login).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
  });

  it.each([
    [{ issuer: 'https://login.example/{tenantid}/v2.0' }, 'it needs that with the id of one tenant'],
    [{ issuer: 'https://other.example' }, 'it reports the issuer https://other.example'],
    [{ token_endpoint: 'http://sso.invalid/token' }, 'has no valid token_endpoint'],
    [{ device_authorization_endpoint: null, authorization_endpoint: null }, 'does not offer the browser flow'],
  ])('for the metadata %j', async (discovery, message) => {
    await expect(logIn(await simulate({}, discovery))).rejects.toThrow(message);
  });
});

/** A browser that a provider sends back at once, with these fields. */
function comeBack(fields: Form): User {
  return async ({ url }) => {
    const { redirect_uri: uri, state = '' } = Object.fromEntries(new URL(url).searchParams);
    return (await fetch(`${uri}?${new URLSearchParams({ state, ...fields }).toString()}`)).status;
  };
}

describe('the browser flow', () => {
  it.each<[string, object, Partial<LoginProvider>]>([
    ['a public client', {}, {}],
    ['a client that must push its requests', { require_pushed_authorization_requests: true }, {}],
    ['a secret', { token_endpoint_auth_method: 'client_secret_post', client_secret: 'a+b' }, { clientSecret: 'a+b' }],
  ])('works with a real provider and %s', async (_, client, settings) => {
    const real = await startIdentityProvider({ client });
    const provider = { name: 'sso', issuer: real.issuer, clientId: real.clientId, scope: 'openid', ...settings };
    const token = await logIn({ ...provider, flow: 'browser' }, ({ url }) => real.browse(url, 'jane'));
    expect(decodeJwt(token)).toMatchObject({ sub: 'jane', aud: real.clientId });
  });

  it('is chosen for a provider without a device flow, which accepts only pushed requests and Basic', async () => {
    const clientSecret = 'a+b: %';
    const real = await startIdentityProvider({
      client: {
        token_endpoint_auth_method: 'client_secret_basic',
        client_secret: clientSecret,
        grant_types: ['authorization_code'],
      },
      features: {
        deviceFlow: { enabled: false },
        pushedAuthorizationRequests: { requirePushedAuthorizationRequests: true },
      },
      settings: { clientAuthMethods: ['client_secret_basic'] },
    });
    const provider = { name: 'sso', issuer: real.issuer, clientId: real.clientId, scope: 'openid', clientSecret };
    const token = await logIn(provider, ({ url }) => {
      expect(url).toContain('request_uri=');
      return real.browse(url, 'jane');
    });
    expect(decodeJwt(token).sub).toBe('jane');
  });

  it.each<[Form, string]>([
    [{ error: 'access_denied', error_description: 'not assigned' }, 'was refused: access_denied: not assigned'],
    [{ code: 'c', iss: 'https://other.example' }, 'came back from another issuer'],
    [{}, 'came back without a code'],
    [{ code: 'c' }, 'is not for this login (nonce)'],
  ])('fails after the redirect %j', async (fields, message) => {
    const token = new UnsecuredJWT({ nonce: 'other' }).encode();
    const provider = await simulate({ '/oauth/token': () => [200, { id_token: token }] });
    await expect(logIn({ ...provider, flow: 'browser' }, comeBack(fields))).rejects.toThrow(message);
  });

  it('keeps a fixed redirect URI as it is, holds its port, and ignores requests of other logins', async () => {
    const redirectUri = `http://localhost:${await freePort()}`;
    const provider = { ...(await simulate()), flow: 'browser', redirectUri } as const;
    const login = logIn(provider, async (prompt) => {
      expect(new URL(prompt.url).searchParams.get('redirect_uri')).toBe(redirectUri);
      await expect(logIn(provider)).rejects.toMatchObject({ code: 'conflict' });
      expect(await comeBack({ state: 'other', code: 'c' })(prompt)).toBe(400);
      expect(await comeBack({ error: 'access_denied' })(prompt)).toBe(200);
    });
    await expect(login).rejects.toThrow('access_denied');
  });

  it('ends if the browser does not come back', async () => {
    const client = await OAuthClient.discover(await simulate());
    const login = logInWithBrowser({ client, show: async () => undefined }, client.metadata.authorization_endpoint!, 1);
    await expect(login).rejects.toThrow('was not confirmed in time');
  });
});
