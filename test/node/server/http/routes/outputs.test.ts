import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import type { OutputsView, Problem } from '../../../../../src/api/views/views.ts';
import { formatName } from '../../../../../src/content/cas/digest.ts';
import { buildTree, type TreeEntry } from '../../../../../src/content/cas/tree.ts';
import { attemptView } from '../../../../support/command-line/fake-api.ts';
import { digestOf } from '../../../../support/digest-of.ts';
import { FakeBlobs } from '../fake-blobs.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

/** A job whose second attempt left these files, served. */
async function serveOutputs(files: Readonly<Record<string, string>>, links: Readonly<Record<string, string>> = {}) {
  const core = new FakeCore();
  const blobs = new FakeBlobs();
  const entries: TreeEntry[] = Object.entries(files).map(([path, text]) => {
    blobs.add(Buffer.from(text));
    const executable = path.endsWith('.sh');
    const mode = path === 'key' ? 0o600 : null;
    return { kind: 'file', path, digest: digestOf(Buffer.from(text)), executable, mode };
  });
  for (const [path, target] of Object.entries(links)) entries.push({ kind: 'symlink', path, target });
  const tree = buildTree(entries, digestOf);
  for (const { bytes } of tree.directories.values()) blobs.add(Buffer.from(bytes));
  const outputs = { rootDigest: formatName(tree.root), entries: entries.length, bytes: 0 };
  const job = core.addJob('succeeded');
  const attempt = attemptView();
  core.stored.set(job.id as never, { ...job, attempts: [attempt, { ...attempt, attempt: 2, outputs }] });
  return { ...(await serve(core, { blobs })), blobs, path: `/v1/jobs/${job.id}/outputs`, tree };
}

const FILES = { 'dist/a': 'one', 'dist/run.sh': 'two', top: 'three' };

describe('the output of a job', () => {
  it('is listed with each folder before its contents', async () => {
    const { ask, path, tree } = await serveOutputs(FILES, { 'dist/link': 'a' });
    const listed = (await ask('GET', path)).json<OutputsView>();
    expect(listed).toMatchObject({ rootDigest: formatName(tree.root), nextCursor: null });
    expect(listed.items).toEqual([
      { path: 'top', kind: 'file', size: 5, hash: digestOf(Buffer.from('three')).hash, executable: false },
      { path: 'dist', kind: 'directory' },
      { path: 'dist/a', kind: 'file', size: 3, hash: digestOf(Buffer.from('one')).hash, executable: false },
      { path: 'dist/run.sh', kind: 'file', size: 3, hash: digestOf(Buffer.from('two')).hash, executable: true },
      { path: 'dist/link', kind: 'symlink', target: 'a' },
    ]);
  });

  it('is listed with unusual permissions', async () => {
    const { ask, path } = await serveOutputs({ key: 'x' });
    expect((await ask('GET', path)).json<OutputsView>().items).toMatchObject([{ path: 'key', mode: '600' }]);
  });

  it('is listed in pages', async () => {
    const { ask, path } = await serveOutputs(FILES);
    const paths: string[] = [];
    let cursor: string | null = '0';
    while (cursor !== null) {
      const page: OutputsView = (await ask('GET', `${path}?limit=2&cursor=${cursor}`)).json<OutputsView>();
      expect(page.items.length).toBeLessThanOrEqual(2);
      paths.push(...page.items.map((item) => item.path));
      cursor = page.nextCursor;
    }
    expect(paths).toEqual(['top', 'dist', 'dist/a', 'dist/run.sh']);
  });

  it('is listed without blocking other requests, however large it is', async () => {
    const names = Array.from({ length: 200 }, (_, n) => `${n}`);
    // The folders have only three distinct contents, so the listing waits for only three reads.
    const files = names.flatMap((above) => names.map((folder) => [`${above}/${folder}/file`, '']));
    const { ask, path } = await serveOutputs(Object.fromEntries(files));
    const turnsOf = async (query: string): Promise<number> => {
      const before = turns;
      expect((await ask('GET', `${path}?${query}`)).json<OutputsView>().items).toHaveLength(1);
      return turns - before;
    };
    let turns = 0;
    let counting: NodeJS.Immediate;
    const count = (): void => {
      turns += 1;
      counting = setImmediate(count);
    };
    count();
    const few = await turnsOf('limit=1');
    expect(await turnsOf(`limit=1&cursor=${names.length + 2 * files.length - 1}`)).toBeGreaterThan(few + 20);
    clearImmediate(counting!);
  });

  it('is resumed only while it is the same file', async () => {
    const { ask, path } = await serveOutputs(FILES);
    const asked = await ask('HEAD', `${path}/top`, { headers: { range: 'bytes=2-' } });
    expect(asked.status).toBe(200);
    expect(asked.headers['content-length']).toBe('5');
    expect(asked.text).toBe('');
    const rest = { range: 'bytes=2-', 'if-range': asked.headers.etag ?? '' };
    expect((await ask('GET', `${path}/top`, { headers: rest })).text).toBe('ree');
    expect((await ask('GET', `${path}/dist/a`, { headers: rest })).text).toBe('one');
  });

  it('is looked up in folders that are read once, however many files are read', async () => {
    const { ask, path, blobs } = await serveOutputs(FILES);
    const opened: string[] = [];
    const open = blobs.open.bind(blobs);
    blobs.open = async (name, range) => {
      opened.push(name.hash);
      return await open(name, range);
    };
    for (const file of ['dist/a', 'dist/run.sh', 'top']) expect((await ask('GET', `${path}/${file}`)).status).toBe(200);
    // Two folders, and the three files.
    expect(opened).toHaveLength(5);
  });

  it('is listed for a single file', async () => {
    const { ask, path } = await serveOutputs(FILES);
    const listed = (await ask('GET', `${path}?path=dist/run.sh`)).json<OutputsView>();
    expect(listed.items).toMatchObject([{ path: 'dist/run.sh', size: 3, executable: true }]);
    expect((await ask('GET', `${path}?path=dist`)).problem()).toMatchObject({ code: 'notFound' });
  });

  it('is reported as gone when it was evicted', async () => {
    const { ask, blobs, path, tree } = await serveOutputs(FILES);
    blobs.stored.delete(digestOf(Buffer.from('one')).hash);
    const file = await ask('GET', `${path}/dist/a`);
    expect(file.status).toBe(410);
    expect(file.json<Problem>().code).toBe('gone');
    const other = await serveOutputs(FILES);
    other.blobs.stored.delete(tree.root.hash);
    const list = await other.ask('GET', other.path);
    expect(list.status).toBe(410);
    expect(list.json<Problem>().code).toBe('gone');
  });

  it('is empty for an attempt without outputs', async () => {
    const { ask, path } = await serveOutputs(FILES);
    expect((await ask('GET', `${path}?attempt=1`)).json()).toEqual({
      rootDigest: null,
      entries: 0,
      bytes: 0,
      items: [],
      nextCursor: null,
    });
    expect((await ask('GET', `${path}/top?attempt=1`)).problem()).toMatchObject({ code: 'notFound' });
    expect((await ask('GET', `${path}?attempt=3`)).problem()).toMatchObject({ code: 'notFound', field: 'attempt' });
  });

  it.each([
    ['could not be stored', 'failed', { state: 'failed', reason: 'its outputs could not be kept: full' }, [410, 410]],
    ['was lost', 'lost', { state: 'lost' }, [410, 410]],
    ['was never collected', 'timedOut', { state: 'timedOut' }, [410, 410]],
    ['may have been dropped', 'cancelled', { state: 'preempted', signal: 'SIGTERM' }, [410, 410]],
    ['was not written in time', 'timedOut', { state: 'timedOut', signal: 'SIGTERM' }, [200, 200]],
    ['was never begun', 'cancelled', { state: 'cancelled', startedAt: null }, [200, 200]],
    ['is not stored yet', 'running', { state: 'running', endedAt: null }, [200, 409]],
    ['may come from the next attempt', 'queued', { state: 'lost' }, [200, 409]],
    ['does not exist', 'failed', { state: 'failed', reason: 'command not found' }, [200, 200]],
  ] as const)('is not an empty list or archive by mistake when it %s', async (_what, state, end, statuses) => {
    const core = new FakeCore();
    const job = core.addJob(state);
    const finalAt = state === 'running' || state === 'queued' ? null : job.submittedAt;
    core.stored.set(job.id as never, { ...job, finalAt, attempts: [attemptView(end)] });
    const { ask } = await serve(core, { blobs: new FakeBlobs() });
    const statusOf = async (rest: string) => (await ask('GET', `/v1/jobs/${job.id}/outputs${rest}`)).status;
    expect([await statusOf(''), await statusOf('?format=tar')]).toEqual(statuses);
    expect(await statusOf('?attempt=1')).toBe(state === 'queued' ? 410 : statuses[0]);
    expect(await statusOf('/file')).toBe(404);
  });

  it('is read file by file, whole or as a range', async () => {
    const { ask, path } = await serveOutputs(FILES);
    const whole = await ask('GET', `${path}/dist/run.sh`);
    expect(whole.status).toBe(200);
    expect(whole.text).toBe('two');
    expect(whole.headers['content-disposition']).toBe('attachment');
    const part = await ask('GET', `${path}/dist/a`, { headers: { range: 'bytes=1-' } });
    expect(part.status).toBe(206);
    expect(part.text).toBe('ne');
    expect(part.headers['content-range']).toBe('bytes 1-2/3');
  });

  it('is read by names with any characters', async () => {
    const { ask, path } = await serveOutputs({ 'a b/ü?#%.txt': 'odd' });
    const name = 'a b/ü?#%.txt'.split('/').map(encodeURIComponent).join('/');
    expect((await ask('GET', `${path}/${name}`)).text).toBe('odd');
  });

  it.each([
    ['nope', 'there is no nope'],
    ['dist', 'dist is a folder'],
    ['dist/link', 'is a symbolic link to ../../../etc/passwd'],
    ['dist/link/x', 'no parent folder'],
    ['top/x', 'no parent folder'],
    ['..%2f..%2fetc%2fpasswd', 'no parent folder'],
    ['dist/%2e%2e/top', 'no parent folder'],
  ])('has no file %s', async (name, detail) => {
    const { ask, path } = await serveOutputs(FILES, { 'dist/link': '../../../etc/passwd' });
    const problem = (await ask('GET', `${path}/${name}`)).problem();
    expect(problem).toMatchObject({ status: 404, code: 'notFound' });
    expect(problem.detail).toContain(detail);
  });

  it('is downloaded as an archive that tar reads', async () => {
    const big = 'x'.repeat(1_000_000);
    const { ask, path } = await serveOutputs({ ...FILES, [`deep/${'n'.repeat(200)}/file`]: big }, { 'dist/link': 'a' });
    const { bytes, headers } = await ask('GET', `${path}?format=tar`);
    expect(headers['content-type']).toBe('application/x-tar');
    const listed = execFileSync('tar', ['-tvf', '-'], { input: bytes, encoding: 'utf8' });
    expect(listed).toMatch(/-rw-r--r-- .* 3 .* dist\/a\n/);
    expect(listed).toMatch(/-rwxr-xr-x .* 3 .* dist\/run.sh\n/);
    expect(listed).toMatch(/l.* dist\/link -> a\n/);
    expect(execFileSync('tar', ['-xOf', '-', `deep/${'n'.repeat(200)}/file`], { input: bytes }).toString()).toBe(big);
  });

  it('is downloaded as an archive of one folder', async () => {
    const { ask, path } = await serveOutputs({ ...FILES, 'dist/web/js/app.js': 'four' });
    const { bytes } = await ask('GET', `${path}?format=tar&folder=dist/web`);
    expect(execFileSync('tar', ['-tf', '-'], { input: bytes, encoding: 'utf8' })).toBe('js/\njs/app.js\n');
    expect((await ask('GET', `${path}?format=tar&folder=top`)).problem()).toMatchObject({ code: 'notFound' });
    expect((await ask('GET', `${path}?folder=dist`)).problem()).toMatchObject({ field: 'folder' });
  });

  it('is aborted when one of its blobs is gone, so that the archive does not look complete', async () => {
    const { ask, path, blobs } = await serveOutputs(FILES);
    blobs.stored.delete(digestOf(Buffer.from('two')).hash);
    await expect(ask('GET', `${path}?format=tar`)).rejects.toThrow('aborted');
    expect((await ask('GET', `${path}/dist/run.sh`)).problem()).toMatchObject({ code: 'gone' });
    expect((await ask('GET', `${path}/top`)).text).toBe('three');
  });
});

describe('POST /v1/blobs/missing', () => {
  it('returns the missing blobs in order', async () => {
    const { ask } = await serveOutputs({ a: 'one' });
    const names = ['two', 'one', 'three'].map((text) => formatName(digestOf(Buffer.from(text))));
    const answer = await ask('POST', '/v1/blobs/missing', { json: { names } });
    expect(answer.json()).toEqual({ missing: [names[0], names[2]] });
  });

  it.each(['x', `sha512:${'a'.repeat(128)}`])('refuses %s, which is not a valid name', async (name) => {
    const { ask } = await serveOutputs({});
    const answer = await ask('POST', '/v1/blobs/missing', { json: { names: [name] } });
    expect(answer.problem()).toMatchObject({ status: 400, code: 'invalidRequest' });
  });
});
