import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exportJWK, generateKeyPair, type JSONWebKeySet } from 'jose';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fetchKeys, ProviderKeys } from '../../../../node/server/identity/provider-keys.ts';
import type { IdentityProvider } from '../../../../src/access/identity-provider.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';

const provider: IdentityProvider = {
  name: 'sso',
  issuer: 'https://sso.example',
  audience: 'quorate',
  ttlMs: 1,
  rules: [],
  index: 1,
};
const jwk = await exportJWK((await generateKeyPair('ES256', { extractable: true })).publicKey);
const DOWN = new Fault('providerUnreachable', 'down');

/** A provider with one key at a time. */
function setUp() {
  const site = { kid: 'a', isDown: false, fetches: 0, now: 0 };
  const keys = new ProviderKeys({
    now: () => site.now,
    async fetchKeys(): Promise<JSONWebKeySet> {
      site.fetches += 1;
      if (site.isDown) throw DOWN;
      return { keys: [{ ...jwk, kid: site.kid }] };
    },
  });
  return { site, find: async (kid: string) => keys.of(provider)({ alg: 'ES256', kid }, {} as never) };
}

describe('the keys of an identity provider', () => {
  it('are fetched again when it has new ones, but not for each unknown key', async () => {
    const { site, find } = setUp();
    await Promise.all([find('a'), find('a')]);
    expect(site.fetches).toBe(1);
    site.kid = 'b';
    site.now += 10_000;
    await find('b');
    for (let n = 0; n < 20; n += 1) await expect(find(`unknown ${n}`)).rejects.toThrow(/no applicable key/);
    expect(site.fetches).toBe(2);
  });

  it('are used for a limited time while it is down', async () => {
    const { site, find } = setUp();
    await find('a');
    site.isDown = true;
    site.now += LIMITS.identityKeysKeptMs - 1;
    await find('a');
    await expect(find('b')).rejects.toBe(DOWN);
    site.now += 10_000;
    await expect(find('a')).rejects.toBe(DOWN);
    await expect(find('a')).rejects.toBe(DOWN);
    expect(site.fetches).toBe(3);
  });
});

describe('fetching keys', () => {
  async function listen(answer: RequestListener): Promise<IdentityProvider> {
    const server = createServer(answer);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => {
      server.closeAllConnections();
      server.close();
    });
    return { ...provider, issuer: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
  }
  const discovery = (issuer: string, keysAt: string) => JSON.stringify({ issuer, jwks_uri: keysAt });

  it('reads them from the discovered address', async () => {
    const site = await listen(({ url }, answer) =>
      answer.end(url === '/keys' ? JSON.stringify({ keys: [jwk] }) : discovery(site.issuer, `${site.issuer}/keys`)),
    );
    expect(await fetchKeys(site)).toEqual({ keys: [jwk] });
  });

  it.each<[string, RequestListener, RegExp]>([
    ['a redirect', (_, answer) => answer.writeHead(302, { location: '/other' }).end(), /responded with 302/],
    ['an endless answer', (_, answer) => answer.end('x'.repeat(LIMITS.identityKeysLength + 1)), /more than/],
    ['another issuer', (_, answer) => answer.end(discovery('https://other', 'https://other')), /reports the issuer/],
    ['no JSON', (_, answer) => answer.end('<html>'), /JSON/],
    ['no keys', (_, answer) => answer.end('{}'), /its response is malformed/],
  ])('refuses %s', async (_, answer, message) => {
    const error = await fetchKeys(await listen(answer)).catch((thrown: unknown) => thrown);
    // Callers without a token get the message, and addresses in the network of the node are not their business.
    expect(error).toMatchObject({
      code: 'providerUnreachable',
      message: 'the keys of the identity provider sso cannot be fetched: see the log of the node',
      cause: { message: expect.stringMatching(message) },
    });
  });

  it('does not wait for an answer that never ends', async () => {
    const site = await listen((_, answer) => {
      const timer = setInterval(() => answer.write(' '), 10);
      answer.on('close', () => clearInterval(timer));
    });
    await expect(fetchKeys(site, 100)).rejects.toMatchObject({ code: 'providerUnreachable' });
  });

  it('does not follow a provider into the network of the node', async () => {
    let asked = 0;
    const inside = await listen((_, answer) => {
      asked += 1;
      answer.end('{}');
    });
    const site = await listen((_, answer) => answer.end(discovery(site.issuer, `${inside.issuer}/keys`)));
    const cause = { message: expect.stringContaining('is not a public address') };
    await expect(fetchKeys(site)).rejects.toMatchObject({ cause });
    expect(asked).toBe(0);
  });
});
