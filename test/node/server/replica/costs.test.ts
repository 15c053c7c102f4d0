import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DEFAULT_TIMING } from '../../../../node/server/config/config.ts';
import type { PeerNetwork } from '../../../../node/server/p2p/network.ts';
import { decodeMessage } from '../../../../node/server/p2p/raft-codec.ts';
import { raftOptions } from '../../../../node/server/replica/limits.ts';
import { RaftLoop } from '../../../../node/server/replica/raft-loop.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../../../../node/server/replica/runtime.ts';
import type { LogStore } from '../../../../node/server/storage/ports.ts';
import type { NodeId } from '../../../../src/base/ids.ts';

const VOTERS = ['a', 'b', 'c'] as NodeId[];

/** Three loops in fake time, of which `a` leads. `seen` lists what they do, and `stalls` delays their syncs. */
async function setUp() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const seen: string[] = [];
  const stalls = new Map<string, number>();
  const receivers = new Map<NodeId, (from: NodeId, frame: Uint8Array) => void>();
  const start = (self: NodeId, position: number): RaftLoop => {
    const network: Partial<PeerNetwork> = {
      onRaft: (receiver) => receivers.set(self, receiver),
      sendRaft(to, frame) {
        seen.push(`${self}>${to} ${decodeMessage(frame)?.kind}`);
        void Promise.resolve().then(() => receivers.get(to)?.(self, frame));
        return 'sent';
      },
    };
    const log: Partial<LogStore> = {
      async persist() {
        const stallMs = stalls.get(self);
        if (stallMs !== undefined) await new Promise((resolve) => setTimeout(resolve, stallMs));
        seen.push(`${self} syncs`);
      },
    };
    const runtime: Runtime = {
      ...SYSTEM_RUNTIME,
      random: () => position / VOTERS.length,
      after: (ms, action) => SYSTEM_RUNTIME.after(ms, () => seen.push(`${self} wakes`) && action()),
      soon: (action) => void Promise.resolve().then(action),
    };
    const logger = pino({ level: 'silent' });
    const initial = { voters: VOTERS, outgoing: [], learners: [], learnersNext: [] };
    const stored = { hardState: { term: 0, vote: null, commit: 0 }, snapshot: null, entries: [], applied: 0, initial };
    const loop: RaftLoop = new RaftLoop(
      { self, session: self, log: log as LogStore, network: network as PeerNetwork, runtime, logger },
      { timing: DEFAULT_TIMING, raft: raftOptions(DEFAULT_TIMING), stored },
      {
        committed(entries) {
          seen.push(`${self} applies`);
          runtime.soon(() => loop.step({ kind: 'applied', index: entries.at(-1)?.index ?? 0 }));
        },
        accepted() {},
        refused() {},
        readable() {},
        snapshotWanted() {},
        restore: async () => {},
        roleChanged() {},
        persisted() {},
        fatal: (error) => seen.push(`${self} fails: ${String(error)}`),
      },
    );
    loop.start();
    onTestFinished(() => loop.stop());
    return loop;
  };
  const loops = VOTERS.map(start) as [RaftLoop, RaftLoop, RaftLoop];
  await vi.advanceTimersByTimeAsync(1050);
  expect(loops[0].core.role).toBe('leader');
  seen.length = 0;
  return { loops, seen, stalls };
}

describe('costs', () => {
  it('of an entry are one sync at each member and three messages for each follower', async () => {
    const { loops, seen } = await setUp();
    loops[0].step({ kind: 'propose', id: 1, data: Uint8Array.of(1) });
    await vi.advanceTimersByTimeAsync(1);
    const ofFollower = (id: string) => [
      `a>${id} appendEntries`,
      `${id} syncs`,
      `${id}>a appendEntriesResponse`,
      `a>${id} heartbeat`,
      `${id} applies`,
    ];
    expect(seen.toSorted()).toEqual(['a syncs', 'a applies', ...ofFollower('b'), ...ofFollower('c')].toSorted());
    expect(seen.indexOf('a>c heartbeat')).toBeLessThan(seen.indexOf('a applies'));
  });

  it('of an idle second are ten heartbeats, and no timer at the followers', async () => {
    const { seen } = await setUp();
    await vi.advanceTimersByTimeAsync(1000);
    const round = ['a wakes', 'a>b heartbeat', 'a>c heartbeat', 'b>a heartbeatResponse', 'c>a heartbeatResponse'];
    expect(seen).toEqual(Array.from({ length: 10 }, () => round).flat());
  });

  it('do not include a later election', async () => {
    const { loops } = await setUp();
    const [leader, next] = loops;
    leader.stop();
    // The last heartbeat was 50 ms ago, and the timeout of `b` is 530 ms.
    await vi.advanceTimersByTimeAsync(470);
    expect(next.core.role).toBe('follower');
    await vi.advanceTimersByTimeAsync(20);
    expect(next.core.role).toBe('leader');
  });
});

describe('a stall of the leader’s disk', () => {
  it.each([
    ['costs no election if the other disks stall as long', 3000, [1, 1, 1]],
    ['makes it hand over if the others end theirs earlier', 1000, [1, 2, 2]],
  ])('%s', async (_, othersMs, expected) => {
    const { loops, stalls } = await setUp();
    stalls.set('a', 3000).set('b', othersMs).set('c', othersMs);
    loops[0].step({ kind: 'propose', id: 1, data: Uint8Array.of(1) });
    await vi.advanceTimersByTimeAsync(1);
    stalls.clear();
    const terms: number[] = [];
    for (const ms of [900, 500, 5000]) {
      await vi.advanceTimersByTimeAsync(ms);
      terms.push(loops[1].core.term);
    }
    expect(terms).toEqual(expected);
  });
});
