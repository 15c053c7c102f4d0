import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createRemover } from '../../../../node/runner/folders/remover.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';

const PROGRAM = new URL('../../../../node/runner/folders/remover-thread.ts', import.meta.url);

test('removals of an earlier process are completed, also next to unrelated files', async () => {
  const folder = await tempFolder();
  for (const name of ['a', 'c', 'e', 'g']) writeFileSync(join(folder, name), 'no folder');
  for (const name of ['b', 'd', 'f', 'h']) mkdirSync(join(folder, name, '0', 'work'), { recursive: true });
  createRemover({ logger: pino({ level: 'silent' }) }, { folder });
  await expect.poll(() => readdirSync(folder).toSorted()).toEqual(['a', 'c', 'e', 'g']);
});

test('a path is free immediately, and its contents are removed soon', async () => {
  const folder = await tempFolder();
  const jobs = await tempFolder();
  const remover = createRemover({ logger: pino({ level: 'silent' }) }, { folder });
  const work = join(jobs, 'work');
  mkdirSync(join(work, 'inner'), { recursive: true });
  expect(remover.remove(work)).toBe(true);
  expect(existsSync(work)).toBe(false);
  await expect.poll(() => readdirSync(folder)).toEqual([]);
});

test('without a free thread, folders are removed together with the next ones', async () => {
  const folder = await tempFolder();
  const jobs = await tempFolder();
  mkdirSync(join(folder, 'earlier'));
  const createThread = vi
    .fn(() => new Worker(PROGRAM))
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
  const folder = await tempFolder();
  const jobs = await tempFolder();
  let ended = 0;
  const createThread = () => new Worker(PROGRAM).once('exit', () => (ended += 1));
  const remover = createRemover({ logger: pino({ level: 'silent' }), createThread }, { folder, threadIdleMs: 1 });
  for (const round of [1, 2]) {
    mkdirSync(join(jobs, 'work'));
    remover.remove(join(jobs, 'work'));
    await expect.poll(() => ended).toBe(round);
    expect(readdirSync(folder)).toEqual([]);
  }
});

test('after a crash of the thread, the next removal starts another', async () => {
  const folder = await tempFolder();
  const jobs = await tempFolder();
  mkdirSync(join(folder, 'earlier'));
  const crashing = new Worker('throw new Error("bug")', { eval: true });
  const createThread = vi.fn(() => new Worker(PROGRAM)).mockReturnValueOnce(crashing);
  const remover = createRemover({ logger: pino({ level: 'silent' }), createThread }, { folder, threadIdleMs: 1 });
  await once(crashing, 'error');
  mkdirSync(join(jobs, 'work'));
  remover.remove(join(jobs, 'work'));
  await expect.poll(() => createThread.mock.results[1]?.value.threadId).toBe(-1);
  expect(readdirSync(folder)).toEqual(['earlier']);
});

test('the thread serves a runner process of 0.3 that starts it after an upgrade', async () => {
  const folder = join(await tempFolder(), 'gathered');
  mkdirSync(join(folder, '0'), { recursive: true });
  const thread = new Worker(PROGRAM);
  onTestFinished(async () => {
    await thread.terminate();
  });
  thread.postMessage(folder, []);
  expect(await once(thread, 'message')).toEqual([{ folder, errors: [] }]);
  expect(existsSync(folder)).toBe(false);
});

function noThread(): never {
  throw new Error('ERR_WORKER_INIT_FAILED');
}
