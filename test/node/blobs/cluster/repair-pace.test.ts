import { expect, onTestFinished, test, vi } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { RepairPace } from '../../../../node/blobs/cluster/repair-pace.ts';
import { sleep } from '../../../../src/async/sleep.ts';

const HOUR_MS = 60 * 60_000;

/** Makes three copies, and returns when each began. */
async function startTimes({ clients = 0, copyMs = 10, isCopied = true, signal = new AbortController().signal }) {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const pace = new RepairPace({ clock: Date.now, active: () => clients, signal }, BLOB_LIMITS);
  const times: number[] = [];
  const copy = async (): Promise<boolean> => {
    times.push(Date.now());
    await sleep(copyMs);
    return isCopied;
  };
  const copying = (async () => {
    while (times.length < 3) await pace.run(copy);
  })();
  await vi.runAllTimersAsync();
  await copying;
  return times;
}

test('copies follow each other at once while there are no clients', async () => {
  expect(await startTimes({})).toEqual([0, 10, 20]);
});

test('copies take a third of the time while there are clients', async () => {
  expect(await startTimes({ clients: 1 })).toEqual([0, 30, 60]);
});

test('the pause after a long copy is limited', async () => {
  const [, second] = await startTimes({ clients: 1, copyMs: HOUR_MS });
  expect(second).toBe(HOUR_MS + BLOB_LIMITS.repairYieldMs);
});

test('a failed copy causes no pause', async () => {
  expect(await startTimes({ clients: 1, isCopied: false })).toEqual([0, 10, 20]);
});

test('a node that stops does not pause', async () => {
  expect(await startTimes({ clients: 1, signal: AbortSignal.abort() })).toEqual([0, 10, 20]);
});
