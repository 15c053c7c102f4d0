import { decodeJwt, UnsecuredJWT } from 'jose';
import { createHash } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { logInWithBrowser } from '../../../../../node/cli/commands/identities/browser-login.ts';
import { logInWithDevice } from '../../../../../node/cli/commands/identities/device-login.ts';
import { logInInteractively } from '../../../../../node/cli/commands/identities/interactive-login.ts';
import { type Form, OAuthClient, type Prompt } from '../../../../../node/platform/oauth/oauth-client.ts';
import type { LoginProvider } from '../../../../../src/api/endpoints/identity-providers.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { FakeApi } from '../../../../support/command-line/fake-api.ts';
import { freePort } from '../../../../support/free-address.ts';
import { startIdentityProvider } from '../../../../support/identity-provider.ts';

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
