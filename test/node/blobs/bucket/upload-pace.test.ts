import { expect, onTestFinished, test, vi } from 'vitest';
import { UploadPace } from '../../../../node/blobs/bucket/upload-pace.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { sleep } from '../../../../src/async/sleep.ts';

const STEP_MS = 10;
const { bucketDelayMs, bucketYieldMs } = BLOB_LIMITS;

/** Returns the times at which the steps of some concurrent uploads begin, for a little longer than they give way. */
async function startTimes({ clients = 1, uploads = 1, hasTime = true }) {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { signal } = new AbortController();
  const dependencies = { active: () => clients, hasTime: () => hasTime, clock: Date.now, signal };
  const pace = new UploadPace(dependencies, { ...BLOB_LIMITS, began: 0 });
  const times: number[] = [];
  const upload = async (): Promise<void> => {
    while (Date.now() < (clients > 0 && hasTime ? bucketYieldMs : 0) + 1000) {
      await pace.giveWay();
      times.push(Date.now());
      await sleep(STEP_MS);
    }
  };
  const uploading = Promise.all(Array.from({ length: uploads }, upload));
  await vi.advanceTimersByTimeAsync(bucketYieldMs + 2000);
  await uploading;
  return times;
}

test.each([{ clients: 0 }, { hasTime: false }])('steps follow each other at once with %j', async (options) => {
  expect((await startTimes(options)).slice(0, 3)).toEqual([0, 10, 20]);
});

test('beside clients, uploads wait, then take a fifth of the time, and in the end all of it', async () => {
  const times = await startTimes({});
  expect(times.slice(0, 3).map((at) => at - bucketDelayMs)).toEqual([0, 50, 100]);
  expect(times.filter((at) => at >= bucketYieldMs).slice(0, 3)).toEqual([0, 10, 20].map((ms) => bucketYieldMs + ms));
});

test('concurrent uploads pause together', async () => {
  const times = await startTimes({ uploads: 2 });
  expect(times.slice(0, 4).map((at) => at - bucketDelayMs)).toEqual([0, 0, 50, 50]);
});
