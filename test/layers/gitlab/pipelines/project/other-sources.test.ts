import { once } from 'node:events';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { git } from '../../../../../node/client/git.ts';
import type { RepositoryFiles } from '../../../../../layers/gitlab/pipelines/config/config.ts';
import {
  openOtherSources,
  type OtherSourcesOptions,
} from '../../../../../layers/gitlab/pipelines/project/other-sources.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';

const TOO_BIG = Buffer.alloc(LIMITS.pipelineFileBytes + 1);
const folder = await makeTempFolder('other-sources');
const clone = join(folder.path, 'g/p.git');

beforeAll(async () => {
  await git(folder.path, ['init', clone]);
  await git(clone, ['config', 'uploadpack.allowFilter', 'true']);
  await writeFile(join(clone, 'big.yml'), TOO_BIG);
  for (const version of ['1.9.0', '1.10.0', '2.0.0', '3.0.0-rc']) {
    await writeFile(join(clone, 'a.yml'), version);
    await git(clone, ['add', '.']);
    await git(clone, [
      '-c',
      'user.name=a',
      '-c',
      'user.email=a@example.test',
      'commit',
      '--no-gpg-sign',
      '-m',
      version,
    ]);
    await git(clone, ['update-ref', `refs/tags/${version}`, 'HEAD']);
  }
  await writeFile(join(clone, 'a.yml'), 'uncommitted');
});
afterAll(() => folder.remove());

function open(options: Partial<OtherSourcesOptions>): ReturnType<typeof openOtherSources> {
  return openOtherSources({ allowed: [], server: null, folders: {}, ...options }, { TMPDIR: folder.path });
}

async function serve(answer: RequestListener): Promise<{ host: string; url: string; requests: unknown[] }> {
  const requests: unknown[] = [];
  const server = createServer(answer).on('request', ({ url }) => requests.push(url));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { host, url: `http://${host}/`, requests };
}

async function versionOf(repository: Promise<RepositoryFiles>): Promise<string> {
  return String(await (await repository).read('a.yml'));
}

test('fetches a remote file once, through redirects', async () => {
  const { url, requests } = await serve(({ url }, response) =>
    response.writeHead(url === '/' ? 302 : 200, { location: '/b' }).end(url),
  );
  await using sources = open({ allowed: ['127.0.0.1'] });
  expect([await sources.remote(url), await sources.remote(url)].map(String)).toEqual(['/b', '/b']);
  expect(requests).toEqual(['/', '/b']);
});

test('does not contact a host that is not allowed, even after a redirect', async () => {
  const other = await serve((_, response) => response.end());
  const own = await serve(({ url = '' }, response) =>
    response.writeHead(302, { location: other.url + url.slice(1) }).end(),
  );
  await using sources = open({ allowed: [own.host], server: own.url });
  await using elsewhere = open({ server: other.url });
  await expect(sources.remote(other.url)).rejects.toThrow('--allow-include 127.0.0.1');
  await expect(sources.remote(own.url)).rejects.toThrow('--allow-include 127.0.0.1');
  await expect(sources.project('g/p', null)).rejects.toThrow('302');
  await expect(elsewhere.project('g/p', null)).rejects.toThrow('--allow-include 127.0.0.1');
  await expect(elsewhere.component(other.host, 'g/p', '1')).rejects.toThrow('--include-project g/p=DIR');
  expect(other.requests).toEqual([]);
});

test.each([
  [404, 'HTTP status 404'],
  [302, 'redirected more than 10 times'],
  [200, 'pipelineFileBytes'],
])('rejects a big response with the status %i', async (status, message) => {
  const { host, url } = await serve((_, response) => response.writeHead(status, { location: '/' }).end(TOO_BIG));
  await using sources = open({ allowed: [host] });
  await expect(sources.remote(url)).rejects.toThrow(message);
});

test('closing ends a fetch that gets no answer', async () => {
  const asked = Promise.withResolvers<unknown>();
  const { host, url } = await serve(asked.resolve);
  const sources = open({ allowed: [host] });
  const fetched = sources.remote(url);
  await asked.promise;
  await sources[Symbol.asyncDispose]();
  await expect(fetched).rejects.toThrow('aborted');
});

test("fetches projects and components with the user's settings of git, and removes them afterwards", async () => {
  const { host, url } = await serve((_, response) => response.writeHead(404).end());
  vi.stubEnv('GIT_CONFIG_COUNT', '1');
  vi.stubEnv('GIT_CONFIG_KEY_0', `url.file://${folder.path}/.insteadOf`);
  vi.stubEnv('GIT_CONFIG_VALUE_0', url);
  onTestFinished(() => void vi.unstubAllEnvs());
  {
    await using sources = open({ allowed: [host], server: url });
    expect(await versionOf(sources.project('g/p', null))).toBe('3.0.0-rc');
    expect(await versionOf(sources.component(host, 'g/p', '1'))).toBe('1.10.0');
    const project = await sources.project('g/p', null);
    expect(await project.paths()).toEqual(['a.yml', 'big.yml']);
    expect(await project.read('b.yml')).toBeNull();
    await expect(project.read('big.yml')).rejects.toThrow('pipelineFileBytes');
    await expect(sources.project('g/p', 'none')).rejects.toThrow('project `g/p` could not be fetched');
    await expect(sources.project('g/p', '--all')).rejects.toThrow('not a valid reference');
    await expect(sources.project('g/../g/p', null)).rejects.toThrow('not the path of a project');
  }
  expect(await readdir(folder.path)).toEqual(['g']);
});

test('a clone stands for a project: its working copy, or the commit of a ref', async () => {
  await using sources = open({ folders: { 'g/p': clone } });
  expect(await versionOf(sources.project('g/p', null))).toBe('uncommitted');
  expect(await versionOf(sources.project('g/p', '1.9.0'))).toBe('1.9.0');
  expect(await versionOf(sources.component('example.test', 'g/p', '~latest'))).toBe('2.0.0');
  await expect(sources.project('g/p', 'none')).rejects.toThrow('reference `none` does not exist');
  await expect(sources.project('g/q', null)).rejects.toThrow('--include-project g/q=DIR');
});

test('a plain folder stands for every ref of a project, and for the templates', async () => {
  const templates = join(folder.path, 'g/lib/gitlab/ci/templates');
  await mkdir(templates, { recursive: true });
  await writeFile(join(templates, 'a.yml'), 'plain');
  await using sources = open({ folders: { 'g/p': templates, 'gitlab-org/gitlab': join(folder.path, 'g') } });
  expect(await versionOf(sources.project('g/p', 'v7'))).toBe('plain');
  expect(String(await sources.template('a.yml'))).toBe('plain');
  await expect(sources.template('../a.yml')).rejects.toThrow('not a valid location');
});
