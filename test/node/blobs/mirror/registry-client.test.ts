import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { RegistryClient } from '../../../../node/blobs/mirror/registry-client.ts';

/** A registry that answers a token which is not valid with 400 and no challenge, as ECR Public does. */
async function registryWith(grant: object) {
  const site = { now: 0, valid: '', status: 200, granted: [] as (string | undefined)[], caching: '' };
  const server = createServer(({ url, headers }, answer) => {
    if (url?.startsWith('/token') === true) {
      site.valid = `t${site.granted.push(url)}`;
      answer.end(JSON.stringify({ token: '', access_token: site.valid, ...grant }));
    } else if (headers.authorization === undefined) {
      answer.writeHead(401, { 'www-authenticate': ['Bearer realm="/token",service=own', 'Basic realm="other"'] }).end();
    } else {
      site.caching = headers['cache-control'] ?? '';
      answer.writeHead(headers.authorization === `Bearer ${site.valid}` ? site.status : 400).end();
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const registries = [{ name: 'own.example', origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }];
  const client = new RegistryClient({ clock: () => site.now }, { registries, stallMs: 60_000 });
  const request = { method: 'HEAD', path: 'manifests/1', signal: new AbortController().signal } as const;
  return { site, read: async () => (await client.read({ registry: 'own.example', path: 'app' }, request)).discard() };
}

it.each([
  [{ expires_in: 300 }, 300],
  [{}, 60],
])('a token with %j is renewed before %i seconds have passed', async (grant, seconds) => {
  const { site, read } = await registryWith(grant);
  const counts: number[] = [];
  for (const part of [0, 0.7, 0.9]) {
    site.now = part * seconds * 1000;
    await read();
    counts.push(site.granted.length);
  }
  expect(counts).toEqual([1, 1, 2]);
  expect(site.granted[0]).toBe('/token?service=own&scope=repository%3Aapp%3Apull');
});

it('a token that ended early is replaced', async () => {
  const { site, read } = await registryWith({});
  await read();
  site.valid = 'none';
  await read();
  expect(site.granted).toHaveLength(2);
});

it('a tag is not answered by a cache, and a refusal does not count as a failure of the registry', async () => {
  const { site, read } = await registryWith({});
  site.status = 400;
  await expect(read()).rejects.toMatchObject({ code: 'forbidden' });
  site.status = 429;
  await expect(read()).rejects.toMatchObject({ code: 'peerUnreachable' });
  expect(site.caching).toBe('no-cache');
});
