import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { encodeVersioned } from '../../../../node/platform/messages/member-protocol.ts';
import { SNAPSHOT_META } from '../../../../node/server/replica/control-messages.ts';
import { REPLICA_TIMES } from '../../../../node/server/replica/limits.ts';
import { SYSTEM_RUNTIME } from '../../../../node/server/replica/runtime.ts';
import { SnapshotTransfer, type SnapshotTransferParts } from '../../../../node/server/replica/snapshot-transfer.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { meta } from '../storage/log-builders.ts';

const LEADER = 'leader' as NodeId;

/** A follower whose leader's stream begins with `head` and then does not end by itself. */
function setUp(head: Uint8Array) {
  const stepped: unknown[] = [];
  const stream = { state: 'closed' };
  const network = {
    async *open() {
      stream.state = 'open';
      try {
        yield head;
        yield Buffer.from('more');
      } finally {
        stream.state = 'let go';
      }
    },
  };
  const inbox = {
    async receive(): Promise<never> {
      throw new Fault('diskFull', 'the disk is full');
    },
  };
  const loop = { restoring: null, step: (input: unknown) => void stepped.push(input) };
  const parts = {
    self: 'follower',
    network,
    inbox,
    logger: pino({ level: 'silent' }),
    runtime: SYSTEM_RUNTIME,
    loop,
  };
  const transfer = new SnapshotTransfer(parts as unknown as SnapshotTransferParts, REPLICA_TIMES);
  return { transfer, stream, stepped };
}

it.each([
  ['begins with no head', encodeVersioned({ index: 'x' }), 'peerUnreachable'],
  ['cannot be kept', SNAPSHOT_META.encode(meta(5)), 'diskFull'],
])('the stream of a snapshot that %s is closed, and another may be fetched', async (_why, head, code) => {
  const { transfer, stream, stepped } = setUp(head);
  for (let tries = 0; tries < 2; tries++) {
    await expect(transfer.fetch(LEADER, 1)).rejects.toMatchObject({ code });
    expect(stream.state).toBe('let go');
  }
  expect(stepped).toEqual([]);
});

it('a follower that cannot store a snapshot is asked with backoff until it has stored one', async () => {
  const pauses: number[] = [];
  const stepped: unknown[] = [];
  let answers: 'fails' | 'works' | 'away' = 'fails';
  const parts = {
    network: {
      request: async () => {
        if (answers === 'fails') throw new Fault('diskFull', 'the disk is full');
        if (answers === 'away') throw new Fault('peerUnreachable', 'no connection');
      },
    },
    logger: pino({ level: 'silent' }),
    runtime: {
      now: () => 0,
      after(ms: number, action: () => void) {
        pauses.push(ms);
        action();
      },
    },
    loop: { step: (input: unknown) => void stepped.push(input) },
  };
  const transfer = new SnapshotTransfer(parts as unknown as SnapshotTransferParts, REPLICA_TIMES);
  for (let tries = 0; tries < 10; tries += 1) await transfer.offer(LEADER, 1);
  expect(pauses).toEqual([250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000, 30_000]);
  answers = 'away';
  for (let tries = 0; tries < 2; tries += 1) await transfer.offer(LEADER, 1);
  expect(pauses.slice(-2)).toEqual([250, 250]);
  answers = 'works';
  await transfer.offer(LEADER, 1);
  answers = 'fails';
  await transfer.offer(LEADER, 1);
  expect(pauses.at(-1)).toBe(250);
  expect(stepped.at(-2)).toMatchObject({ kind: 'snapshotResult', result: 'delivered' });
});

describe('a snapshot that takes hours', () => {
  const HOUR_MS = 60 * 60_000;

  function transferWith(parts: object): SnapshotTransfer {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const loop = { restoring: null, step() {} };
    const all = { logger: pino({ level: 'silent' }), runtime: SYSTEM_RUNTIME, loop, ...parts };
    return new SnapshotTransfer(all as unknown as SnapshotTransferParts, REPLICA_TIMES);
  }

  /** Fetches 100 chunks that arrive at this interval. */
  async function fetchWithPauses(pauseMs: number): Promise<unknown> {
    const network = {
      async *open(_from: NodeId, _body: Uint8Array, signal: AbortSignal) {
        yield SNAPSHOT_META.encode(meta(5));
        for (let chunk = 0; chunk < 100; chunk += 1) {
          await sleep(pauseMs, { signal });
          yield Buffer.from('rows');
        }
      },
    };
    const inbox = {
      async receive(chunks: AsyncIterable<Uint8Array>) {
        await Array.fromAsync(chunks);
        return { applied: 5, async discard() {} };
      },
    };
    const fetching = transferWith({ network, inbox }).fetch(LEADER, 1);
    const result = fetching.then(() => 'fetched').catch((error: unknown) => error);
    await vi.runAllTimersAsync();
    return await result;
  }

  it('is fetched while its chunks keep arriving', async () => {
    expect(await fetchWithPauses(REPLICA_TIMES.snapshotStallMs - 1)).toBe('fetched');
  });

  it('is given up when they stop', async () => {
    expect(await fetchWithPauses(REPLICA_TIMES.snapshotStallMs + 1)).toMatchObject({ code: 'timedOut' });
  });

  it('leaves its follower as long again to catch up', async () => {
    const follower = 'follower' as NodeId;
    const transfer = transferWith({ network: { request: () => sleep(HOUR_MS) } });
    void transfer.offer(follower, 1);
    expect(transfer.isCatchingUp(follower)).toBe(true);
    await vi.advanceTimersByTimeAsync(2 * HOUR_MS - 1);
    expect(transfer.isCatchingUp(follower)).toBe(true);
    await vi.advanceTimersByTimeAsync(1);
    expect(transfer.isCatchingUp(follower)).toBe(false);
  });
});
