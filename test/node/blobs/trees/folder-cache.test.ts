import { describe, expect, it } from 'vitest';
import type { BlobName } from '../../../../src/content/cas/digest.ts';
import { FolderCache } from '../../../../node/blobs/trees/folder-cache.ts';
import { turnsDuring } from '../../worker/trees/turns-during.ts';

function cacheOf(maxBytes: number) {
  const read: string[] = [];
  const cache = new FolderCache(
    async ({ hash }) => {
      read.push(hash);
      if (hash === 'nowhere') throw new Error('no such blob');
      return Buffer.alloc(10);
    },
    { maxBytes },
  );
  const ask = (hash: string): Promise<Uint8Array> => cache.read({ function: 'sha256', hash } satisfies BlobName);
  return { ask, read };
}

describe('folders of trees', () => {
  it('are read once, also for concurrent requests', async () => {
    const { ask, read } = cacheOf(100);
    await Promise.all([ask('a'), ask('a'), ask('a')]);
    await ask('a');
    expect(read).toEqual(['a']);
  });

  it('are dropped when they exceed the limit, least recently used first', async () => {
    const { ask, read } = cacheOf(20);
    for (const hash of ['a', 'b', 'a', 'c', 'a', 'b']) await ask(hash);
    expect(read).toEqual(['a', 'b', 'c', 'b']);
  });

  it('yield to the event loop while many are read', async () => {
    const { ask } = cacheOf(1_000_000);
    expect(
      await turnsDuring(async () => {
        for (let at = 0; at < 1000; at += 1) await ask(String(at));
      }),
    ).toBeGreaterThan(10);
  });

  it('are requested again after a failed read', async () => {
    const { ask, read } = cacheOf(100);
    await expect(ask('nowhere')).rejects.toThrow('no such blob');
    await expect(ask('nowhere')).rejects.toThrow('no such blob');
    expect(read).toEqual(['nowhere', 'nowhere']);
  });

  it('are not cached when they exceed the whole limit', async () => {
    const { ask, read } = cacheOf(5);
    await ask('a');
    await ask('a');
    expect(read).toEqual(['a', 'a']);
  });
});
