import { hash } from 'node:crypto';
import { existsSync, globSync, readFileSync, renameSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { describeAt, type ScannedFile, scanFolder } from '../../../node/blobs/trees/scan-folder.ts';
import { type KnownDigests, treeOf } from '../../../node/blobs/trees/tree-of-folder.ts';
import { DigestCache, SMALL_FOLDER_BYTES } from '../../../node/client/digest-cache.ts';
import { hidesChanges } from '../../../node/platform/fs/change-times.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const LATER = Date.now() + 24 * 60 * 60 * 1000;

async function folderWithCache() {
  const files = { 'in/file': 'one', 'in/large': Buffer.alloc(SMALL_FOLDER_BYTES), other: 'two' };
  const { path, write } = await projectFolder(files);
  const folder = join(path, 'in');
  const file = join(path, 'in/file');
  for (const name of Object.keys(files)) utimesSync(join(path, name), 1, 1);
  const open = (now: number, of = folder) =>
    DigestCache.open({ env: { XDG_CACHE_HOME: path }, use: 'input', folder: of, now });
  /** Also checks the digests. @returns the paths of the files that were read */
  const hashFolder = async (now = LATER): Promise<readonly string[]> => {
    const cache = await open(now);
    const read: string[] = [];
    const known: KnownDigests = {
      ofFile: (one) => cache.ofFile(one),
      addFile(one, digest) {
        read.push(one.path);
        cache.addFile(one, digest);
      },
    };
    const tree = await treeOf(scanFolder(folder), { known });
    expect(tree.root).toEqual((await treeOf(scanFolder(folder))).root);
    await cache.save();
    return read;
  };
  return { path, file, write, open, hashFolder, caches: () => globSync(join(path, 'quorate/digests/*')) };
}

describe.skipIf(hidesChanges(tmpdir()))('the cache of digests', () => {
  it('spares reading a file until it is replaced, even by one of the same size and time', async () => {
    const { path, file, hashFolder } = await folderWithCache();
    expect(await hashFolder()).toEqual(['file', 'large']);
    expect(await hashFolder()).toEqual([]);
    renameSync(join(path, 'other'), file);
    expect(await hashFolder()).toEqual(['file']);
    expect(await hashFolder()).toEqual([]);
  });

  it('notices a file that was overwritten and got its time back', async () => {
    const { file, hashFolder } = await folderWithCache();
    await hashFolder();
    const before = statSync(file).ctimeMs;
    await waitUntil('the clock of the file system has advanced', () => {
      writeFileSync(file, 'new');
      utimesSync(file, 1, 1);
      return statSync(file).ctimeMs >= before + 1 || null;
    });
    expect(await hashFolder()).toEqual(['file']);
  });

  it('does not remember a file that could still change within the same tick', async () => {
    const now = Date.now();
    const { hashFolder } = await folderWithCache();
    await hashFolder(now);
    expect(await hashFolder()).toEqual(['file', 'large']);
  });

  it.each([{ inode: 0 }, { ctimeMs: 0 }])('does not remember files of a file system with %o', async (lacking) => {
    const { path, open } = await folderWithCache();
    const scanned = describeAt(join(path, 'in/large'), 'large') as ScannedFile;
    const file = { ...scanned, stamp: { ...scanned.stamp!, ...lacking } };
    const cache = await open(LATER);
    cache.addFile(file, { function: 'sha256', hash: hash('sha256', ''), size: file.size });
    await cache.save();
    expect((await open(LATER)).ofFile(file)).toBeUndefined();
  });

  it.runIf(process.platform === 'linux')('does not remember files of a folder in tmpfs', async () => {
    const { path, open } = await folderWithCache();
    const file = describeAt(join(path, 'in/large'), 'large') as ScannedFile;
    const cache = await open(LATER, '/dev');
    cache.addFile(file, { function: 'sha256', hash: hash('sha256', ''), size: file.size });
    await cache.save();
    expect((await open(LATER, '/dev')).ofFile(file)).toBeUndefined();
  });

  it('is ignored if it is damaged', async () => {
    const { hashFolder, caches } = await folderWithCache();
    await hashFolder();
    const [stored = ''] = caches();
    writeFileSync(stored, readFileSync(stored, 'utf8').replace(hash('sha256', 'one'), hash('sha256', 'two')));
    expect(await hashFolder()).toEqual(['file', 'large']);
  });

  it('is kept for a limited number of large folders, and replaces that of version 0.4', async () => {
    const { path, write, open, caches } = await folderWithCache();
    write({ 'quorate/test-digests/old': '' });
    const remember = async (folder: string, size: number): Promise<void> => {
      const cache = await open(LATER, folder);
      cache.addContent('key', { function: 'sha256', hash: hash('sha256', ''), size });
      await cache.save();
    };
    await remember('small', 1);
    expect(caches()).toEqual([]);
    for (let at = 0; at < 40; at += 1) await remember(`large-${at}`, SMALL_FOLDER_BYTES);
    expect(caches()).toHaveLength(32);
    expect(existsSync(join(path, 'quorate/test-digests'))).toBe(false);
  });
});
