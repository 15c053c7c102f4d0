import { hash } from 'node:crypto';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { Registry } from 'prom-client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { buildCache } from '../../../../layers/build-cache/layer.ts';
import { openLayer } from '../../../../layers/build-cache/member/index.ts';
import { CACHE_LIMITS } from '../../../../layers/build-cache/member/limits.ts';
import { BlobHost } from '../../../../node/blobs/blob-host.ts';
import type { LayerContext } from '../../../../node/server/layer.ts';
import { type Identity, jobPrincipal, LOCAL } from '../../../../src/access/auth.ts';
import { ROLES } from '../../../../src/access/grants.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { sample } from '../../../node/blobs/support.ts';
import { BASE, FakeCore } from '../../../node/server/http/fake-core.ts';
import { readReply, responseTo, serve } from '../../../node/server/http/serving.ts';
import { tempFolder } from '../../../node/server/storage/temp-folder.ts';
import { inflict } from '../../../support/file-damage.ts';

const WEB = '/cache/acme~web';
const MIB = 1024 * 1024;
/** The store and the layer treat contents of these sizes in different ways. */
const SIZES = { small: 20_000, held: MIB / 2, large: 3 * MIB } as const;

const JOB: Identity = {
  principal: jobPrincipal({ id: BASE, attempt: 1 }),
  project: 'acme/web',
  scopes: [],
  grants: [{ projects: ['acme/web'], scopes: ROLES.submitter }],
};
const WITH_ACCESS: Identity = { ...JOB, access: { state: 'granted', submitter: LOCAL } };

function coreWithTokens(level: number): FakeCore {
  const core = new FakeCore();
  core.anonymous = null;
  core.replica.system({ kind: 'raiseLevel', level });
  core.jobTokenAccess.check = async () => {};
  core.addToken('team', [], [{ projects: ['acme/web'], scopes: ROLES.submitter }]);
  core.addToken('parent', [], [{ projects: ['acme'], scopes: ROLES.submitter }]);
  core.addToken('reader', [], [{ projects: ['acme/web'], scopes: ROLES.reader }]);
  core.addToken('uploader', [], [{ projects: ['acme/web'], scopes: ['blobs:read', 'blobs:write'] }]);
  core.tokensByText.set('plain-job', JOB);
  core.tokensByText.set('main', WITH_ACCESS);
  core.tokensByText.set('branch', { ...WITH_ACCESS, isUnprotectedJob: true });
  return core;
}

/** Serves the layer over a real blob store. */
async function serveCache({
  level = FEATURES.protectedRefs,
  capacityBytes = 1e9,
}: { level?: number; capacityBytes?: number } = {}) {
  const folder = await tempFolder();
  const logger = pino({ level: 'silent' });
  const keys = { privateKey: new Uint8Array(), clusterKey: new Uint8Array(), clusterId: 'test' };
  const network = { self: 'a' as NodeId, ...keys, listen: { host: '127.0.0.1', port: 0 }, advertise: [] };
  const limits = { touchEveryMs: 0, recentMs: 0, arrivingMs: 0 };
  const blobs = await BlobHost.open({ folder, capacityBytes, copies: 1, network, limits }, logger);
  onTestFinished(() => blobs.close());
  await blobs.membership.setMembers({ members: [], selfLeaves: false });
  blobs.space.needed.change({ kind: 'all', needed: [] });
  const core = coreWithTokens(level);
  const registry = new Registry();
  const context = { core, blobs: blobs.store, results: blobs.results, registry, logger };
  const { routes = [] } = openLayer(context as unknown as LayerContext);
  const { ask, open } = await serve(core, { layerRoutes: routes });
  function as(token: string, headers: Readonly<Record<string, string>> = {}) {
    const all = { authorization: `Bearer ${token}`, ...headers };
    return {
      ask: (method: string, path: string) => ask(method, path, { headers: all }),
      get: (path: string) => ask('GET', path, { headers: all }),
      put: (path: string, body: string | Uint8Array) => ask('PUT', path, { headers: all, body }),
      beginPut: (path: string) => open('PUT', path, all),
    };
  }
  return { as, team: as('team'), ask, blobs, folder, registry };
}

function fileOf(content: Uint8Array): string {
  const digits = hash('sha256', content);
  return join('sha256', digits.slice(0, 2), digits);
}

describe('entries', () => {
  it.each([0, 1, ...Object.values(SIZES)])('returns %i bytes as they were stored', async (size) => {
    const { team } = await serveCache();
    const content = sample(1, size);
    expect((await team.get(`${WEB}/ab/cd`)).status).toBe(404);
    expect((await team.put(`${WEB}/ab/cd`, content)).status).toBe(200);
    const hit = await team.get(`${WEB}/ab/cd`);
    expect(hit.status).toBe(200);
    expect(hit.bytes.equals(content)).toBe(true);
    expect((await team.ask('HEAD', `${WEB}/ab/cd`)).headers['content-length']).toBe(String(size));
  });

  it('replaces an entry, also with content of unknown size', async () => {
    const { team } = await serveCache();
    await team.put(`${WEB}/key`, 'first');
    const call = team.beginPut(`${WEB}/key`);
    call.write('sec');
    call.end('ond');
    expect((await responseTo(call)).statusCode).toBe(200);
    expect((await team.get(`${WEB}//key`)).text).toBe('second');
  });

  describe.each(Object.entries(SIZES))('with %s content', (_, size) => {
    const content = sample(1, size);

    it('is a miss if the blob is damaged, until it is stored again', async () => {
      const { team, folder } = await serveCache();
      await team.put(`${WEB}/v1/cache/1`, content);
      await inflict(folder, { file: fileOf(content), kind: 'flip', offset: size - 1, bit: 0 });
      expect((await team.get(`${WEB}/v1/cache/1`)).status).toBe(404);
      expect((await team.put(`${WEB}/v1/cache/1`, content)).status).toBe(200);
      expect((await team.get(`${WEB}/v1/cache/1`)).bytes.equals(content)).toBe(true);
    });

    it('is a miss if the blob is gone', async () => {
      const { team, folder } = await serveCache();
      await team.put(`${WEB}/key`, content);
      await rm(join(folder, fileOf(content)));
      expect((await team.get(`${WEB}/key`)).status).toBe(404);
    });

    it('is charged to the build cache of the project in the path', async () => {
      const { as, blobs } = await serveCache();
      await as('admin').put(`${WEB}/key`, content);
      await expect
        .poll(async () => (await blobs.space.usage())?.parts)
        .toEqual([{ project: 'acme/web', kind: 'buildCache', bytes: size }]);
    });
  });

  it('stores nothing of an interrupted upload', async () => {
    const { as, team, blobs, folder } = await serveCache();
    await team.put(`${WEB}/key`, 'whole');
    const call = as('team', { 'content-length': String(SIZES.large) }).beginPut(`${WEB}/key`);
    call.on('error', () => {}).write(sample(1, MIB));
    await expect.poll(() => readdir(join(folder, 'incoming'))).toHaveLength(1);
    call.destroy();
    await expect.poll(() => readdir(join(folder, 'incoming'))).toHaveLength(0);
    expect((await team.get(`${WEB}/key`)).text).toBe('whole');
    expect((await blobs.figures()).blobs).toBe(1);
  });

  it('keeps an entry that is read while others are evicted', async () => {
    const { team } = await serveCache({ capacityBytes: 10 * SIZES.held });
    await team.put(`${WEB}/read`, sample(100, SIZES.held));
    for (let number = 0; number < 20; number += 1) {
      expect((await team.put(`${WEB}/${number}`, sample(number, SIZES.held))).status).toBe(200);
      expect((await team.get(`${WEB}/read`)).status).toBe(200);
    }
    expect((await team.get(`${WEB}/0`)).status).toBe(404);
  });

  it('refuses too large an entry before its content arrives', async () => {
    const { as } = await serveCache();
    const call = as('team', { 'content-length': String(CACHE_LIMITS.cacheEntryBytes + 1) }).beginPut(`${WEB}/key`);
    call.on('error', () => {}).flushHeaders();
    const refusal = await readReply(await responseTo(call));
    call.destroy();
    expect(refusal.problem()).toMatchObject({ status: 413, limit: { name: 'cacheEntryBytes' } });
  });

  it('counts hits and misses by client', async () => {
    const { as, team, registry } = await serveCache();
    await team.put(`${WEB}/key`, 'content');
    await as('team', { 'user-agent': 'Gradle/9.3.1 (Linux)' }).get(`${WEB}/key`);
    await as('team', { 'user-agent': 'something/1' }).get(`${WEB}/another`);
    await team.ask('HEAD', `${WEB}/key`);
    expect((await registry.metrics()).match(/^quorate.*/gm)).toEqual([
      'quorate_build_cache_lookups_total{client="gradle",outcome="hit"} 1',
      'quorate_build_cache_lookups_total{client="other",outcome="miss"} 1',
    ]);
  });
});

describe('access', () => {
  it('gives jobs the address of their project', async () => {
    expect(buildCache.routePaths?.('acme/web')).toEqual({ QUORATE_CACHE_URL: WEB });
  });

  it('asks for a password, and accepts a token as one', async () => {
    const { ask } = await serveCache();
    expect((await ask('GET', `${WEB}/key`)).headers['www-authenticate']).toBe('Basic realm="quorate"');
    const headers = { authorization: `Basic ${btoa('anyone:team')}` };
    expect((await ask('PUT', `${WEB}/key`, { headers, body: 'content' })).status).toBe(200);
  });

  it.each(['GET', 'HEAD', 'PUT', 'POST', 'PROPFIND'])('refuses %s to callers outside the project', async (method) => {
    const { as } = await serveCache();
    expect((await as('parent').ask(method, `${WEB}/key`)).status).toBe(403);
    expect((await as('plain-job').ask(method, `${WEB}/key`)).status).toBe(403);
    expect((await as('main').ask(method, '/cache/acme/web/key')).status).toBe(403);
  });

  it('keeps the entries of a project apart from those of the project above it', async () => {
    const { as, team } = await serveCache();
    await team.put(`${WEB}/key`, 'of web');
    expect((await as('parent').get('/cache/acme/web/key')).status).toBe(404);
    expect((await as('parent').put('/cache/acme/web/key', 'of acme')).status).toBe(200);
    expect((await team.get(`${WEB}/key`)).text).toBe('of web');
  });

  it.each(['/cache/acme%0Ax/key', '/cache/~/key', `${WEB}/a%0Ab`, `${WEB}/a%20b`])('refuses %s', async (path) => {
    const { as } = await serveCache();
    expect((await as('admin').put(path, 'content')).status).toBe(400);
  });

  it.each(['reader', 'uploader'])('lets the token "%s" only read', async (token) => {
    const { as, team } = await serveCache();
    await team.put(`${WEB}/key`, 'first');
    expect((await as(token).put(`${WEB}/key`, 'second')).status).toBe(403);
    expect((await as(token).get(`${WEB}/key`)).text).toBe('first');
  });

  it('shows what an unprotected ref stores only to unprotected refs', async () => {
    const { as, team } = await serveCache();
    expect((await as('branch').put(`${WEB}/v1/cache/1`, 'of a branch')).status).toBe(200);
    expect((await as('branch').get(`${WEB}/v1/cache/1`)).text).toBe('of a branch');
    expect((await as('main').get(`${WEB}/v1/cache/1`)).status).toBe(404);
    expect((await team.get(`${WEB}/v1/cache/1`)).status).toBe(404);
    expect((await as('main').put(`${WEB}/v1/cache/1`, 'of main')).status).toBe(200);
  });

  it('does not let an unprotected ref replace a protected entry for anyone', async () => {
    const { as, team } = await serveCache();
    await as('main').put(`${WEB}/key`, 'of main');
    expect((await as('branch').put(`${WEB}/key`, 'of a branch')).status).toBe(200);
    expect((await team.get(`${WEB}/key`)).text).toBe('of main');
    expect((await as('branch').get(`${WEB}/key`)).text).toBe('of main');
  });

  it('treats all jobs as unprotected below the level that records protected refs', async () => {
    const { as, team } = await serveCache({ level: FEATURES.protectedRefs - 1 });
    await as('main').put(`${WEB}/key`, 'of a job');
    expect((await as('main').get(`${WEB}/key`)).text).toBe('of a job');
    expect((await team.get(`${WEB}/key`)).status).toBe(404);
  });
});

describe('the protocols of clients', () => {
  it('returns the headers of Turborepo, and no others', async () => {
    const { as, team } = await serveCache();
    const kept = { 'x-artifact-tag': 'c2lnbmF0dXJl', 'x-artifact-duration': '12' };
    await as('team', { ...kept, 'content-type': 'text/html', 'x-other': 'a' }).put(
      `${WEB}/v8/artifacts/ab?slug=web`,
      'content',
    );
    for (const method of ['GET', 'HEAD']) {
      const { headers } = await team.ask(method, `${WEB}/v8/artifacts/ab?slug=web`);
      expect(headers).toMatchObject({ ...kept, 'content-type': 'application/octet-stream' });
      expect(headers).not.toHaveProperty('x-other');
    }
  });

  it('limits the headers of Turborepo', async () => {
    const { as } = await serveCache();
    const headers = { 'x-artifact-tag': 'x'.repeat(CACHE_LIMITS.cacheHeaderBytes) };
    const refusal = await as('team', headers).put(`${WEB}/v8/artifacts/ab`, 'content');
    expect(refusal.problem()).toMatchObject({ status: 413, limit: { name: 'cacheHeaderBytes' } });
  });

  it('reports to Turborepo that caching is enabled, and accepts its events', async () => {
    const reader = (await serveCache()).as('reader');
    expect((await reader.get(`${WEB}/v8/artifacts/status?slug=web`)).json()).toEqual({ status: 'enabled' });
    expect((await reader.ask('POST', `${WEB}/v8/artifacts/events`)).status).toBe(200);
  });

  it('does not replace an entry of Nx', async () => {
    const { team } = await serveCache();
    await team.put(`${WEB}/v1/cache/1`, 'first');
    expect((await team.put(`${WEB}/v1/cache/1`, 'second')).status).toBe(409);
    expect((await team.get(`${WEB}/v1/cache/1`)).text).toBe('first');
  });

  it('refuses a large entry of Nx with a status that does not fail its build', async () => {
    const { as } = await serveCache();
    const tooLarge = as('team', { 'x-artifact-tag': 'x'.repeat(CACHE_LIMITS.cacheHeaderBytes) });
    expect((await tooLarge.put(`${WEB}/v1/cache/1`, 'content')).status).toBe(403);
  });

  it('does not fail the build of Nx while an entry has no room until the bucket works', async () => {
    const { as, blobs } = await serveCache();
    vi.spyOn(blobs.store, 'putUnnamed').mockRejectedValue(new Fault('bucketUnavailable', 'the disks are full'));
    expect((await as('team').put(`${WEB}/v1/cache/1`, 'content')).status).toBe(403);
    expect((await as('team').put(`${WEB}/other`, 'content')).status).toBe(503);
  });

  it('serves Turborepo and Nx a new cache below a folder', async () => {
    const { team } = await serveCache();
    await team.put(`${WEB}/v1/cache/1`, 'old');
    expect((await team.get(`${WEB}/2/v8/artifacts/status`)).json()).toEqual({ status: 'enabled' });
    expect((await team.put(`${WEB}/2/v1/cache/1`, 'new')).status).toBe(200);
    expect((await team.put(`${WEB}/2/v1/cache/1`, 'newer')).status).toBe(409);
  });

  it.each(['', 'a/b/c/'])('reports to sccache that the folder "%s" exists', async (folder) => {
    const { team } = await serveCache();
    const { status, text } = await team.ask('PROPFIND', `${WEB}/${folder}`);
    expect(status).toBe(207);
    expect(text).toContain('<D:collection/>');
  });
});
