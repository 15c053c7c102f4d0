import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, lstat, mkdir, readdir, readFile, readlink, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { answerJson } from '../../../../support/command-line/fake-api.ts';
import { cleanEnvironment } from '../../../../support/nodes/node-process.ts';
import { QUORATE } from '../../../../support/nodes/program.ts';
import { FakeBlobs } from '../../../server/http/fake-blobs.ts';
import { FakeCore } from '../../../server/http/fake-core.ts';
import { serve } from '../../../server/http/serving.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();

/** The command line with a server whose blobs and state are in memory. */
async function useCaches() {
  const core = new FakeCore();
  core.replica.system({ kind: 'raiseLevel', level: 2 });
  core.addToken('qt_test', ['blobs:read', 'blobs:write', 'jobs:write']);
  const blobs = new FakeBlobs();
  blobs.add(Buffer.alloc(0));
  const { port } = await serve(core, { blobs });
  const cache = (...args: readonly string[]) =>
    cli.quorate(['cache', ...args], '', { QUORATE_URL: `http://127.0.0.1:${port}` });
  const source = join(cli.folder, 'source');
  const target = join(cli.folder, 'target');
  await mkdir(join(source, 'empty'), { recursive: true });
  await writeFile(join(source, 'größe "1".txt'), 'content');
  await writeFile(join(source, 'none'), '');
  return { core, blobs, cache, source, target };
}

describe('quorate cache', () => {
  it('stores a folder and restores it with its links and permissions', async () => {
    const { cache, source, target } = await useCaches();
    await writeFile(join(source, 'run'), '#!/bin/sh');
    await chmod(join(source, 'run'), 0o755);
    await writeFile(join(source, 'key'), 'secret');
    await chmod(join(source, 'key'), 0o600);
    await symlink('../run', join(source, 'empty', 'link'));
    expect(await cache('put', 'deps', source)).toMatchObject({ code: 0, stdout: 'deps stored, 22B\n' });
    expect(await cache('get', 'deps', '-o', target)).toEqual({ code: 0, stdout: 'deps\n', stderr: '' });
    expect(await readFile(join(target, 'größe "1".txt'), 'utf8')).toBe('content');
    expect(await readlink(join(target, 'empty', 'link'))).toBe('../run');
    expect((await lstat(join(target, 'run'))).mode & 0o100).toBe(0o100);
    expect((await lstat(join(target, 'key'))).mode & 0o777).toBe(0o600);
    expect((await lstat(join(target, 'none'))).size).toBe(0);
    expect(await cache('get', 'deps', '-o', target)).toMatchObject({ code: 2 });
  });

  it.each(['--all', "it's größe | #1", 'a\\b ../..', 'x'.repeat(512)])('accepts keys such as %s', async (key) => {
    const { cache, source, target } = await useCaches();
    expect((await cache('put', '--ttl', '2h', '--', key, source)).code).toBe(0);
    expect(await cache('get', '-o', target, '--', key)).toMatchObject({ code: 0, stdout: `${key}\n` });
    const { stdout } = await cache('list', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ name: key, ttl: '2h' });
    expect((await cache('remove', '--', key)).code).toBe(0);
    expect((await cache('remove', '--', key)).stderr).toContain('next: list the existing ones: quorate cache list');
  });

  it('finds another cache by a fallback, and says which', async () => {
    const { cache, source, target } = await useCaches();
    await cache('put', 'deps-1', source, '--project', 'web');
    const found = await cache('get', 'deps-2', '--project', 'web', '--fallback', 'x', '--fallback=deps-', '-o', target);
    expect(found).toMatchObject({ code: 0, stdout: 'deps-1\n' });
    const listed = await cache('get', 'deps-2', '--project', 'web', '--fallback', 'deps-');
    expect(listed).toMatchObject({ code: 0, stderr: 'quorate: found deps-1\n' });
    expect(listed.stdout).toMatch(/^SIZE +PATH\n7B +größe "1".txt\n/);
  });

  it('exits with 5 on a miss, or if it has lost a file, and leaves nothing behind', async () => {
    const { cache, blobs, source, target } = await useCaches();
    const none = await cache('get', 'deps', '-o', target);
    expect(none).toMatchObject({ code: 5, stdout: '' });
    expect(none.stderr).toBe('quorate: the project default has no cache with the name deps (notFound)\n');
    await cache('put', 'deps', source);
    blobs.stored.delete(new FakeBlobs().add(Buffer.from('content')));
    expect((await cache('get', 'deps', '-o', target)).code).toBe(5);
    expect(await readdir(cli.folder)).toEqual(['source']);
  });

  it.each([
    ['a file', ['put', 'deps', 'FILE'], 2],
    ['a key of two lines', ['put', 'a\nb', 'FOLDER'], 4],
    ['a key that is too long', ['put', 'x'.repeat(513), 'FOLDER'], 4],
    ['a lifetime that is none', ['put', 'deps', 'FOLDER', '--ttl', 'soon'], 2],
  ])('refuses %s', async (_what, args, code) => {
    const { cache, source } = await useCaches();
    const paths: Readonly<Record<string, string>> = { FILE: join(source, 'none'), FOLDER: source };
    expect((await cache(...args.map((arg) => paths[arg] ?? arg))).code).toBe(code);
  });

  it('leaves nothing behind when it is interrupted', async () => {
    const { blobs, cache, core, source } = await useCaches();
    await cache('put', 'deps', source);
    const [found] = [...core.replica.state.names.values()];
    const begun = Promise.withResolvers<void>();
    cli.api.handler = ({ path }, response) => {
      if (path === '/v1/names/find') return answerJson(response, found);
      const bytes = blobs.stored.get(path.split('/').at(-1) ?? '');
      if (String(bytes) !== 'content') return response.end(bytes);
      response.write('con');
      begun.resolve();
    };
    const child = spawn(QUORATE, ['cache', 'get', 'deps', '-o', join(cli.folder, 'target')], {
      env: cleanEnvironment({ QUORATE_URL: cli.api.url }),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const exit = once(child, 'exit');
    const stderr = text(child.stderr);
    await begun.promise;
    child.kill('SIGINT');
    expect(await exit).toEqual([130, null]);
    expect(await stderr).toContain('(interrupted)');
    expect(await readdir(cli.folder)).toEqual(['source']);
  });
});
