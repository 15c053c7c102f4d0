import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { type LogTerms, storeLogs } from '../../../../node/blobs/log-archives.ts';
import { type AttemptKey, attemptLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { ArchivedLogs } from '../../../../node/server/logs/archived-logs.ts';
import { DurableEnds } from '../../../../node/server/logs/durable-ends.ts';
import { COPIES_WAIT_MS } from '../../../../node/worker/files/file-failures.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { AttemptEnd } from '../../../../src/jobs/job.ts';
import type { EndedCommand } from '../../../../src/state/commands/attempts.ts';
import { ending, I1, jobId, START } from '../../../src/builders.ts';
import { tempDataDir } from '../../runner/support.ts';

const MIB = 1024 * 1024;

function setUp() {
  const folder = tempDataDir();
  const world = { now: START, level: 4, puts: 0, canSucceed: true, failure: null as Error | null };
  const put = async () => {
    if (world.failure !== null) throw world.failure;
    world.puts += 1;
  };
  const terms: LogTerms[] = [];
  const archives = {
    storeLogs(at: string, attempts: readonly AttemptKey[], given: LogTerms) {
      terms.push(given);
      return storeLogs(at, attempts, put);
    },
  };
  const ends = new DurableEnds(
    {
      archives,
      ownerOf: async ({ job }) =>
        job === jobId(9) ? { project: 'builds', retentionMs: 1000 } : { project: 'web', retentionMs: 30_000 },
      level: () => world.level,
      now: () => world.now,
      canSucceed: () => world.canSucceed,
    },
    folder,
  );
  const end = (n: number, logBytes: number, more: Partial<AttemptEnd> = {}, attempt = 1): EndedCommand => {
    const key = { job: jobId(n), attempt };
    const { root, stdout } = attemptLayout(folder, key);
    mkdirSync(root, { recursive: true });
    writeFileSync(stdout, Buffer.alloc(logBytes, 'x'));
    return {
      kind: 'ended',
      ...key,
      incarnation: I1,
      startedAt: START,
      endedAt: START,
      end: ending({ logBytes, ...more }),
    };
  };
  return { ends, end, world, terms };
}

it('costs one blob for the logs of several ends, and none for silent or lost attempts', async () => {
  const { ends, end, world } = setUp();
  const without = [end(1, 0, { silent: true }), end(2, 5000, { outcome: 'lost' })];
  expect(await ends.withLogs(without)).toEqual(without);
  expect(world.puts).toBe(0);
  const reported = [end(3, 5000), ...without, end(4, 6000)];
  const record = {
    kind: 'archiveLogs',
    logs: [
      { job: jobId(3), stdout: 5000 },
      { job: jobId(4), stdout: 6000 },
    ],
  };
  expect(await ends.withLogs(reported)).toMatchObject([...reported, record]);
  expect(world.puts).toBe(1);
});

it('costs no blob for a short log, which is read from its record, but only from level 4 on', async () => {
  const { ends, end, world } = setUp();
  const [, kept] = await ends.withLogs([end(1, 5)]);
  if (kept?.kind !== 'keepLog') throw new Error('the log is not in the entry');
  const query = { stream: 'both', from: { stdout: 2, stderr: 0 }, maxBytes: null } as const;
  const pieces = new ArchivedLogs({} as never).read({ ...kept, at: 0 }, query, new AbortController().signal);
  expect(await Array.fromAsync(pieces, ({ data }) => Buffer.from(data).toString())).toEqual(['xxx']);
  expect(world.puts).toBe(0);
  world.level = 3;
  expect((await ends.withLogs([end(2, 5)])).map(({ kind }) => kind)).toEqual(['ended', 'archiveLogs']);
});

it('limits the logs in one entry', async () => {
  const { ends, end } = setUp();
  const commands = await ends.withLogs(Array.from({ length: 40 }, (_, n) => end(n + 1, 4000)));
  expect(commands.filter(({ kind }) => kind === 'keepLog')).toHaveLength(32);
  expect(commands.at(-1)).toMatchObject({ kind: 'archiveLogs', logs: { length: 8 } });
});

it('records every log when they need several blobs, and stores a long one only once', async () => {
  const { ends, end, world } = setUp();
  const long = end(9, 5 * MIB);
  await ends.prepare(long);
  const commands = await ends.withLogs([long, ...[1, 2, 3, 4, 5].map((n) => end(n, MIB))]);
  const counts = commands.flatMap((command) => (command.kind === 'archiveLogs' ? [command.logs.length] : []));
  expect(counts).toEqual([4, 1, 1]);
  expect(world.puts).toBe(3);
});

it('lets no attempt succeed while too few members can store its log', async () => {
  const { ends, end, world } = setUp();
  world.failure = new Fault('peerUnreachable', 'the others are unreachable');
  await expect(ends.withLogs([end(1, 5000)])).rejects.toBe(world.failure);
  expect(await ends.withLogs([end(2, 5000, { outcome: 'cancelled' })])).toMatchObject([
    { end: { outcome: 'cancelled' } },
  ]);
  world.now += COPIES_WAIT_MS;
  expect(await ends.withLogs([end(1, 5000)])).toMatchObject([{ end: { outcome: 'lost' } }]);
});

it('lets a success wait longer while the disks have no room for its log until the bucket works', async () => {
  const { ends, end, world } = setUp();
  world.failure = new Fault('bucketUnavailable', 'the disks are full');
  world.now += COPIES_WAIT_MS;
  await expect(ends.withLogs([end(1, 5000)])).rejects.toBe(world.failure);
  world.now += LIMITS.bucketWaitMs;
  expect(await ends.withLogs([end(1, 5000)])).toMatchObject([{ end: { outcome: 'lost' } }]);
});

it('does not wait for the log of a success whose job was cancelled meanwhile', async () => {
  const { ends, end, world } = setUp();
  world.failure = new Fault('peerUnreachable', 'the others are unreachable');
  world.canSucceed = false;
  expect(await ends.withLogs([end(1, 5000)])).toMatchObject([{ kind: 'ended' }]);
});

it('does not confuse the logs of two attempts of a job', async () => {
  const { ends, end } = setUp();
  const [second] = await ends.withLogs([end(1, 50, {}, 2), end(1, 5, { outcome: 'failed' })]);
  expect(second).toMatchObject({ end: { outcome: 'succeeded' } });
});

it.each([
  [null, 'failed'],
  ['machine', 'lost'],
] as const)('ends an attempt without space for its log (caused by %s) as %s', async (causedBy, outcome) => {
  const { ends, end, world } = setUp();
  world.failure = new Fault('diskFull', 'there is no room', { causedBy });
  expect(await ends.withLogs([end(1, 5000)])).toMatchObject([
    { end: { outcome, reason: 'its log could not be stored: there is no room' } },
  ]);
});

it.each([0, 4096])('runs an attempt again if a power failure has left only %i bytes of its log', async (left) => {
  const { ends, end } = setUp();
  const [command] = await ends.withLogs([end(1, left, { logBytes: 5000 })]);
  expect(command).toMatchObject({ end: { outcome: 'lost', reason: 'its machine has lost a part of its log' } });
});

it('keeps an archive as long as the last of its jobs, and charges it to their project if they have one', async () => {
  const { ends, end, terms } = setUp();
  await ends.withLogs([end(1, 50_000), end(2, 50_000)]);
  await ends.withLogs([end(9, 50_000), end(3, 50_000)]);
  expect(terms).toEqual([{ project: 'web', retentionMs: 30_000 }, { retentionMs: 30_000 }]);
});
