import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { copyFileSync, globSync, readFileSync, renameSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { describeAt } from '../../../../node/blobs/trees/scan-folder.ts';
import { modificationTime } from '../../../../node/blobs/trees/file-kinds.ts';
import { DigestCache, listBytecode } from '../../../../node/test-runs/project/upload-project.ts';
import { needs } from '../../../support/needs/needs.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

const LATER = Date.now() + 24 * 60 * 60 * 1000;

async function fileWithCache() {
  const { path } = await projectFolder({ file: 'one', other: 'two' });
  const file = join(path, 'file');
  for (const name of ['file', 'other']) utimesSync(join(path, name), 1, 1);
  const isRead = async (now: number): Promise<boolean> => {
    const cache = await DigestCache.open({ XDG_CACHE_HOME: path }, path, now);
    const digest = { function: 'sha256', hash: hash('sha256', readFileSync(file)), size: 3 } as const;
    let wasRead = false;
    expect(await cache.digestOf(file, async () => ((wasRead = true), digest))).toEqual(digest);
    await cache.save();
    return wasRead;
  };
  return { path, file, isRead };
}

describe('the cache of digests', () => {
  it('spares reading a file until it is replaced, even by one of the same size and time', async () => {
    const { path, file, isRead } = await fileWithCache();
    expect([await isRead(LATER), await isRead(LATER)]).toEqual([true, false]);
    renameSync(join(path, 'other'), file);
    expect([await isRead(LATER), await isRead(LATER)]).toEqual([true, false]);
  });

  it('does not remember a file that could still change within the same tick', async () => {
    const now = Date.now();
    const { isRead } = await fileWithCache();
    expect([await isRead(now), await isRead(LATER)]).toEqual([true, true]);
  });

  it('is ignored if it is damaged', async () => {
    const { path, isRead } = await fileWithCache();
    await isRead(LATER);
    const [stored = ''] = globSync(join(path, 'quorate/test-digests/*'));
    writeFileSync(stored, readFileSync(stored, 'utf8').replace(/.{8}$/, '00000000'));
    expect(await isRead(LATER)).toBe(true);
  });
});

it(
  'sends bytecode that Python accepts in a job, and none that is stale or could become so',
  needs('python'),
  async () => {
    const project = await projectFolder({});
    const python = (code: string, folder = '.'): string =>
      execFileSync('python3', ['-ESc', code], { cwd: join(project.path, folder), encoding: 'utf8' }).trim();
    const folder = python('import sys; print("lib/python%d.%d/site-packages" % sys.version_info[:2])');
    const paths = [`${folder}/kept.py`, `${folder}/edited.py`] as const;
    const write = (path: string, text: string, time: number): void => {
      project.write({ [path]: `print("${text}")` });
      utimesSync(join(project.path, path), time, time);
    };
    for (const path of paths) write(path, 'old', 1);
    python('import kept, edited', folder);
    const files = { root: project.path, corrections: { environments: [{}] } };
    const request = { files, env: { XDG_CACHE_HOME: project.path }, workers: {}, framework: {} };
    const entries = paths.map((path) => describeAt(join(project.path, path), path));
    const list = (changes = {}) => listBytecode({ ...request, ...changes } as never, entries, project.path);
    expect(await list()).toHaveLength(2);
    expect(await list({ workers: { prepare: {} } })).toEqual([]);
    expect(await list({ framework: { build: {} } })).toEqual([]);
    write(paths[1], 'new', 2);
    for (const entry of await list())
      if (entry.kind === 'file') copyFileSync(entry.source, join(project.path, entry.path));
    // Another text of the same size shows whether the source is compiled.
    for (const path of paths) write(path, 'new', modificationTime('shared'));
    expect(python('import kept, edited', folder)).toBe('old\nnew');
  },
);
