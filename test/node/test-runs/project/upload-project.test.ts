import { hash } from 'node:crypto';
import { globSync, readFileSync, renameSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { DigestCache } from '../../../../node/test-runs/project/upload-project.ts';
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
