import { expect, onTestFinished, test, vi } from 'vitest';
import { MemoryWatch } from '../../../../node/runner/attempts/memory-watch.ts';
import type { ResourceUser } from '../../../../node/runner/attempts/resource-users.ts';
import { USUAL_LIMITS } from '../../../../src/jobs/attempt-limits.ts';
import { silent } from '../support.ts';
import { fakeUser } from './fake-user.ts';

const MIB = 2 ** 20;
const OUT_OF_MEMORY = { outcome: 'failed', reason: expect.stringMatching(/^outOfMemory: /) };

/** A Pod of 2,384 MiB that offers 2,000. Sizes are in MiB. */
function pod(limit: 'visible' | 'hidden' = 'visible') {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const kernel = { used: 150, kills: 7 };
  const files = new Map<string, string>();
  const users: ResourceUser[] = [];
  const container = { limitBytes: 2_384 * MIB, usedBytes: () => kernel.used * MIB, kills: () => kernel.kills };
  const watch = new MemoryWatch(
    {
      logger: silent,
      files: { read: (path) => files.get(path) ?? '' },
      container: limit === 'visible' ? container : null,
      users: () => users,
      killProcess() {},
    },
    { offeredBytes: 2_000 * MIB },
  );
  function run(used: number, requested: number, { resident = used, own = null as number | null } = {}) {
    const pid = 100 + users.length;
    files.set(`/proc/${pid}/status`, `RssAnon:\t${resident * 1024} kB`);
    files.set(`/proc/${pid}/smaps_rollup`, `Pss_Anon:\t${used * 1024} kB`);
    const limits = { ...USUAL_LIMITS, memoryBytes: own && own * MIB };
    const user = fakeUser({ memoryBytes: requested * MIB }, { pids: () => [pid], limits });
    users.push(user);
    kernel.used += used;
    watch.wake();
    vi.advanceTimersByTime(500);
    return user;
  }
  return { kernel, users, watch, run };
}

test('ends only the job that is most above its request when the container is nearly full', () => {
  const { run } = pod();
  const others = [run(1_200, 1_200), run(200, 0, { resident: 4_000 })];
  expect(run(700, 100).kills).toEqual([OUT_OF_MEMORY]);
  expect(others.flatMap(({ kills }) => kills)).toEqual([]);
});

test('does not wait for a killed job while another keeps allocating', () => {
  const { run } = pod();
  expect(run(2_050, 0).kills).toMatchObject([OUT_OF_MEMORY]);
  expect(run(100, 0).kills).toMatchObject([{ outcome: 'lost' }]);
});

test('lets jobs use all that they have requested', () => {
  const { kernel, run } = pod();
  kernel.used = 300;
  expect(run(2_000, 2_000, { own: 2_000 }).kills).toEqual([]);
});

test('ends a job above its own limit once memory is short, also where the container is unknown', () => {
  const { run } = pod('hidden');
  const above = run(600, 500, { own: 500 });
  expect(above.kills).toEqual([]);
  expect(run(3_000, 0).kills).toEqual([]);
  expect(above.kills).toEqual([OUT_OF_MEMORY]);
});

test('blames the machine if something else has its memory', () => {
  const { kernel, run } = pod();
  kernel.used = 2_150;
  expect(run(100, 0).kills).toMatchObject([{ outcome: 'lost', causedBy: 'machine' }]);
});

test('explains a failure after a kill by the kernel, and blames a job only if it was alone', () => {
  const { kernel, run, watch } = pod();
  const first = run(10, 0);
  expect(watch.explain(first)).toBeNull();
  kernel.kills += 1;
  expect(watch.explain(first)).toEqual(OUT_OF_MEMORY);
  run(10, 0);
  expect(watch.explain(first)).toMatchObject({ outcome: 'lost' });
  vi.advanceTimersByTime(3_000);
  expect(watch.explain(first)).toBeNull();
});

test('rests without jobs', () => {
  const { run, users } = pod();
  run(10, 0);
  users.length = 0;
  vi.advanceTimersByTime(500);
  expect(vi.getTimerCount()).toBe(0);
});

test('does not end a job that exceeds its request only if shared pages count twice', () => {
  const { kernel, run } = pod();
  kernel.used = 250;
  expect(run(1_990, 2_000, { resident: 2_200 }).kills).toEqual([]);
});
