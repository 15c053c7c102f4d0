import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { readObject, type StorageTarget } from '../../../node/platform/object-storage/target.ts';

/** The smallest part that S3 accepts. */
export const SMALLEST_PART = 5 * 1024 * 1024;

/** What every kind of target must do. `open` returns an empty one. */
export function itIsATarget(open: () => Promise<StorageTarget>): void {
  it('stores, replaces, lists and deletes objects', async () => {
    const target = await open();
    expect(await keysIn(target)).toEqual([]);
    expect(await target.get('a/one')).toBeNull();
    for (const key of ['a/one', 'a/two', 'ab/three', 'top']) await target.put(key, Buffer.from(key));
    await target.put('a/one', Buffer.alloc(0));
    expect(await keysIn(target, 'a/')).toEqual(['a/one', 'a/two']);
    expect(await Array.fromAsync(target.list('ab/'))).toEqual([
      { key: 'ab/three', size: 8, modifiedAt: expect.closeTo(Date.now(), -6) },
    ]);
    expect(await readObject(target, 'a/one', 0)).toHaveLength(0);
    await expect(readObject(target, 'top', 2)).rejects.toThrow(/more than 2 bytes/);
    for (const key of ['a/two', 'a/two', 'none/none']) await target.delete(key);
    expect(await keysIn(target)).toEqual(['a/one', 'ab/three', 'top']);
  });

  it('creates an object only once, and reads ranges', async () => {
    const target = await open();
    expect(await target.create('key', Buffer.from('0123456789'))).toBe(true);
    expect(await target.create('key', Buffer.from('other'))).toBe(false);
    const read = async (offset: number, length: number): Promise<string> =>
      Buffer.concat(await Array.fromAsync((await target.get('key', { offset, length })) ?? [])).toString();
    const parts = await Promise.all([read(0, 2), read(3, 4), read(8, 5), read(4, 0), read(10, 1)]);
    expect(parts).toEqual(['01', '3456', '89', '', '']);
  });

  it('stores a long stream, and nothing of one that fails or is aborted', async () => {
    const target = await open();
    const bytes = randomBytes(SMALLEST_PART + 1000);
    async function* stream(atEnd: () => void): AsyncGenerator<Uint8Array> {
      yield bytes.subarray(0, 77);
      yield bytes.subarray(77);
      atEnd();
    }
    await target.put('p/whole', stream(Boolean));
    expect((await readObject(target, 'p/whole', bytes.length))?.equals(bytes)).toBe(true);
    const failure = new Error('the source failed');
    await expect(
      target.put(
        'p/failed',
        stream(() => AbortSignal.abort(failure).throwIfAborted()),
      ),
    ).rejects.toBe(failure);
    const aborting = new AbortController();
    await expect(
      target.until(aborting.signal).put(
        'p/aborted',
        stream(() => aborting.abort(failure)),
      ),
    ).rejects.toBe(failure);
    expect(await keysIn(target)).toEqual(['p/whole']);
  });

  it('does not list an unfinished object, and removes it if its name matches', async () => {
    const target = await open();
    async function* stream(names: RegExp): AsyncGenerator<Uint8Array> {
      yield Buffer.alloc(SMALLEST_PART);
      expect(await keysIn(target)).toEqual([]);
      await target.removeUnfinished('p/', names);
    }
    await expect(target.put('p/unfinished', stream(/^unfinished$/))).rejects.toThrow(/ENOENT|NoSuchUpload/);
    await target.put('p/other', stream(/^unfinished$/));
    expect(await keysIn(target)).toEqual(['p/other']);
  });

  it('refuses a key that leads out of it', async () => {
    await expect((await open()).get('packs/../../x')).rejects.toThrow(/not the name of an object/);
  });
}

export async function keysIn(target: StorageTarget, prefix = ''): Promise<string[]> {
  return (await Array.fromAsync(target.list(prefix), ({ key }) => key)).toSorted();
}
