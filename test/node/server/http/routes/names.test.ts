import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { contentNameView } from '../../../../../src/api/views/content-name-view.ts';
import type { Page } from '../../../../../src/api/fields/fields.ts';
import { buildTree } from '../../../../../src/content/cas/tree.ts';
import { QuorateClient } from '../../../../../src/client/client.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { jobIdentity } from '../../../../../node/server/identity/token-service.ts';
import { changeNames, jobId, START, submit } from '../../../../src/builders.ts';
import { FakeBlobs } from '../fake-blobs.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

const DAY = 24 * 60 * 60_000;
/** As people and programs write them. */
const KEYS = [
  'deps',
  '--all',
  'npm | linux: "größe" & 50% #1?',
  '../../etc/passwd',
  'a+b c',
  "it's 漢字 👩‍🚀",
  'x'.repeat(LIMITS.contentNameLength),
];

/** The time of the replica is not that of this machine. */
function useTime(now: number): void {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(now);
  onTestFinished(() => clock.mockRestore());
}

async function serveNames() {
  const core = new FakeCore();
  core.replica.system({ kind: 'raiseLevel', level: 2 });
  const blobs = new FakeBlobs();
  const served = await serve(core, { blobs });
  const client = new QuorateClient({ urls: [`http://127.0.0.1:${served.port}`] });
  const digest = `sha256:${blobs.add(Buffer.from('content'))}`;
  return { ...served, core, blobs, client, digest };
}

describe('content names', () => {
  it.each([
    ['true', ['go (protected)'], 200],
    ['false', [], 404],
  ])('show a CI job with ref.protected=%s the protected caches %j', async (isProtected, listed, status) => {
    const { ask, client, core, digest } = await serveNames();
    const { replica } = core;
    replica.system({ kind: 'raiseLevel', level: 3 }, { kind: 'raiseLevel', level: 4 });
    await client.names.set({ space: 'cache', name: 'go (protected)', digest, content: 'blob' });
    const labels = { 'gitlab.job': '7', 'ref.protected': isProtected };
    replica.local(submit(1, { spec: { access: 'project', labels } }));
    core.anonymous = jobIdentity(replica.state, { id: jobId(1), attempt: 1 }, replica.job(1));
    expect(await Array.fromAsync(client.names.list({ space: 'cache' }), ({ name }) => name)).toEqual(listed);
    for (const name of ['go', 'other'])
      expect((await ask('GET', `/v1/names/find?space=cache&name=${name}%20(protected)&fallback=g`)).status).toBe(
        status,
      );
  });

  it('are set, found, listed in pages and deleted, whatever characters they have', async () => {
    const { client, digest, ask } = await serveNames();
    for (const name of KEYS) {
      const set = await client.names.set({ space: 'cache', name, digest, content: 'blob', ttl: '30d' });
      expect(contentNameView.strict().parse(set)).toMatchObject({ name, project: 'default', bytes: 7, ttl: '30d' });
      expect(await client.names.find({ space: 'cache', name })).toEqual(set);
    }
    const listed = await Array.fromAsync(client.names.list({ space: 'cache', limit: 2 }));
    expect(listed.map(({ name }) => name)).toEqual(KEYS.toSorted());
    const [first] = await Array.fromAsync(client.names.list({ space: 'cache', prefix: '../' }));
    expect(first?.name).toBe('../../etc/passwd');
    for (const name of KEYS) await client.names.delete({ space: 'cache', name });
    expect((await ask('GET', '/v1/names?space=cache')).json<Page<unknown>>()).toEqual({ items: [], nextCursor: null });
    await expect(client.names.delete({ space: 'cache', name: 'deps' })).rejects.toMatchObject({ code: 'notFound' });
  });

  it('are answered with 201 when they are new, and replaced with 200', async () => {
    const { ask, digest } = await serveNames();
    const json = { space: 'artifact', project: 'web', name: 'nightly', digest, content: 'blob' };
    const answers = [await ask('POST', '/v1/names', { json }), await ask('POST', '/v1/names', { json })];
    expect(answers.map(({ status }) => status)).toEqual([201, 200]);
  });

  it('resolve to the newest match of the first matching fallback', async () => {
    const { client, core } = await serveNames();
    for (const name of ['deps-main-1', 'deps-main-2', 'deps-1']) {
      core.replica.at += 1000;
      core.replica.local(changeNames(['cache', 'default', name]));
    }
    const find = (...fallback: string[]) => client.names.find({ space: 'cache', name: 'deps-x', fallback });
    expect((await find('deps-x-', 'deps-main-', 'deps-')).name).toBe('deps-main-2');
    expect((await find('deps-')).name).toBe('deps-1');
    await expect(find('other')).rejects.toMatchObject({ code: 'notFound', status: 404 });
    const tooMany = Array.from({ length: LIMITS.nameFallbacks + 1 }, (_, at) => String(at));
    await expect(find(...tooMany)).rejects.toMatchObject({ code: 'invalidRequest' });
  });

  it('expire later when they are used, which is recorded for a tenth of their lifetime', async () => {
    const { client, core } = await serveNames();
    core.replica.local(
      changeNames(['tools', 'default', 'old'], { ttlMs: DAY }),
      changeNames(['tools', 'default', 'ever'], { ttlMs: null }),
    );
    const uses = () => core.proposed.filter(({ kind }) => kind === 'useName');
    useTime(START + DAY / 20);
    for (const name of ['old', 'ever']) await client.names.find({ space: 'tools', name });
    expect(uses()).toEqual([]);
    useTime(START + DAY / 5);
    await client.names.find({ space: 'tools', name: 'ever' });
    await client.names.find({ space: 'tools', name: 'old' });
    expect(uses()).toEqual([{ kind: 'useName', space: 'tools', project: 'default', name: 'old' }]);
  });

  it('are recorded as used after five minutes if they are caches', async () => {
    const { client, core } = await serveNames();
    core.replica.local(changeNames(['cache', 'default', 'deps'], { ttlMs: null }));
    const usesAfter = async (minutes: number) => {
      useTime(START + minutes * 60_000);
      await client.names.find({ space: 'cache', name: 'deps' });
      return core.proposed.filter(({ kind }) => kind === 'useName').length;
    };
    expect(await usesAfter(4)).toBe(0);
    expect(await usesAfter(6)).toBe(1);
  });

  it('are found although their use cannot be recorded', async () => {
    const { client, core, logged } = await serveNames();
    core.replica.local(changeNames(['cache', 'default', 'old'], { ttlMs: DAY }));
    useTime(START + DAY / 5);
    core.state.propose = async () => {
      throw new Error('no leader');
    };
    expect((await client.names.find({ space: 'cache', name: 'old' })).name).toBe('old');
    expect(logged()).toContain('the use of a name could not be recorded');
  });
});

describe('the content of a name', () => {
  it('must be in the cluster: each file of a tree, and each part', async () => {
    const { client, blobs, digest } = await serveNames();
    const file = { function: 'sha256', hash: blobs.add(Buffer.from('four')), size: 4 } as const;
    const { root, directories } = buildTree(
      ['a/b', 'c'].map((path) => ({ kind: 'file', path, digest: file, executable: false, mode: null })),
      (bytes) => ({ function: 'sha256', hash: blobs.add(Buffer.from(bytes)), size: bytes.length }),
    );
    expect(directories.size).toBe(2);
    const request = { space: 'cache', name: 'deps', digest: `sha256:${root.hash}`, content: 'tree' } as const;
    expect(await client.names.set({ ...request, parts: [digest] })).toMatchObject({ bytes: 4 + 4 + 7 });
    const lost = `sha256:${'0'.repeat(64)}`;
    await expect(client.names.set({ ...request, parts: [lost] })).rejects.toMatchObject({ code: 'notFound' });
    await expect(client.names.set({ ...request, digest: lost })).rejects.toThrow(lost);
    blobs.stored.delete(file.hash);
    await expect(client.names.set(request)).rejects.toThrow(`the cluster lacks the blob sha256:${file.hash}`);
  });

  it.each([
    [{ space: 'image' }, 'space'],
    [{ space: 'upload' }, 'space'],
    [{ space: 'a/b' }, 'space'],
    [{ project: 'a b' }, 'project'],
    [{ name: '' }, 'name'],
    [{ name: 'two\nlines' }, 'name'],
    [{ name: 'x'.repeat(LIMITS.contentNameLength + 1) }, 'name'],
    [{ digest: 'sha256:1' }, 'digest'],
    [{ ttl: '0s' }, 'ttl'],
    [{ ttl: '366d' }, 'ttl'],
    [{ attributes: { 'a b': 'x' } }, 'attributes'],
  ])('is refused with %j', async (wrong, field) => {
    const { ask, digest } = await serveNames();
    const json = { space: 'cache', name: 'deps', digest, content: 'blob', ...wrong };
    const { status, code, ...problem } = (await ask('POST', '/v1/names', { json })).problem();
    expect(status).toBe(400);
    expect(code).toBe('invalidRequest');
    expect(problem.field?.split('.')[0]).toEqual(field);
  });

  it('is set and deleted with blobs:write, for caches also with jobs:write, and for images only by the registry', async () => {
    const { ask, core, digest } = await serveNames();
    core.addToken('reader', ['blobs:read']);
    core.addToken('writer', ['blobs:write']);
    core.addToken('submitter', ['blobs:write', 'jobs:write']);
    const as = (name: string) => ({ headers: { authorization: `Bearer ${name}` } });
    const json = { space: 'cache', name: 'deps', digest, content: 'blob' };
    const path = '/v1/names?space=cache&name=deps';
    expect((await ask('POST', '/v1/names', { ...as('reader'), json })).status).toBe(403);
    const refused = await ask('POST', '/v1/names', { ...as('writer'), json });
    expect(refused.problem()).toMatchObject({ status: 403, detail: expect.stringContaining('jobs:write') });
    const artifact = { ...json, space: 'artifact' };
    expect((await ask('POST', '/v1/names', { ...as('writer'), json: artifact })).status).toBe(201);
    expect((await ask('POST', '/v1/names', { ...as('submitter'), json })).status).toBe(201);
    expect((await ask('GET', '/v1/names?space=cache', as('writer'))).status).toBe(403);
    expect((await ask('GET', '/v1/names?space=cache', as('reader'))).status).toBe(200);
    expect((await ask('DELETE', path, as('reader'))).status).toBe(403);
    expect((await ask('DELETE', '/v1/names?space=image&name=app', as('writer'))).status).toBe(400);
    expect((await ask('DELETE', path, as('writer'))).status).toBe(403);
    expect((await ask('DELETE', path, as('submitter'))).status).toBe(204);
  });
});
