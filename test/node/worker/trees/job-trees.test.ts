import { hash } from 'node:crypto';
import { chmod, chown, link, lstat, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type BlobName, type Digest, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import { type Directory, EMPTY_DIRECTORY, encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { buildTree, type TreeEntry } from '../../../../src/content/cas/tree.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { DiskJobTrees } from '../../../../node/worker/trees/job-trees.ts';
import { materialise, type TreeSource } from '../../../../node/worker/trees/inputs/materialise.ts';
import { readDirectory, readListed } from '../../../../node/blobs/trees/read-directory.ts';
import type { KeepOptions, TreeBlobs } from '../../../../node/blobs/api/job-trees.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { makeTempFolder, type TempFolder } from '../../../support/temp-folder.ts';
import { needs } from '../../../support/needs/needs.ts';

/** Blobs in memory, in the order in which they were put. */
class MemoryBlobs implements TreeBlobs {
  readonly stored = new Map<string, Uint8Array>();
  full = false;
  readonly checkDisk = async (): Promise<void> => undefined;

  async put({ hash: name }: BlobName, bytes: Uint8Array, options: KeepOptions): Promise<void> {
    expect(options).toEqual(KEPT);
    if (this.full) throw new Fault('diskFull', 'no room');
    expect(hash('sha256', bytes)).toBe(name);
    this.stored.set(name, bytes);
  }

  async putFile(name: BlobName, from: string, options: KeepOptions): Promise<void> {
    await this.put(name, await readFile(from), options);
  }

  readMany = (digests: readonly Digest[]) => Promise.all(digests.map((digest) => readListed(this, digest)));
  readFolder = (name: BlobName): Promise<Uint8Array> => readDirectory(this, name);
  putMany: TreeBlobs['putMany'] = (blobs, options) =>
    Promise.all(blobs.map(({ name, bytes }) => this.put(name, bytes, options)));

  async open({ hash: name }: BlobName) {
    const bytes = this.stored.get(name);
    if (bytes === undefined) throw new Rejection('notFound', 'no such blob');
    return {
      size: bytes.length,
      stream: (async function* () {
        yield bytes;
      })(),
    };
  }
}

let temp: TempFolder;
let blobs: MemoryBlobs;
let trees: DiskJobTrees;
const KEPT: KeepOptions = { keepUntil: 1_000, acknowledge: 'durable' };
const OUTPUT_BYTES = 1000 * 1000;
const never = new AbortController().signal;
const path = (name: string): string => join(temp.path, name);

beforeEach(async () => {
  temp = await makeTempFolder('job-trees');
  blobs = new MemoryBlobs();
  trees = await DiskJobTrees.open(blobs, { filesFolder: path('files'), filesBytes: 1000, outputBytes: OUTPUT_BYTES });
  for (const folder of ['work', 'outputs']) await mkdir(path(folder));
});
afterEach(() => temp.remove());

const keep = (...patterns: readonly string[]) =>
  trees.keep({ work: path('work'), outputs: path('outputs'), patterns, ...KEPT });
const rootOf = (kept: { readonly rootDigest: string } | null): BlobName => parseName(kept?.rootDigest ?? '');

describe('the files of jobs', () => {
  it('can be passed from one job to another', async () => {
    await mkdir(path('work/dist'));
    await writeFile(path('work/dist/a'), 'text');
    await writeFile(path('outputs/run'), '#!/bin/sh\n');
    await chmod(path('outputs/run'), 0o755);
    const kept = await keep('dist');
    expect(kept).toMatchObject({ entries: 3, bytes: 14 });
    await trees.materialise(
      [
        { root: rootOf(kept), at: '' },
        { root: rootOf(kept), at: 'again' },
      ],
      path('made'),
      never,
    );
    expect((await readdir(path('made'), { recursive: true })).sort()).toEqual(
      ['again', 'again/dist', 'again/dist/a', 'again/run', 'dist', 'dist/a', 'run'].sort(),
    );
    expect(await readFile(path('made/dist/a'), 'utf8')).toBe('text');
    expect((await lstat(path('made/run'))).mode & 0o111).toBe(0o111);
  });

  it('are separate files for the next job, even if they are equal', async () => {
    for (const name of ['actual', 'expected']) await writeFile(path(`outputs/${name}`), '42');
    const root = rootOf(await keep());
    for (const folder of ['first', 'second']) {
      await trees.materialise([{ root, at: '' }], path(folder), never);
      const actual = await lstat(path(`${folder}/actual`));
      const expected = await lstat(path(`${folder}/expected`));
      expect(actual.ino).not.toBe(expected.ino);
      expect(actual).toMatchObject({ mode: expected.mode, mtimeMs: expected.mtimeMs });
    }
  });

  it('stay unreadable for other users', async () => {
    for (const mode of [0o600, 0o700, 0o640]) await writeFile(path(`outputs/${mode.toString(8)}`), 'key', { mode });
    await trees.materialise([{ root: rootOf(await keep()), at: '' }], path('made'), never);
    const modes = ['600', '700', '640'].map(async (name) => (await lstat(path(`made/${name}`))).mode & 0o777);
    expect(await Promise.all(modes)).toEqual([0o400, 0o500, 0o400]);
    // So the runner can give it to the user of the job without copying it.
    expect((await lstat(path('made/600'))).nlink).toBe(1);
  });

  it('are stored from hard links only if their user may read them', needs('root'), async () => {
    await writeFile(path('cached'), 'module');
    await chmod(path('cached'), 0o644);
    await writeFile(path('secret'), 'key', { mode: 0o600 });
    await link(path('cached'), path('work/module'));
    await link(path('secret'), path('work/key'));
    await writeFile(path('work/made-with-sudo'), 'x'.repeat(100_000), { mode: 0o600 });
    expect(await keep('*')).toMatchObject({ entries: 3 });
    await chown(path('work'), 1234, 1234);
    expect(await keep('module', 'made-with-sudo')).toMatchObject({ entries: 2 });
    await expect(keep('*')).rejects.toMatchObject({
      code: 'invalidTree',
      message: expect.stringMatching(/^key is a hard link/),
    });
    await chown(path('secret'), 1234, 1234);
    expect(await keep('*')).toMatchObject({ entries: 3 });
  });

  it('leave nothing when a blob is missing, even while others are still being created', async () => {
    await Promise.all(
      Array.from({ length: 3000 }, (_, at) => mkdir(path(`outputs/folder-${at}/within`), { recursive: true })),
    );
    await writeFile(path('outputs/file'), 'gone');
    const kept = await keep();
    blobs.stored.delete(digestOf(Buffer.from('gone')).hash);
    const making = trees.materialise([{ root: rootOf(kept), at: '' }], path('made'), never);
    await expect(making).rejects.toMatchObject({ code: 'notFound' });
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(await readdir(temp.path)).not.toContain('made');
  });

  it('are refused before any is created when there are too many, even if a small tree describes them', async () => {
    const stored = new Map<string, Uint8Array>();
    const add = (directory: Partial<Directory>): Digest => {
      const bytes = encodeDirectory({ ...EMPTY_DIRECTORY, ...directory });
      const digest = digestOf(bytes);
      stored.set(digest.hash, bytes);
      return digest;
    };
    let root = add({ symlinks: [{ name: 'x', target: 'y' }] });
    for (let depth = 0; depth < 100; depth += 1) {
      root = add({ directories: ['a', 'b'].map((name) => ({ name, digest: root })) });
    }
    const source: TreeSource = {
      read: async ({ hash: name }) => stored.get(name) ?? expect.unreachable(),
      expectRoom: () => expect.unreachable(),
      placeKnown: () => false,
      prefetch: async () => undefined,
      placeSmall: () => expect.unreachable(),
      placeLarge: () => expect.unreachable(),
    };
    const making = materialise([{ root, at: 'inputs' }], temp.path, source, never);
    await expect(making).rejects.toMatchObject({ code: 'tooLarge', details: { limit: { name: 'treeEntries' } } });
    expect(await readdir(temp.path)).not.toContain('inputs');
  });

  it('are empty when the job left nothing', async () => {
    expect(await keep('dist')).toBeNull();
    expect(blobs.stored.size).toBe(0);
  });

  it('are stored with each folder after its contents', async () => {
    await mkdir(path('work/a'));
    await writeFile(path('work/a/b'), 'text');
    const kept = await keep('a');
    expect([...blobs.stored.keys()].at(-1)).toBe(rootOf(kept).hash);
    expect([...blobs.stored.keys()].at(0)).toBe(hash('sha256', 'text'));
  });

  it('are not stored partially when the disk is full', async () => {
    await writeFile(path('work/a'), 'text');
    blobs.full = true;
    await expect(keep('a')).rejects.toMatchObject({ code: 'diskFull' });
  });

  it('leave no folder when one of their blobs is missing', async () => {
    await writeFile(path('work/a'), 'text');
    await writeFile(path('work/b'), 'more');
    const kept = await keep('*');
    blobs.stored.delete(hash('sha256', 'more'));
    await expect(trees.materialise([{ root: rootOf(kept), at: '' }], path('made'), never)).rejects.toMatchObject({
      code: 'notFound',
      message: expect.stringContaining(hash('sha256', 'more')) as string,
    });
    expect(await readdir(temp.path)).not.toContain('made');
    await expect(
      trees.materialise([{ root: { function: 'sha256', hash: 'ab'.repeat(32) }, at: '' }], path('made'), never),
    ).rejects.toMatchObject({ code: 'notFound' });
  });

  it('are refused when a folder has a wrong size for a file', async () => {
    await writeFile(path('work/a'), 'text');
    const kept = await keep('a');
    blobs.stored.set(hash('sha256', 'text'), Buffer.from('longer'));
    await expect(trees.materialise([{ root: rootOf(kept), at: '' }], path('made'), never)).rejects.toMatchObject({
      code: 'invalidTree',
    });
  });

  it('are refused when the root is not a folder', async () => {
    const bytes = Buffer.from('not a folder');
    const root = { function: 'sha256', hash: hash('sha256', bytes) } as const;
    blobs.stored.set(root.hash, bytes);
    await expect(trees.materialise([{ root, at: '' }], path('made'), never)).rejects.toMatchObject({
      code: 'invalidTree',
    });
  });

  it('are never created over existing files', async () => {
    const kept = await (async () => {
      await writeFile(path('work/a'), 'text');
      return keep('a');
    })();
    await expect(trees.materialise([{ root: rootOf(kept), at: '' }], path('work'), never)).rejects.toMatchObject({
      code: 'EEXIST',
    });
    expect(await readFile(path('work/a'), 'utf8')).toBe('text');
    expect(formatName(rootOf(kept))).toBe(kept?.rootDigest);
  });
});

describe('costs', () => {
  it('are one read for each level of folders and each batch of files, and none for a later job', async () => {
    const cached = await DiskJobTrees.open(
      Object.assign(blobs, { prefetchFolders: async ({ length }: readonly Digest[]) => void levels.push(length) }),
      { filesFolder: path('cached'), filesBytes: 1e9, outputBytes: 1e9 },
    );
    const levels = [] as number[];
    const batches = [] as number[];
    const { readMany } = blobs;
    blobs.readMany = (digests) => {
      batches.push(digests.length);
      return readMany(digests);
    };
    const entries = Array.from({ length: BLOB_LIMITS.batchBlobs + 10 }, (_, at): TreeEntry => {
      const digest = digestOf(Buffer.from(`${at}`));
      blobs.stored.set(digest.hash, Buffer.from(`${at}`));
      return { kind: 'file', path: `${at % 3}/${at % 12}/${at}`, digest, executable: false, mode: null };
    });
    const { root, directories } = buildTree(entries, digestOf);
    for (const [name, { bytes }] of directories) blobs.stored.set(name, bytes);
    const lay = (folder: string) => cached.materialise([{ root, at: '' }], path(folder), never);
    await Promise.all([lay('one'), lay('other')]);
    expect(levels.toSorted((a, b) => a - b)).toEqual([3, 3, 12, 12]);
    expect(batches.splice(0)).toEqual([BLOB_LIMITS.batchBlobs, 10]);
    await lay('later');
    expect(batches).toEqual([]);
    // The bytes were written once, for the cache and three jobs.
    expect((await lstat(path('later/2/11/23'))).nlink).toBe(4);
  });
});
