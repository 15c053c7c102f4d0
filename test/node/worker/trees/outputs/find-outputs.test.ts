import { mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { findOutputs } from '../../../../../node/worker/trees/outputs/find-outputs.ts';
import { PLAIN_INSPECTOR } from '../../../../../node/worker/trees/outputs/inspector.ts';
import { treeOf } from '../../../../../node/blobs/trees/tree-of-folder.ts';
import { makeTempFolder, type TempFolder } from '../../../../support/temp-folder.ts';

let temp: TempFolder;
const work = (): string => join(temp.path, 'work');
const outputs = (): string => join(temp.path, 'outputs');

beforeEach(async () => {
  temp = await makeTempFolder('outputs');
  await mkdir(work());
  await mkdir(outputs());
});
afterEach(() => temp.remove());

async function write(...paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    await mkdir(dirname(join(temp.path, path)), { recursive: true });
    await writeFile(join(temp.path, path), path);
  }
}

async function found(...patterns: readonly string[]): Promise<readonly string[]> {
  const entries = await Array.fromAsync(findOutputs({ work: work(), outputs: outputs(), patterns }));
  return entries.map(({ path, kind }) => (kind === 'directory' ? `${path}/` : path));
}

describe('the outputs of a job', () => {
  it('have relative links to each other, because their folder is removed', async () => {
    await write('work/out/deep/a', 'outputs/b');
    const links = { to: 'work/out/deep/a', up: 'work/out', kept: 'outputs/b', root: 'work' };
    for (const [name, to] of Object.entries(links)) await symlink(join(temp.path, to), join(work(), 'out/deep', name));
    await symlink('/bin/sh', join(work(), 'out/deep/shell'));
    await symlink(join(temp.path, 'work-other'), join(work(), 'out/deep/other'));
    const entries = await Array.fromAsync(findOutputs({ work: work(), outputs: outputs(), patterns: ['out'] }));
    const targets = entries.flatMap((entry) => (entry.kind === 'symlink' ? [[entry.path, entry.target]] : []));
    expect(Object.fromEntries(targets)).toEqual({
      'out/deep/to': 'a',
      'out/deep/up': '..',
      'out/deep/kept': '../../b',
      'out/deep/root': '../..',
      'out/deep/shell': '/bin/sh',
      'out/deep/other': join(temp.path, 'work-other'),
    });
  });

  it('are empty when no pattern is given and nothing was left', async () => {
    await write('work/a');
    expect(await found()).toEqual([]);
  });

  it.each<[string, readonly string[]]>([
    ['dist', ['dist/', 'dist/.hidden', 'dist/a.js', 'dist/sub/', 'dist/sub/b.js']],
    ['./dist/', ['dist/', 'dist/.hidden', 'dist/a.js', 'dist/sub/', 'dist/sub/b.js']],
    ['dist/a.js', ['dist/a.js']],
    ['dist/*.js', ['dist/a.js']],
    ['dist/**/*.js', ['dist/a.js', 'dist/sub/b.js']],
    ['**/*.xml', ['reports/one.xml', 'top.xml']],
    ['*.xml', ['top.xml']],
    ['d*', ['dist/', 'dist/.hidden', 'dist/a.js', 'dist/sub/', 'dist/sub/b.js']],
    ['{reports,dist}/*.{xml,js}', ['dist/a.js', 'reports/one.xml']],
    ['what[is]this', ['what[is]this']],
    ['missing', []],
    ['missing/*.xml', []],
    ['top.xml/inside', []],
    [
      '.',
      [
        'dist/',
        'dist/.hidden',
        'dist/a.js',
        'dist/sub/',
        'dist/sub/b.js',
        'reports/',
        'reports/one.xml',
        'top.xml',
        'what[is]this',
      ],
    ],
  ])('match the path or pattern: %s', async (pattern, expected) => {
    await write('work/dist/a.js', 'work/dist/.hidden', 'work/dist/sub/b.js', 'work/reports/one.xml', 'work/top.xml');
    await write('work/what[is]this');
    expect(await found(pattern)).toEqual(expected);
  });

  it('appear only once, however often they are named', async () => {
    await write('work/dist/a', 'work/dist/b');
    expect(await found('dist/a', 'dist', 'dist/*')).toEqual(['dist/', 'dist/a', 'dist/b']);
    expect(await found('dist/b', '**/a', '.')).toEqual(['dist/', 'dist/a', 'dist/b']);
  });

  it('are found in one walk, whatever the number of patterns', async () => {
    await write(...Array.from({ length: 50 }, (_, at) => `work/deep/${at}/file${at}.txt`));
    const patterns = Array.from({ length: 50 }, (_, at) => `**/file${at}.txt`);
    const { listed, paths } = await foundByListing(...patterns, 'deep/*/none', 'deep/7');
    expect(paths.length).toBe(51);
    expect(listed.length).toBe(53);
    expect(new Set(listed).size).toBe(53);
  });

  it('are not searched for in folders that are deeper than any pattern', async () => {
    await write('work/main.o', 'work/src/lib/a.o', 'work/out/deep/b');
    const { listed, paths } = await foundByListing('*.o', 'out');
    expect(paths).toEqual(['main.o', 'out', 'out/deep', 'out/deep/b']);
    expect(listed).toEqual([work(), join(work(), 'out'), join(work(), 'out/deep'), outputs()]);
  });

  async function foundByListing(...patterns: readonly string[]) {
    const listed: string[] = [];
    const list = (folder: string, path: string) => {
      listed.push(folder);
      return PLAIN_INSPECTOR.list(folder, path);
    };
    const all = findOutputs({ work: work(), outputs: outputs(), patterns }, { ...PLAIN_INSPECTOR, list });
    return { listed, paths: (await Array.fromAsync(all)).map(({ path }) => path) };
  }

  it('include the contents of QUORATE_OUTPUTS', async () => {
    await write('work/dist/a', 'outputs/dist/b', 'outputs/c');
    expect(await found('dist')).toEqual(['dist/', 'dist/a', 'c', 'dist/b']);
  });

  it('cannot contain two files with the same path', async () => {
    await write('work/a', 'outputs/a');
    await expect(found('a')).rejects.toMatchObject({ code: 'invalidTree' });
  });

  it('never follow a symbolic link out of the work folder, but keep the link', async () => {
    await write('secret/key', 'secret/deep/key');
    await symlink('../secret', join(work(), 'out'));
    expect(await found('out')).toEqual(['out']);
    expect(await found('out/missing', '**/key')).toEqual([]);
    expect(await found('*')).toEqual(['out']);
    expect(await found('out/*', 'out/deep/*')).toEqual([]);
    for (const pattern of ['out/key', 'out/deep'])
      await expect(found(pattern)).rejects.toMatchObject({
        message: expect.stringMatching(/leads out of the work folder/),
      });
  });

  it('are found through a symbolic link within the work folder', async () => {
    await write('work/build-7/app', 'work/build-7/lib/a.so', 'work/build-7/notes');
    await symlink('build-7', join(work(), 'latest'));
    await symlink('latest/lib', join(work(), 'lib'));
    expect(await found('latest/app', 'latest/lib')).toEqual(['latest/app', 'latest/lib/', 'latest/lib/a.so']);
    expect(await found('lib/*.so', 'lib/*', 'latest/missing')).toEqual(['lib/a.so']);
    expect(await found('latest', 'build-7', 'latest/app')).toEqual(await found('latest', 'build-7'));
    expect(await found('latest', 'latest/app')).toEqual(['latest', 'build-7/app']);
  });

  it('fail when a match cannot be kept, but not because of other entries', async () => {
    await write('work/a.txt');
    const server = createServer().listen(join(work(), 'socket'));
    onTestFinished(() => void server.close());
    await new Promise((resolve) => server.once('listening', resolve));
    expect(await found('*.txt')).toEqual(['a.txt']);
    const all = findOutputs({ work: work(), outputs: outputs(), patterns: ['*'] });
    await expect(treeOf(all)).rejects.toMatchObject({
      code: 'invalidTree',
      message: expect.stringMatching(/socket is a socket/),
    });
  });

  it('are empty when the job has replaced a folder with a link or removed it', async () => {
    await write('elsewhere/secret');
    for (const folder of [work(), outputs()]) {
      await rm(folder, { recursive: true });
      await symlink(join(temp.path, 'elsewhere'), folder);
    }
    expect(await found('.', '*', 'secret')).toEqual([]);
    for (const folder of [work(), outputs()]) await rm(folder);
    expect(await found('.', '*', 'secret')).toEqual([]);
  });
});
