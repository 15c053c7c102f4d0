import { generateKeyPairSync } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import Provider from 'oidc-provider';
import { onTestFinished } from 'vitest';

const CLIENT = 'quorate-cli';
const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });

export interface TestIdentityProvider {
  readonly issuer: string;
  readonly clientId: string;
  /** What happens when a user enters the code in a browser, and agrees. */
  approve(code: string, user: string): Promise<void>;
  /** What happens when a user opens the address in a browser, and agrees. @returns the last page */
  browse(url: string, user: string): Promise<string>;
}

/** Replaces parts of the configuration of the package. */
interface Configuration {
  readonly client?: object;
  readonly features?: object;
  readonly settings?: object;
}

/** An OpenID provider on loopback, whose users are in the groups `staff` and their own name. */
export async function startIdentityProvider({
  client,
  features,
  settings,
}: Configuration = {}): Promise<TestIdentityProvider> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: CLIENT,
        token_endpoint_auth_method: 'none',
        application_type: 'native',
        grant_types: ['urn:ietf:params:oauth:grant-type:device_code', 'authorization_code'],
        redirect_uris: ['http://127.0.0.1/callback'],
        ...client,
      },
    ],
    jwks: { keys: [{ ...privateKey.export({ format: 'jwk' }), use: 'sig', alg: 'RS256', kid: 'first' }] },
    cookies: { keys: ['test'] },
    claims: { openid: ['sub', 'groups'] },
    conformIdTokenClaims: false,
    features: { deviceFlow: { enabled: true }, devInteractions: { enabled: false }, ...features },
    pkce: { required: () => true },
    ...settings,
    findAccount: (_context: unknown, id: string) => ({
      accountId: id,
      claims: () => ({ sub: id, groups: ['staff', id] }),
    }),
  });
  // Clients wait for five seconds between their questions unless the provider names another time.
  provider.use(async (context, next) => {
    await next();
    if (context.path === '/device/auth') context.body = { ...context.body, interval: 0.05 };
  });
  const grantTo = (accountId: string): Promise<string> => {
    const grant = new provider.Grant({ accountId, clientId: CLIENT });
    grant.addOIDCScope('openid');
    return grant.save();
  };
  const serve = provider.callback();
  server.on('request', (request, response) => {
    if (request.url?.startsWith('/interaction/') !== true) return serve(request, response);
    const accountId = String(request.headers['x-user']);
    void grantTo(accountId).then((grantId) =>
      provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId } }),
    );
  });
  return {
    issuer,
    clientId: CLIENT,
    async approve(code, user) {
      const device = await provider.DeviceCode.findByUserCode(code.replaceAll(/\W/g, ''));
      if (device === undefined) throw new Error(`no device has the code ${code}`);
      Object.assign(device, { accountId: user, grantId: await grantTo(user), scope: 'openid' });
      await device.save();
    },
    browse,
  };
}

async function browse(start: string, user: string): Promise<string> {
  const cookies = new Map<string, string>();
  for (let url = new URL(start); ;) {
    const headers = { cookie: [...cookies.values()].join('; '), 'x-user': user };
    const response = await fetch(url, { headers, redirect: 'manual' });
    for (const [pair = ''] of response.headers.getSetCookie().map((line) => line.split(';'))) {
      cookies.set(pair.slice(0, pair.indexOf('=')), pair);
    }
    const page = await response.text();
    const location = response.headers.get('location');
    if (location === null) return page;
    url = new URL(location, url);
  }
}
