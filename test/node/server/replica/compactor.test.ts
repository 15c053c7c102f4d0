import { describe, expect, it } from 'vitest';
import { Compactor, type CompactorParts } from '../../../../node/server/replica/compactor.ts';
import type { PeerProgress } from '../../../../raft/raft.ts';
import { REPLICA_LIMITS } from '../../../../node/server/replica/limits.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { StateStore } from '../../../../node/server/storage/ports.ts';

const FAILURE = new Fault('diskFull', 'the disk is full');

function setUp() {
  const reported: unknown[] = [];
  const peers: Partial<PeerProgress>[] = [];
  const snapshots = { underWay: null as number | null, isCatchingUp: (): boolean => false };
  const loop = {
    core: {
      firstIndex: 1,
      logBytes: 0,
      snapshotMeta: (index: number) => ({ index }),
      progress: () => peers as readonly Partial<PeerProgress>[],
    },
    restoring: null as number | null,
    step: (input: unknown) => void reported.push(input),
  };
  const applier = {
    applied: REPLICA_LIMITS.compactEntries + 2,
    store: {} as StateStore,
    flush: async (): Promise<number> => applier.applied,
  };
  const log = { compact: async () => undefined };
  const fatal = (error: unknown): void => void reported.push(error);
  const compactor = new Compactor(
    { loop, applier, log, snapshots, fatal } as unknown as CompactorParts,
    REPLICA_LIMITS,
  );
  return { compactor, loop, applier, peers, snapshots, reported };
}

describe('Compactor', () => {
  it('deletes the durable part of the log except for a tail', async () => {
    const { compactor, applier, reported } = setUp();
    compactor.consider();
    await compactor.settled();
    expect(reported).toEqual([{ kind: 'compact', index: applier.applied - REPLICA_LIMITS.keptEntries }]);
  });

  const usual = REPLICA_LIMITS.compactEntries + 2 - REPLICA_LIMITS.keptEntries;

  it.each<[string, Partial<PeerProgress>, number | null, number | null]>([
    ['that is there lacks', { matchIndex: 700, state: 'replicate', recentActive: true }, null, 700],
    ['that is being found out about may lack', { matchIndex: 0, state: 'probe', recentActive: true }, null, null],
    ['needs behind the snapshot it fetches', { matchIndex: 0, state: 'snapshot', recentActive: true }, 900, 900],
    [
      'will not need: its snapshot has not begun',
      { matchIndex: 0, state: 'snapshot', recentActive: true },
      null,
      usual,
    ],
    ['that is away lacks, no longer', { matchIndex: 700, state: 'probe', recentActive: false }, null, usual],
  ])('keeps what a follower %s', async (_what, peer, underWay, index) => {
    const { compactor, peers, snapshots, reported } = setUp();
    peers.push({ matchIndex: 20_000, state: 'replicate', recentActive: true }, peer);
    snapshots.underWay = underWay;
    compactor.consider();
    await compactor.settled();
    expect(reported).toEqual(index === null ? [] : [{ kind: 'compact', index }]);
  });

  it('keeps nothing for followers once the log is too long, by count or by bytes', async () => {
    const { compactor, loop, applier, peers, reported } = setUp();
    peers.push({ matchIndex: 0, state: 'probe', recentActive: true });
    applier.applied = REPLICA_LIMITS.retainedEntries + 2;
    compactor.consider();
    await compactor.settled();
    loop.core.logBytes = REPLICA_LIMITS.retainedBytes + 1;
    applier.applied = REPLICA_LIMITS.compactEntries;
    compactor.consider();
    await compactor.settled();
    const shorter = REPLICA_LIMITS.compactEntries - REPLICA_LIMITS.keptEntries / 10;
    expect(reported).toEqual([
      { kind: 'compact', index: REPLICA_LIMITS.retainedEntries + 2 - REPLICA_LIMITS.keptEntries },
      { kind: 'compact', index: shorter },
    ]);
  });

  it('keeps a longer log for a follower that fetches a snapshot, even while it is silent, but within a limit', async () => {
    const { compactor, applier, peers, snapshots, reported } = setUp();
    const { retainedEntries, retainedForSnapshot, keptEntries } = REPLICA_LIMITS;
    peers.push({ matchIndex: 0, state: 'snapshot', recentActive: false });
    snapshots.underWay = 0;
    snapshots.isCatchingUp = () => true;
    applier.applied = retainedEntries * retainedForSnapshot;
    compactor.consider();
    await compactor.settled();
    expect(reported).toEqual([]);

    applier.applied += 2;
    compactor.consider();
    await compactor.settled();
    expect(reported).toEqual([{ kind: 'compact', index: applier.applied - keptEntries }]);
  });

  it('reports a failure instead of leaving a promise rejected', async () => {
    const { compactor, applier, reported } = setUp();
    applier.flush = () => Promise.reject(FAILURE);
    compactor.consider();
    await compactor.settled();
    expect(reported).toEqual([FAILURE]);
  });

  it.each(['being replaced', 'replaced'])('gives up when the state is %s by a snapshot', async (when) => {
    const { compactor, loop, applier, reported } = setUp();
    applier.flush = () => {
      if (when === 'replaced') applier.store = {} as StateStore;
      else loop.restoring = 9;
      return Promise.reject(new Fault('stopping', 'the state is closed'));
    };
    compactor.consider();
    await compactor.settled();
    expect(reported).toEqual([]);
  });
});
