import { execFileSync } from 'node:child_process';
import { globSync, linkSync } from 'node:fs';
import { chmod, lstat, readdir, readFile, rm, truncate, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LIMITS } from '../../../../../src/base/limits.ts';
import type { Digest } from '../../../../../src/content/cas/digest.ts';
import type { DiskRoom } from '../../../../../node/platform/fs/disk-room.ts';
import type { InputSharing } from '../../../../../node/blobs/api/job-trees.ts';
import { type InputBlobs, InputFiles, type PlacedFile } from '../../../../../node/worker/trees/inputs/input-files.ts';
import { digestOf } from '../../../../support/digest-of.ts';
import { makeTempFolder, type TempFolder } from '../../../../support/temp-folder.ts';

const LARGE = 'x'.repeat(LIMITS.batchedBlobBytes + 1);
const never = new AbortController().signal;
let temp: TempFolder;
let written: string[];
const blobs = new Map<string, string>();

beforeEach(async () => {
  temp = await makeTempFolder('input-files');
  written = [];
});
afterEach(() => temp.remove());

function blob(text: string): Digest {
  const digest = digestOf(Buffer.from(text));
  blobs.set(digest.hash, text);
  return digest;
}

function read({ hash }: Digest): Buffer {
  const text = blobs.get(hash);
  if (text === undefined) throw new Error('no such blob');
  written.push(text);
  return Buffer.from(text);
}

const source: InputBlobs = {
  readMany: async (digests) => digests.map(read),
  areHere: async () => [],
  write: (digest, path) => writeFile(path, read(digest), { flag: 'wx' }),
};

function open(maxBytes = 1000, room?: () => DiskRoom, from: Partial<InputBlobs> = {}): Promise<InputFiles> {
  return InputFiles.open(join(temp.path, 'files'), { ...source, ...from }, { maxBytes, ...(room && { room }) });
}

async function placeAt(files: InputFiles, file: PlacedFile, sharing: InputSharing = 'shared', signal = never) {
  if (file.digest.size > LIMITS.batchedBlobBytes) await files.placeLarge(file, sharing, signal);
  else await files.placeSmall([file], sharing, signal);
}

let count = 0;
async function place(files: InputFiles, text: string, kind: 'plain' | 'executable' = 'plain'): Promise<string> {
  count += 1;
  const path = join(temp.path, `job-${count}`);
  await placeAt(files, { digest: blob(text), kind, path });
  return path;
}

async function kept(): Promise<readonly string[]> {
  return (await readdir(join(temp.path, 'files'), { recursive: true })).filter((name) => name.includes('/'));
}

describe('the files of inputs', () => {
  it('give way on a machine that has run out of space, the oldest first and no more than needed', async () => {
    let size = 1000;
    const files = await open(1000, () => ({
      free: size - 40 * globSync(join(temp.path, 'files/*/*')).length,
      total: 1000,
    }));
    for (const letter of 'abc') await place(files, letter.repeat(40));
    size = 150;
    await files.giveWay(70);
    expect(await kept()).toHaveLength(3);
    await files.giveWay(0);
    expect(await kept()).toEqual([expect.stringContaining(blob('c'.repeat(40)).hash)]);
  });

  it('stay within a limit that the file system does not show', async () => {
    const options = { maxBytes: Infinity, spaceBytes: 1.5 * LARGE.length };
    const files = await InputFiles.open(join(temp.path, 'files'), source, options);
    for (const letter of 'ab') await place(files, LARGE + letter);
    await expect(place(files, LARGE + LARGE)).rejects.toMatchObject({ code: 'diskFull' });
    expect(await kept()).toHaveLength(1);
  });

  it('are written once and linked for each job', async () => {
    const files = await open();
    const one = await place(files, 'text');
    const other = await place(files, 'text');
    expect(written).toEqual(['text']);
    expect(await readFile(other, 'utf8')).toBe('text');
    expect((await lstat(one)).ino).toBe((await lstat(other)).ino);
    expect((await lstat(one)).mode & 0o777).toBe(0o444);
  });

  it.each([
    ['small', 'text'],
    ['large', LARGE],
  ])('are copied for jobs that could change those of others: %s ones', async (_what, text) => {
    const files = await open(1e6);
    const one = join(temp.path, 'one');
    const other = join(temp.path, 'other');
    await placeAt(files, { digest: blob(text), kind: 'plain', path: one }, 'own');
    const { mode, mtimeMs } = await lstat(one);
    await chmod(one, 0o644);
    await writeFile(one, 'changed');
    await placeAt(files, { digest: blob(text), kind: 'plain', path: other }, 'own');
    const linked = await place(files, text);
    expect(await readFile(other, 'utf8')).toBe(text);
    expect(mode & 0o777).toBe(0o444);
    expect(mtimeMs).toEqual((await lstat(linked)).mtimeMs);
    expect(written).toEqual([text]);
    await expect(placeAt(files, { digest: blob(text), kind: 'plain', path: one }, 'own')).rejects.toMatchObject({
      code: 'EEXIST',
    });
  });

  it('need room for the copies, too', async () => {
    const room = { free: 1000, total: 1000 };
    const files = await open(1000, () => room);
    const all = async function* () {
      yield* [{ digest: blob('x'.repeat(20)), kind: 'plain' as const }];
    };
    room.free = 60;
    await expect(files.expectRoom(20, all(), 'own')).rejects.toMatchObject({ code: 'diskFull' });
    await files.expectRoom(20, all());
  });

  it('leave space on the disk: cached ones are removed first, and then others are refused', async () => {
    const room = { free: 1000, total: 1000 };
    const files = await open(1000, () => room);
    for (const text of ['one', 'two']) await place(files, text);
    room.free = 30;
    await place(files, 'three');
    expect(await kept()).toHaveLength(3);
    room.free = 28;
    await expect(place(files, 'four')).rejects.toMatchObject({ code: 'diskFull', causedBy: 'machine' });
    expect(await kept()).toEqual([]);
    expect(written).toEqual(['one', 'two', 'three']);
  });

  it('remove no cached ones for a file that would not fit without them either', async () => {
    const room = { free: 1000, total: 1000 };
    const files = await open(1000, () => room);
    for (const text of ['one', 'two']) await place(files, text);
    room.free = 30;
    await expect(place(files, 'more than eleven')).rejects.toMatchObject({ code: 'diskFull', causedBy: 'machine' });
    expect(await kept()).toHaveLength(2);
  });

  it('are refused together before the first is written if they do not fit', async () => {
    const room = { free: 1000, total: 1000 };
    const files = await open(1000, () => room);
    for (const text of ['12345', '67890']) await place(files, text);
    room.free = 30;
    const expectRoom = (...texts: readonly string[]): Promise<void> => {
      const wanted = texts.map((text) => ({ digest: blob(text), kind: 'plain' as const }));
      const most = texts.reduce((sum, text) => sum + text.length, 0);
      return files.expectRoom(most, ReadableStream.from(wanted));
    };
    // 5 bytes are free, and 5 more without the cached file that the job does not use.
    await expectRoom('12345', 'abcde', 'abcde', 'fghij');
    await expect(expectRoom('12345', 'abcde', 'fghijk')).rejects.toMatchObject({
      code: 'diskFull',
      message: expect.stringContaining('no room for 11 bytes'),
    });
    expect(await kept()).toEqual(expect.objectContaining({ length: 2 }));
    expect(written).toEqual(['12345', '67890']);
  });

  it('are stored separately for each executable bit', async () => {
    const files = await open();
    const plain = await place(files, 'text');
    const runs = await place(files, 'text', 'executable');
    expect((await lstat(runs)).mode & 0o777).toBe(0o555);
    expect((await lstat(plain)).mode & 0o777).toBe(0o444);
    expect(files.bytes).toBe(8);
  });

  it('are written once for concurrent requests', async () => {
    const files = await open();
    await Promise.all(Array.from({ length: 20 }, () => place(files, 'text')));
    expect(written).toEqual(['text']);
  });

  it.each<[string, (path: string) => Promise<void>]>([
    ['its bytes', async (path) => writeFile(path, 'evil')],
    ['its size', async (path) => writeFile(path, 'longer', { flag: 'a' })],
    ['its time', async (path) => utimes(path, 5, 5)],
  ])('are replaced when a job has changed %s', async (_what, change) => {
    const files = await open();
    const path = await place(files, 'text');
    await chmod(path, 0o644);
    await change(path);
    await chmod(path, 0o444);
    expect(await readFile(await place(files, 'text'), 'utf8')).toBe('text');
    expect(written).toEqual(['text', 'text']);
  });

  it.each([
    ['small', 'shared', ''],
    ['small', 'own', ''],
    ['large', 'shared', LARGE],
    ['large', 'own', LARGE],
  ] as const)('are replaced after cp -p of one of equal size: %s, %s', async (_what, sharing, padding) => {
    const files = await open(1e6);
    const target = await place(files, `${padding}good`);
    await chmod(target, 0o644);
    execFileSync('cp', ['-p', await place(files, `${padding}evil`), target]);
    const path = join(temp.path, 'next');
    await placeAt(files, { digest: blob(`${padding}good`), kind: 'plain', path }, sharing);
    expect((await readFile(path, 'utf8')).slice(-4)).toBe('good');
  });

  it('are not replaced because a job has read them', async () => {
    const files = await open();
    await readFile(await place(files, 'text'));
    await place(files, 'text');
    expect(written).toEqual(['text']);
  });

  it.each(['plain', 'executable'] as const)('are replaced when a job has changed the mode of one: %s', async (kind) => {
    const files = await open();
    const path = await place(files, 'text', kind);
    await chmod(path, 0o600);
    const next = await place(files, 'text', kind);
    expect((await lstat(next)).mode & 0o777).toBe(kind === 'plain' ? 0o444 : 0o555);
    // The job that changed it may still be running.
    expect((await lstat(path)).mode & 0o777).toBe(0o600);
  });

  it('are removed when they exceed the limit, least recently used first, but stay with jobs that use them', async () => {
    const files = await open(8);
    const first = await place(files, 'one!');
    await place(files, 'two!');
    await place(files, 'one!');
    await place(files, 'six!');
    expect(files.bytes).toBe(8);
    expect(await kept()).toHaveLength(2);
    await place(files, 'one!');
    expect(written).toEqual(['one!', 'two!', 'six!']);
    expect(await readFile(first, 'utf8')).toBe('one!');
  });

  it('may be larger than the limit', async () => {
    const files = await open(3);
    expect(await readFile(await place(files, 'text'), 'utf8')).toBe('text');
    await place(files, 'more');
    expect(files.bytes).toBe(4);
  });

  it('are reused by the next process, except for incomplete ones', async () => {
    await place(await open(), 'text');
    const [name = ''] = await kept();
    await writeFile(join(temp.path, 'files', `${name}.1.part`), 'te');
    const files = await open();
    expect(files.bytes).toBe(4);
    await place(files, 'text');
    expect(written).toEqual(['text']);
    expect(await kept()).toHaveLength(1);
  });

  it.each([
    ['small', 'text'],
    ['large', LARGE],
  ])('of an earlier process are used only if they still have their bytes: %s ones', async (_what, text) => {
    const path = await place(await open(1e6), text);
    await place(await open(1e6), text);
    expect(written).toHaveLength(1);
    // A power loss can keep the size and the time of a file without its bytes.
    const { mtime } = await lstat(path);
    await chmod(path, 0o644);
    await writeFile(path, Buffer.alloc(text.length));
    await chmod(path, 0o444);
    await utimes(path, mtime, mtime);
    expect((await readFile(await place(await open(1e6), text), 'utf8')) === text).toBe(true);
    expect(written).toHaveLength(2);
  });

  it.each<[InputSharing, number, number]>([
    ['own', 0o444, 2000],
    ['writable', 0o644, 2000],
    ['cache', 0o644, 1999],
  ])('are cached for %s copies only if they are on another machine', async (sharing, mode, year) => {
    const areHere = async (digests: readonly Digest[]) => digests.map(({ hash }) => blobs.get(hash) === 'here');
    const files = await open(1000, undefined, { areHere });
    const texts = ['here', 'far', 'far', 'here'];
    for (const job of ['first', 'second']) {
      const batch = texts.map((text, at) => ({
        digest: blob(text),
        kind: 'plain' as const,
        path: join(temp.path, job + at),
      }));
      await files.placeSmall(batch, sharing, never);
      for (const [at, { path }] of batch.entries()) {
        const stats = await lstat(path);
        expect(stats.nlink).toBe(1);
        expect(stats.mode & 0o777).toEqual(mode);
        expect(stats.mtime.getUTCFullYear()).toEqual(year);
        expect(await readFile(path, 'utf8')).toBe(texts[at]);
        if (sharing !== 'own') await writeFile(path, 'job');
      }
    }
    expect(written).toEqual(['here', 'far', 'here']);
  });

  it('are not created for a job that was aborted while they were read, but for one that waited for them', async () => {
    const stop = new AbortController();
    const readMany: InputBlobs['readMany'] = (digests) => source.readMany(digests).finally(() => stop.abort());
    const files = await open(1000, undefined, { readMany });
    const file = { digest: blob('text'), kind: 'plain', path: join(temp.path, 'stopped') } as const;
    const stopped = placeAt(files, file, 'shared', stop.signal);
    const waiting = place(files, 'text');
    await expect(stopped).rejects.toThrow('abort');
    expect(await readFile(await waiting, 'utf8')).toBe('text');
    expect(await readdir(temp.path)).not.toContain('stopped');
  });

  it('are refused with a wrong size, also if they are cached or occur twice', async () => {
    const files = await open();
    const right = { digest: blob('text'), kind: 'plain', path: join(temp.path, 'right') } as const;
    const wrong = { ...right, digest: { ...right.digest, size: 1 }, path: join(temp.path, 'wrong') };
    await expect(files.placeSmall([right, wrong], 'shared', never)).rejects.toMatchObject({ code: 'invalidTree' });
    await expect(placeAt(files, wrong)).rejects.toMatchObject({ code: 'invalidTree' });
  });

  it('leave nothing when the blob is unavailable, and are created once it is available', async () => {
    const files = await open();
    const digest = digestOf(Buffer.from('later'));
    await expect(placeAt(files, { digest, kind: 'plain', path: join(temp.path, 'x') })).rejects.toThrow('no such blob');
    expect(await kept()).toEqual([]);
    expect(await readFile(await place(files, 'later'), 'utf8')).toBe('later');
  });

  it('do not fail for a job because another one declares a wrong size', async () => {
    const digest = blob(LARGE);
    const files = await open(1e6, undefined, {
      write: (wanted, path) =>
        wanted.size === digest.size ? source.write(wanted, path) : Promise.reject(new Error('another size')),
    });
    const path = join(temp.path, 'wrong');
    const wrong = placeAt(files, { digest: { ...digest, size: digest.size + 1 }, kind: 'plain', path });
    const [, right] = await Promise.all([expect(wrong).rejects.toThrow('another size'), place(files, LARGE)]);
    expect(await readFile(right, 'utf8')).toBe(LARGE);
  });

  it('never replace an existing file', async () => {
    const files = await open();
    const path = await place(files, 'text');
    await expect(placeAt(files, { digest: blob('other'), kind: 'plain', path })).rejects.toMatchObject({
      code: 'EEXIST',
    });
    expect(await readFile(path, 'utf8')).toBe('text');
  });

  it('are written again when the file system allows no more links', async () => {
    const files = await open();
    const path = await place(files, 'text');
    let links = 0;
    try {
      for (; links < 70_000; links += 1) linkSync(path, join(temp.path, `l${links}`));
    } catch (error) {
      expect(error).toMatchObject({ code: 'EMLINK' });
      const copy = await place(files, 'text');
      expect(await readFile(copy, 'utf8')).toBe('text');
      expect((await lstat(copy)).nlink).toBe(2);
    }
  }, 120_000);
});

describe('small files that jobs get as copies', () => {
  const TEXTS = ['one', '', 'three'];

  async function copy(files: InputFiles, texts = TEXTS): Promise<void> {
    const batch = texts.map((text): PlacedFile => ({
      digest: blob(text),
      kind: 'plain',
      path: join(temp.path, `job-${(count += 1)}`),
    }));
    await files.placeSmall(batch, 'cache', never);
    expect(await Promise.all(batch.map(({ path }) => readFile(path, 'utf8')))).toEqual(texts);
  }

  it('are cached in one file for each batch, also for concurrent jobs and the next process', async () => {
    const files = await open();
    await Promise.all([copy(files), copy(files)]);
    await copy(files, ['three', 'four', 'one', 'three']);
    const next = await open();
    await copy(next, ['four', ...TEXTS]);
    expect(written).toEqual([...TEXTS, 'four']);
    expect(await kept()).toHaveLength(2);
    expect(next.bytes).toBe(files.bytes);
  });

  it('are evicted with their pack, least recently used first', async () => {
    const files = await open(2500);
    for (const letter of 'abacab') await copy(files, [letter.repeat(1000)]);
    expect(written.map((text) => text[0]).join('')).toBe('abcb');
    expect(await kept()).toHaveLength(2);
  });

  it('are refused with a wrong size', async () => {
    const files = await open();
    await copy(files);
    const wrong = { digest: { ...blob('one'), size: 5 }, kind: 'plain', path: join(temp.path, 'wrong') } as const;
    await expect(placeAt(files, wrong, 'cache')).rejects.toMatchObject({ code: 'invalidTree' });
  });

  describe.each(['this', 'an earlier'])('are fetched again if a pack of %s process', (which) => {
    it.each<[string, (path: string, bytes: Buffer) => Promise<void>]>([
      ['has other bytes', (path, bytes) => writeFile(path, bytes.fill('x', bytes.length - 1))],
      ['has only zeros', (path, bytes) => writeFile(path, bytes.fill(0))],
      ['is incomplete', (path, { length }) => truncate(path, length - 1)],
      ['is gone', (path) => rm(path)],
    ])('%s', async (_what, damage) => {
      const first = await open();
      await copy(first);
      const path = join(temp.path, 'files', ...(await kept()));
      await chmod(path, 0o600);
      await damage(path, await readFile(path));
      const files = which === 'this' ? first : await open();
      await copy(files);
      await copy(files);
      expect(written.filter((text) => text === 'three')).toHaveLength(2);
    });
  });
});
