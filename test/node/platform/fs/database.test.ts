import { channel } from 'node:diagnostics_channel';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openDatabase } from '../../../../node/platform/fs/database.ts';
import { IDLE_CHANNEL } from '../../../../node/platform/threads/idle-memory.ts';

const MIB = 1024 * 1024;

describe.each([
  ['utf8', 'key'],
  ['view', Uint8Array.of(0, 1)],
] as const)('a database with keys of the kind %s', (keys, key) => {
  async function openFilled() {
    const folder = await mkdtemp(join(tmpdir(), 'quorate-database-'));
    const open = () => openDatabase(folder, { keys, compression: 'none', writeBufferBytes: 4 * MIB, cacheBytes: 0 });
    const database = await open();
    onTestFinished(() => database.close().then(() => rm(folder, { recursive: true })));
    await database.put(key, new Uint8Array(2 * MIB));
    return { database, open };
  }

  it('frees its write buffer when the thread is idle, and keeps the contents', async () => {
    const { database } = await openFilled();
    const used = () => Number(database.getProperty('leveldb.approximate-memory-usage'));
    expect(used()).toBeGreaterThan(2 * MIB);
    channel(IDLE_CHANNEL).publish(null);
    await expect.poll(used).toBeLessThan(MIB);
    expect((await database.get(key))?.length).toBe(2 * MIB);
  });

  it('waits for the flush of another database', async () => {
    const databases = [(await openFilled()).database, (await openFilled()).database];
    const steps: string[] = [];
    for (const database of databases) {
      const compact = database.compactRange.bind(database) as (...range: unknown[]) => Promise<void>;
      vi.spyOn(database, 'compactRange').mockImplementation(async (...range: unknown[]) => {
        steps.push('start');
        await compact(...range);
        steps.push('end');
      });
    }
    channel(IDLE_CHANNEL).publish(null);
    await expect.poll(() => steps).toEqual(['start', 'end', 'start', 'end']);
  });

  it('can be closed during a flush', async () => {
    const { database, open } = await openFilled();
    channel(IDLE_CHANNEL).publish(null);
    await database.close();
    await using again = await open();
    expect((await again.get(key))?.length).toBe(2 * MIB);
  });
});
