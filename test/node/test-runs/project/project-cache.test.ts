import { hash } from 'node:crypto';
import { readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { DependencyStore, UNUSED_MS } from '../../../../node/test-runs/project/project-cache.ts';
import { DigestCache } from '../../../../node/test-runs/project/upload-project.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

const USES: Readonly<Record<string, (path: string) => Promise<unknown>>> = {
  'test-dependencies': (path) => DependencyStore.open(path, { XDG_CACHE_HOME: path }, path),
  async 'test-digests'(path) {
    const cache = await DigestCache.open({ XDG_CACHE_HOME: path }, path, Date.now() + UNUSED_MS);
    await cache.digestOf(join(path, 'file'), async () => ({ function: 'sha256', hash: hash('sha256', ''), size: 0 }));
    await cache.save();
  },
};

describe.each(Object.entries(USES))('the cache %s', (cache, use) => {
  /** @returns the positions of the other projects that remain after a run */
  async function remaining(agesMs: readonly number[]): Promise<readonly number[]> {
    const { path, write } = await projectFolder({ file: '' });
    const folder = join(path, 'quorate', cache);
    for (const [at, ageMs] of agesMs.entries()) {
      write({ [`quorate/${cache}/other-${at}`]: '' });
      utimesSync(join(folder, `other-${at}`), new Date(), new Date(Date.now() - ageMs));
    }
    await use(path);
    return [...agesMs.keys()].filter((at) => readdirSync(folder).includes(`other-${at}`));
  }
  const length = LIMITS.testCachedProjects + 2;

  it('keeps only the most recent projects', async () => {
    const agesMs = Array.from({ length }, (_, at) => (at + 2) * UNUSED_MS);
    expect(await remaining(agesMs)).toEqual([...agesMs.keys()].slice(0, LIMITS.testCachedProjects - 1));
  });

  it('keeps what other runs may be using, and nothing that has expired', async () => {
    expect(await remaining(Array.from({ length }, () => 0))).toHaveLength(length);
    expect(await remaining([2 * LIMITS.testHistoryTtlMs])).toEqual([]);
  });
});
