import { chmod, mkdir, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { InputSharing } from '../../../node/blobs/api/job-trees.ts';
import { MIN_LENT_INPUTS } from '../../../node/worker/trees/inputs/input-loans.ts';
import { DiskJobTrees } from '../../../node/worker/trees/job-trees.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { buildTree, type TreeEntry } from '../../../src/content/cas/tree.ts';
import type { JobCache } from '../../../src/jobs/caches.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { digestOf } from '../../support/digest-of.ts';
import { damagesIn, type FileDamage, inflict } from '../../support/file-damage.ts';
import { randomRuns } from '../../support/random-runs.ts';
import { sample } from '../blobs/support.ts';
import { memoryFolder } from '../server/storage/temp-folder.ts';
import { jobWith, never, openCaches } from '../worker/files/open-caches.ts';
import { TIMEOUT_MS } from './for-each-damage.ts';

const FILES = { small: sample(1, 100), large: sample(2, LIMITS.batchedBlobBytes + 1) };

async function expectFiles(folder: string): Promise<void> {
  for (const [name, bytes] of Object.entries(FILES))
    expect((await readFile(join(folder, name))).equals(bytes), name).toBe(true);
}

/**
 * Kept files are known by their inodes, so they are damaged where they are. As on a failing disk, they keep their mode
 * and their time of modification.
 */
async function inflictQuietly(folder: string, damage: FileDamage): Promise<void> {
  const path = join(folder, damage.file);
  const { mode, atime, mtime } = await stat(path);
  await chmod(path, 0o600);
  await inflict(folder, damage);
  await chmod(path, mode);
  await utimes(path, atime, mtime);
}

/**
 * Names of kept files are random, so each damage is chosen on a new machine.
 * @param fill runs a job on a new machine, and returns its kept files and how to run the next job
 */
async function forEachKeptDamage(fill: () => Promise<{ kept: string; runNext: () => Promise<void> }>): Promise<void> {
  for (let at = 0; ; at += 1) {
    const { kept, runNext } = await fill();
    const damage = (await damagesIn(kept, randomRuns(1)))[at];
    if (damage === undefined) return expect(at, 'the number of damages').toBeGreaterThan(0);
    await inflictQuietly(kept, damage);
    await expect(runNext(), JSON.stringify(damage)).resolves.toBeUndefined();
  }
}

describe('after a restart of its node, a job gets the right inputs', { timeout: TIMEOUT_MS }, () => {
  async function storeInputs(links: number) {
    const { blobs, fake } = await openCaches();
    const put = (bytes: Uint8Array) => {
      fake.add(Buffer.from(bytes));
      return digestOf(bytes);
    };
    const entries = Object.entries(FILES).map(([path, bytes]): TreeEntry => ({
      kind: 'file',
      path,
      digest: put(bytes),
      executable: false,
      mode: null,
    }));
    for (let at = 0; at < links; at += 1) entries.push({ kind: 'symlink', path: `link-${at}`, target: 'small' });
    const open = (folder: string) =>
      DiskJobTrees.open(blobs, { filesFolder: join(folder, 'inputs'), filesBytes: 2 ** 30, outputBytes: 0 });
    return { parts: [{ root: buildTree(entries, put).root, at: '' }], open };
  }

  test.for<InputSharing>(['shared', 'own', 'writable'])('from the kept files, as %s ones', async (sharing) => {
    const { parts, open } = await storeInputs(0);
    await forEachKeptDamage(async () => {
      const folder = await memoryFolder();
      const run = async (): Promise<void> => {
        const work = join(folder, 'work');
        await (await open(folder)).materialise(parts, work, never, sharing);
        await expectFiles(work);
        await rm(work, { recursive: true });
      };
      await run();
      return { kept: join(folder, 'inputs'), runNext: run };
    });
  });

  test.for(['own', 'writable'] as const)('in spite of a kept folder with %s files', async (sharing) => {
    const { parts, open } = await storeInputs(MIN_LENT_INPUTS.entries);
    await forEachKeptDamage(async () => {
      const folder = await memoryFolder();
      const run = async (): Promise<void> => {
        const work = join(folder, 'work');
        const trees = await open(folder);
        expect(await trees.lendInputs(parts, work, never, { loan: 'job', borrowers: '', sharing, owner: null })).toBe(
          true,
        );
        await expectFiles(work);
        await trees.takeBackInputs('job', work);
        await rm(work, { recursive: true });
      };
      await run();
      return { kept: join(folder, 'inputs-kept'), runNext: run };
    });
  });
});

describe('a job gets the right cache', { timeout: TIMEOUT_MS }, () => {
  async function fillCache(mode: NonNullable<JobCache['mode']>, nextBoot: string) {
    const machine = await openCaches();
    machine.core.replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
    const job = jobWith([{ key: 'k', path: 'deps', mode }]);
    const first = await machine.makeWork('first');
    await machine.caches.restore(job, first, never);
    await mkdir(join(first, 'deps'), { recursive: true });
    for (const [name, bytes] of Object.entries(FILES)) await writeFile(join(first, 'deps', name), bytes);
    expect(await machine.caches.store(job, first, 'succeeded')).toBeNull();
    expect(await readdir(machine.kept)).toHaveLength(1);
    const runNext = async (): Promise<void> => {
      const work = await machine.makeWork('next');
      await (await machine.start(nextBoot)).caches.restore(job, work, never);
      await expectFiles(join(work, 'deps'));
    };
    return { kept: machine.kept, runNext };
  }

  test.for(['both', 'resident'] as const)('in the mode %s after a reboot, even if the clock hides that', (mode) =>
    forEachKeptDamage(() => fillCache(mode, 'second')),
  );

  // No program can keep a file's time of change. Damage that does keep it is noticed only as above.
  test('if a program has damaged the kept folder', () => forEachKeptDamage(() => fillCache('both', 'first')));
});
