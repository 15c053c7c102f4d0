import { chmod, lstat, mkdir, readdir, readFile, readlink, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ZipFile } from 'yazl';
import { findOutputs } from '../../../../node/worker/trees/outputs/find-outputs.ts';
import { unzip, zipFolder } from '../../../../layers/gitlab/archives/zip.ts';
import { makeTempFolder, removeFolder } from '../../../support/temp-folder.ts';
import { HOSTED_FOLDER } from '../../../node/server/hosted/hosting-replica.ts';
import { type GivenJob, serveRunners } from './serve-runners.ts';

const LIMITS = { maxBytes: 1000, tooLarge: () => new Error('too large') };
const KEPT = { rootDigest: `sha256:${'a'.repeat(64)}`, entries: 2, bytes: 5 };

async function tempFolder(): Promise<string> {
  const { path, remove } = await makeTempFolder('zip');
  onTestFinished(remove);
  return path;
}

async function zipWith(add: (zip: ZipFile) => void): Promise<Buffer> {
  const zip = new ZipFile();
  add(zip);
  zip.end();
  return await buffer(zip.outputStream);
}

/** A form as gitlab-runner sends it. */
function form(file: Uint8Array, name = 'file') {
  const head = `--b\r\nContent-Disposition: form-data; name="${name}"; filename="out.zip"\r\nContent-Type: application/octet-stream\r\n\r\n`;
  const body = Buffer.concat([Buffer.from(head), file, Buffer.from('\r\n--b--\r\n')]);
  return { body, headers: { 'content-type': 'multipart/form-data; boundary=b' } };
}

async function withJob(spec: object, limits?: { readonly archiveBytes: number }, runner: object = {}) {
  onTestFinished(() => removeFolder(HOSTED_FOLDER));
  await mkdir(HOSTED_FOLDER, { recursive: true });
  const served = await serveRunners(limits);
  served.core.replica.system({ kind: 'raiseLevel', level: 3 });
  const n = served.submit(spec);
  const job = (await served.requestJob(runner)) ?? expect.fail('there is a job');
  const upload = (file: Uint8Array, name?: string, of: GivenJob = job) => {
    const { body, headers } = form(file, name);
    const path = `/api/v4/jobs/${job.id}/artifacts?artifact_format=zip&artifact_type=archive`;
    return served.ask('POST', path, { body, headers: { ...headers, 'job-token': of.token } });
  };
  return { ...served, n, job, upload };
}

describe('the outputs of a job at a gitlab-runner', () => {
  it('are stored and named in the state before they are acknowledged, so any node accepts the end', async () => {
    const { core, n, job, upload, restart, report } = await withJob({ outputs: ['out/*.txt'] });
    const seen: unknown[] = [];
    core.hostedTrees.keep = async ({ work, outputs, patterns }) => {
      seen.push(await readFile(join(work, 'out/a.txt'), 'utf8'), await readdir(outputs ?? ''), patterns);
      return KEPT;
    };
    expect(job).toMatchObject({ artifacts: [{ paths: ['out/*.txt', '.quorate-outputs'], when: 'always' }] });
    const archive = await zipWith((zip) => {
      zip.addBuffer(Buffer.from('text'), 'out/a.txt');
      zip.addBuffer(Buffer.from('x'), '.quorate-outputs/more');
    });
    expect((await upload(archive)).status).toBe(201);
    expect(seen).toEqual(['text', ['more'], ['out/*.txt']]);
    await restart();
    expect((await report(job, { state: 'success' })).status).toBe(200);
    expect(core.replica.job(n)).toMatchObject({ state: 'succeeded', past: [{ outputs: KEPT }] });
    expect(await readdir(join(HOSTED_FOLDER, 'hosted', 'files'))).toEqual([]);
  });

  it.each([KEPT, null])('let a job succeed whose log was cut, also if nothing is kept: %j', async (kept) => {
    const { core, n, job, upload, restart, send, report } = await withJob({}, undefined, { info: { shell: 'bash' } });
    core.hostedTrees.keep = async () => kept;
    await upload(await zipWith((zip) => zip.addBuffer(Buffer.from('/builds/1\n'), '.quorate-folders')));
    if (kept !== null) await restart();
    await send(job, 0, "quorate:begin:0123456789ab;\nJob's log exceeded limit of 4194304 bytes.\n");
    await report(job, { state: 'success' });
    expect(core.replica.job(n)).toMatchObject({ state: 'succeeded', past: [{ cut: ['stdout', 'stderr'] }] });
  });

  it('keep their permissions, and their links into the folders of the job', async () => {
    const { core, upload } = await withJob({ outputs: ['**'] });
    const seen: Record<string, unknown> = {};
    core.hostedTrees.keep = async (places) => {
      for await (const entry of findOutputs(places)) {
        seen[entry.path] = entry.kind === 'file' ? entry.mode : entry.kind === 'symlink' && entry.target;
      }
      expect(await readdir(places.work)).not.toContain('.quorate-folders');
      return KEPT;
    };
    const archive = await zipWith((zip) => {
      const link = (path: string, target: string) => zip.addBuffer(Buffer.from(target), path, { mode: 0o120777 });
      link('dir/to-key', '/builds/1/key');
      link('to-more', '/builds/1.outputs/more');
      link('outside', '/builds/12');
      link('latest', 'dir');
      link('latest/to-key', '/builds/1/key');
      zip.addBuffer(Buffer.from('x'), 'key', { mode: 0o100600 });
      zip.addBuffer(Buffer.from('x'), '.quorate-outputs/more', { mode: 0o104775 });
      zip.addBuffer(Buffer.from('/builds/1\n/builds/1.outputs\n'), '.quorate-folders');
    });
    expect((await upload(archive)).status).toBe(201);
    expect(seen).toEqual({
      dir: false,
      'dir/to-key': '../key',
      key: 0o600,
      latest: 'dir',
      more: 0o775,
      outside: '/builds/12',
      'to-more': 'more',
    });
  });

  it('are refused when they are too large, malformed, or of a job that the runner does not hold', async () => {
    const { job, upload } = await withJob({ outputs: ['a'] }, { archiveBytes: 1000 });
    const small = await zipWith((zip) => zip.addBuffer(Buffer.from('x'), 'a'));
    const bomb = await zipWith((zip) => zip.addBuffer(Buffer.alloc(100_000), 'a'));
    expect((await upload(Buffer.alloc(2000))).status).toBe(413);
    expect(bomb.length < 1000).toBe(true);
    expect((await upload(bomb)).status).toBe(413);
    expect((await upload(Buffer.from('no archive'))).status).toBe(400);
    expect((await upload(small, 'other')).status).toBe(400);
    expect((await upload(small, 'file', { ...job, token: 'none' })).status).toBe(403);
    expect(await readdir(join(HOSTED_FOLDER, 'hosted', 'files'))).toEqual([]);
  });

  it('are refused temporarily while the free disk space is reserved', async () => {
    const { core, upload } = await withJob({ outputs: ['a'] });
    vi.spyOn(core.hosted.files, 'room').mockReturnValue(100);
    expect((await upload(Buffer.alloc(2000))).status).toBe(503);
  });

  it('are refused without waiting for an endless upload', async () => {
    const { job, open } = await withJob({ outputs: ['a'] }, { archiveBytes: 1000 });
    const { body, headers } = form(Buffer.alloc(500_000));
    const path = `/api/v4/jobs/${job.id}/artifacts`;
    const call = open('POST', path, { ...headers, 'job-token': job.token });
    call.on('error', () => undefined);
    const status = new Promise((resolve) => call.on('response', ({ statusCode }) => resolve(statusCode)));
    call.write(body.subarray(0, 400_000));
    expect(await status).toBe(413);
    call.destroy();
  });
});

describe('the inputs of a job at a gitlab-runner', () => {
  it.each([
    [false, 0o444],
    [true, 0o644],
  ])('are served as the artifact of a dependency, writable: %s', async (writable, mode) => {
    const spec = { inputs: { folders: ['a'], writable } };
    const { core, job, ask } = await withJob(spec);
    core.hostedTrees.materialise = async (_parts, folder) => {
      await mkdir(folder);
      await writeFile(join(folder, 'in'), 'put');
      await chmod(join(folder, 'in'), 0o444);
    };
    expect(job).toMatchObject({ dependencies: [{ id: job.id, token: job.token, artifacts_file: {} }] });
    const path = `/api/v4/jobs/${job.id}/artifacts?direct_download=true`;
    const { status, bytes } = await ask('GET', path, { headers: { 'job-token': job.token } });
    expect(status).toBe(200);
    const folder = await tempFolder();
    await writeFile(join(folder, 'zip'), bytes);
    await mkdir(join(folder, 'to'));
    await unzip(join(folder, 'zip'), join(folder, 'to'), LIMITS);
    expect(await readFile(join(folder, 'to', 'in'), 'utf8')).toBe('put');
    expect((await lstat(join(folder, 'to', 'in'))).mode & 0o777).toBe(mode);
    await expect.poll(() => readdir(join(HOSTED_FOLDER, 'hosted', 'files'))).toEqual([]);
  });
});

describe('an archive', () => {
  it('preserves files, executables, empty folders and links', async () => {
    const folder = await tempFolder();
    const from = join(folder, 'from');
    const to = join(folder, 'to');
    await mkdir(join(from, 'empty'), { recursive: true });
    await mkdir(to);
    await writeFile(join(from, 'run'), '#!/bin/sh\n');
    await chmod(join(from, 'run'), 0o555);
    await symlink('run', join(from, 'link'));
    await writeFile(join(folder, 'zip'), await buffer((await zipFolder(from))()));
    await unzip(join(folder, 'zip'), to, LIMITS);
    expect((await readdir(to)).toSorted()).toEqual(['empty', 'link', 'run']);
    expect((await lstat(join(to, 'run'))).mode & 0o111).toBe(0o111);
    expect(await readlink(join(to, 'link'))).toBe('run');
  });

  it('is never extracted through one of its symbolic links', async () => {
    const folder = await tempFolder();
    const outside = join(folder, 'outside');
    await mkdir(outside);
    await mkdir(join(folder, 'to'));
    const archive = await zipWith((zip) => {
      zip.addBuffer(Buffer.from(outside), 'd', { mode: 0o120777 });
      zip.addBuffer(Buffer.from('x'), 'd/file');
      zip.addBuffer(Buffer.from('x'), 'd/link', { mode: 0o120777 });
    });
    await writeFile(join(folder, 'zip'), archive);
    await unzip(join(folder, 'zip'), join(folder, 'to'), LIMITS);
    expect(await readlink(join(folder, 'to', 'd'))).toEqual(outside);
    expect(await readdir(outside)).toEqual([]);
  });
});
