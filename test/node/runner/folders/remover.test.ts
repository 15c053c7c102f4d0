import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, test, vi } from 'vitest';
import { Thread } from '../../../../node/platform/threads/thread.ts';
import { createRemover, type RemoverCalls } from '../../../../node/runner/folders/remover.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

test('removals of an earlier process are completed, also next to unrelated files', async () => {
  const folder = await tempFolder();
  for (const name of ['a', 'c', 'e', 'g']) writeFileSync(join(folder, name), 'no folder');
  for (const name of ['b', 'd', 'f', 'h']) mkdirSync(join(folder, name, '0', 'work'), { recursive: true });
  createRemover({ logger: pino({ level: 'silent' }) }, { folder });
  await expect.poll(() => readdirSync(folder).toSorted()).toEqual(['a', 'c', 'e', 'g']);
});

test('a path is free immediately, and its contents are removed soon', async () => {
  const [folder, jobs] = [await tempFolder(), await tempFolder()];
  const remover = createRemover({ logger: pino({ level: 'silent' }) }, { folder });
  const work = join(jobs, 'work');
  mkdirSync(join(work, 'inner'), { recursive: true });
  expect([remover.remove(work), existsSync(work)]).toEqual([true, false]);
  await expect.poll(() => readdirSync(folder)).toEqual([]);
});

test('without a free thread, folders are removed together with the next ones', async () => {
  const [folder, jobs] = [await tempFolder(), await tempFolder()];
  mkdirSync(join(folder, 'earlier'));
  const program = new URL('../../../../node/runner/folders/remover-thread.ts', import.meta.url);
  const createThread = vi
    .fn(() => new Thread<RemoverCalls>(program, { name: 'remover' }))
    .mockImplementationOnce(noThread)
    .mockImplementationOnce(noThread);
  const remover = createRemover({ logger: pino({ level: 'silent' }), createThread }, { folder });
  for (const [calls, name] of ['first', 'second'].entries()) {
    mkdirSync(join(jobs, name));
    expect(remover.remove(join(jobs, name))).toBe(true);
    await expect.poll(() => createThread).toHaveBeenCalledTimes(calls + 2);
  }
  await expect.poll(() => readdirSync(folder)).toEqual([]);
});

test('an idle thread ends, and the next removal starts another', async () => {
  const [folder, jobs] = [await tempFolder(), await tempFolder()];
  const program = new URL('../../../../node/runner/folders/remover-thread.ts', import.meta.url);
  const createThread = vi.fn(() => new Thread<RemoverCalls>(program, { name: 'remover' }));
  const remover = createRemover({ logger: pino({ level: 'silent' }), createThread }, { folder, threadIdleMs: 1 });
  for (const round of [0, 1]) {
    mkdirSync(join(jobs, 'work'));
    remover.remove(join(jobs, 'work'));
    await expect.poll(() => createThread.mock.results[round]?.value.isClosed).toBe(true);
    expect(readdirSync(folder)).toEqual([]);
  }
});

function noThread(): never {
  throw new Error('ERR_WORKER_INIT_FAILED');
}
