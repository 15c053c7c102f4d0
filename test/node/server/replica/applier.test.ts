import { describe, expect, it } from 'vitest';
import { Applier, type ApplierListener } from '../../../../node/server/replica/applier.ts';
import { REPLICA_LIMITS, type ReplicaLimits } from '../../../../node/server/replica/limits.ts';
import type { StateStore } from '../../../../node/server/storage/ports.ts';
import type { SnapshotMeta } from '../../../../raft/types.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { encodeEntry } from '../../../../src/state/codec.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';

const NOBODY = { voters: [], outgoing: [], learners: [], learnersNext: [] };

function metaAt(index: number): SnapshotMeta {
  return { index, term: 1, configuration: NOBODY };
}

class FakeStore {
  readonly applied: number;
  readonly loading = Promise.withResolvers<void>();
  readonly writing = Promise.withResolvers<void>();
  isClosed = false;

  constructor(applied: number) {
    this.applied = applied;
  }

  async *load(): AsyncIterable<never> {
    await this.loading.promise;
    yield* [];
  }

  async flush(): Promise<void> {
    this.require();
  }

  async write(): Promise<void> {
    await this.writing.promise;
  }

  async close(): Promise<void> {
    this.require();
    this.isClosed = true;
  }

  require(): number {
    if (this.isClosed) throw new Fault('diskFailed', 'the database is closed');
    return this.applied;
  }
}

async function ask(store: StateStore): Promise<number> {
  await new Promise((resolve) => setImmediate(resolve));
  return (store as unknown as FakeStore).require();
}

function setUp(limits: Partial<ReplicaLimits> = {}) {
  const first = new FakeStore(1);
  const reported: number[] = [];
  const nextTurn: (() => void)[] = [];
  const applier = new Applier(
    new ClusterState(STATE_LAYERS),
    first as unknown as StateStore,
    { applied: (index: number) => void reported.push(index), changed: () => undefined } as unknown as ApplierListener,
    { soon: (action) => void nextTurn.push(action) },
    { ...REPLICA_LIMITS, ...limits },
  );
  const replace = (store: FakeStore): Promise<void> =>
    applier.replace(metaAt(store.applied), async () => store as unknown as StateStore);
  return { applier, first, replace, reported, nextTurn };
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

describe('Applier', () => {
  it('makes readers wait while a snapshot replaces the state', async () => {
    const { applier, first, replace } = setUp();
    const second = new FakeStore(2);
    const replaced = replace(second);
    await expect.poll(() => first.isClosed).toBe(true);
    const read = applier.read(ask);
    second.loading.resolve();
    await replaced;
    expect(await read).toBe(2);
  });

  it('repeats a query on the new database when the old one was closed during it', async () => {
    const { applier, replace } = setUp();
    const second = new FakeStore(2);
    second.loading.resolve();
    const read = applier.read(ask);
    await replace(second);
    expect(await read).toBe(2);
  });

  it('reports the failure of a database that was not replaced', async () => {
    const { applier, first } = setUp();
    first.isClosed = true;
    await expect(applier.read(ask)).rejects.toMatchObject({ code: 'diskFailed' });
  });

  it('installs concurrent snapshots one after another', async () => {
    const { applier, replace } = setUp();
    const second = new FakeStore(2);
    const third = new FakeStore(3);
    const both = [replace(second), replace(third)];
    third.loading.resolve();
    await new Promise((resolve) => setTimeout(resolve, 10));
    expect(second.isClosed).toBe(false);
    second.loading.resolve();
    await Promise.all(both);
    expect(applier.applied).toBe(3);
    expect(second.isClosed).toBe(true);
  });

  it('asks for more committed entries only after the event loop has run', async () => {
    const { applier, first, reported, nextTurn } = setUp();
    first.writing.resolve();
    applier.apply([{ kind: 'noop', index: 2, term: 1 }]);
    await turn();
    expect(applier.applied).toBe(2);
    expect(reported).toEqual([]);
    nextTurn.shift()?.();
    expect(reported).toEqual([2]);
  });

  it('asks for no more entries while too many bytes are unwritten, however few the entries', async () => {
    const { applier, first, reported, nextTurn } = setUp({ unwrittenBytes: 10 });
    applier.apply([{ kind: 'data', index: 2, term: 1, data: encodeEntry({ at: 1, proposals: [] }) }]);
    await turn();
    expect(reported).toEqual([]);
    expect(nextTurn).toEqual([]);
    first.writing.resolve();
    await turn();
    expect(reported).toEqual([2]);
    applier.apply([{ kind: 'noop', index: 3, term: 1 }]);
    expect(nextTurn.length).toBe(1);
  });

  it('closes the new database when it is closed while a snapshot replaces the old one', async () => {
    const { applier, replace } = setUp();
    const second = new FakeStore(2);
    const replaced = replace(second);
    const closed = applier.close();
    second.loading.resolve();
    await Promise.all([replaced, closed]);
    expect(second.isClosed).toBe(true);
  });
});
