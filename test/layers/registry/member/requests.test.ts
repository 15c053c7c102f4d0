import { describe, expect, it } from 'vitest';
import { codesOf, digestOf, serveRegistry } from './serve-registry.ts';

const basic = (user: string, password: string) => ({
  authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
});

describe('clients of the registry', () => {
  it('log in with a token as the password', async () => {
    const { ask, core, pushImage } = await serveRegistry();
    await pushImage('app', '1');
    core.anonymous = null;
    core.addToken('reader', ['blobs:read']);
    const unknown = await ask('GET', '/v2/');
    expect(unknown.status).toBe(401);
    expect(codesOf(unknown)).toEqual(['UNAUTHORIZED']);
    expect(unknown.headers).toMatchObject({
      'www-authenticate': 'Basic realm="quorate"',
      'docker-distribution-api-version': 'registry/2.0',
    });
    for (const headers of [basic('ann', 'wrong'), basic('ann', ''), { authorization: 'Basic ?' }]) {
      expect((await ask('GET', '/v2/', { headers })).status).toBe(401);
    }
    for (const headers of [basic('ann', 'reader'), { authorization: 'Bearer reader' }]) {
      expect((await ask('GET', '/v2/', { headers })).json()).toEqual({});
      expect((await ask('GET', '/v2/app/manifests/1', { headers })).status).toBe(200);
      const push = await ask('POST', '/v2/app/blobs/uploads/', { headers });
      expect(push.status).toBe(403);
      expect(codesOf(push)).toEqual(['DENIED']);
    }
    expect((await ask('GET', '/v1/jobs', { headers: basic('ann', 'admin') })).status).toBe(401);
  });

  it('need permission to submit jobs in order to push and delete, because jobs run images', async () => {
    const { ask, core, pushImage } = await serveRegistry();
    const digest = await pushImage('app', '1');
    core.addToken('cache', ['blobs:read', 'blobs:write']);
    core.addToken('builds', ['blobs:write', 'jobs:write']);
    const requests = [
      ['POST', '/v2/app/blobs/uploads/'],
      ['PUT', '/v2/app/manifests/1'],
      ['DELETE', '/v2/app/manifests/1'],
      ['DELETE', `/v2/app/manifests/${digest}`],
    ] as const;
    for (const [method, path] of requests) {
      const refused = await ask(method, path, { headers: basic('ann', 'cache') });
      expect(refused.status).toBe(403);
      expect(codesOf(refused)).toEqual(['DENIED']);
      expect(refused.text).toContain('jobs:write');
    }
    expect((await ask('POST', '/v2/app/blobs/uploads/', { headers: basic('ann', 'builds') })).status).toBe(202);
  });

  it.each([
    ['GET', '/v2/App/tags/list', 400, 'NAME_INVALID'],
    ['GET', '/v2/a..b/tags/list', 400, 'NAME_INVALID'],
    ['GET', '/v2/a//b/tags/list', 400, 'NAME_INVALID'],
    ['GET', '/v2/%C3%A4/tags/list', 400, 'NAME_INVALID'],
    ['GET', `/v2/${'a'.repeat(129)}/b/tags/list`, 400, 'NAME_INVALID'],
    ['GET', `/v2/a/${'b'.repeat(254)}/tags/list`, 400, 'NAME_INVALID'],
    ['GET', '/v2/a/manifests/.tag', 404, 'MANIFEST_UNKNOWN'],
    ['PUT', '/v2/a/manifests/.tag', 400, 'MANIFEST_INVALID'],
    ['GET', '/v2/a/manifests/sha256:12', 400, 'DIGEST_INVALID'],
    ['GET', `/v2/a/blobs/${digestOf('').toUpperCase()}`, 400, 'DIGEST_INVALID'],
    ['GET', `/v2/a/blobs/sha512:${'0'.repeat(64)}`, 400, 'DIGEST_INVALID'],
    ['GET', `/v2/a/blobs/sha384:${'0'.repeat(96)}`, 400, 'UNSUPPORTED'],
    ['POST', '/v2/a/blobs/uploads/?digest-algorithm=sha384', 400, 'UNSUPPORTED'],
    ['GET', '/v2/a', 404, 'UNSUPPORTED'],
    ['GET', '/v2/a/tags/other', 404, 'UNSUPPORTED'],
    ['PATCH', '/v2/a/manifests/1', 405, 'UNSUPPORTED'],
    ['DELETE', '/v2/a/tags/list', 405, 'UNSUPPORTED'],
  ])('get an error for %s %s', async (method, path, status, code) => {
    const { ask } = await serveRegistry();
    const answer = await ask(method, path);
    expect(answer.status).toEqual(status);
    expect(codesOf(answer)).toEqual([code]);
    expect(answer.headers['content-type']).toBe('application/json; charset=utf-8');
  });

  it('get errors in their format for unknown routes too', async () => {
    const { ask } = await serveRegistry();
    const malformed = await ask('PUT', '/v2/a/manifests/1', { headers: { 'content-type': 'nonsense' }, body: '{}' });
    expect(malformed.status).toBe(415);
    expect(codesOf(malformed)).toEqual(['UNSUPPORTED']);
    expect(codesOf(await ask('OPTIONS', '/v2/a/manifests/1'))).toEqual(['UNSUPPORTED']);
    expect(codesOf(await ask('GET', '/v2/%zz'))).toEqual(['UNSUPPORTED']);
  });

  it('may use repositories whose names contain words of the protocol', async () => {
    const { ask, pushImage } = await serveRegistry();
    for (const name of ['a/manifests', 'tags/list', 'a/blobs/uploads/b', '0/a.b_c__d---e']) {
      const digest = await pushImage(name, 'list');
      expect((await ask('GET', `/v2/${name}/tags/list`)).json()).toEqual({ name, tags: ['list'] });
      expect((await ask('HEAD', `/v2/${name}/manifests/${encodeURIComponent(digest)}`)).status).toBe(200);
    }
  });

  it('name the host like those of the job API', async () => {
    const { ask, port } = await serveRegistry();
    expect((await ask('GET', '/v2/', { headers: { host: `LOCALHOST:${port}` } })).status).toBe(200);
    const other = await ask('GET', '/v2/', { headers: { host: 'other.example' } });
    expect(other.status).toBe(403);
    expect(codesOf(other)).toEqual(['DENIED']);
  });
});
