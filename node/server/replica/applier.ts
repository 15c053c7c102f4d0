import type { Entry, Index, SnapshotMeta } from '../../../raft/index.ts';
import {
  apply,
  decodeEntry,
  finishLoading,
  loadRecord,
  type ProposalResults,
  type StateRecord,
} from '../../../src/state/member.ts';
import { type ChangeEvent, ClusterState } from '../../../src/state/index.ts';
import type { StateLayer } from '../../../src/state/layer.ts';
import type { StateStore } from '../storage/ports.ts';
import type { ReplicaLimits } from './limits.ts';
import type { Runtime } from './runtime.ts';

type ApplierLimits = Pick<ReplicaLimits, 'unwrittenEntries' | 'unwrittenBytes'>;

export interface ApplierListener {
  /** Receives the results of every node's proposals. The proposer ignores those of other origins. */
  results(results: ProposalResults): void;
  changed(events: readonly ChangeEvent[], index: Index): void;
  /** Called when the state in memory includes every entry up to `index`, and there is room for more entries. */
  applied(index: Index): void;
  configuration(entry: Extract<Entry, { kind: 'configuration' }>): void;
  /**
   * Called when the state after the entry at `index` is to be compared between members, from the key `from` on. The
   * store has been asked to write everything up to that entry, and nothing later yet.
   */
  compare(store: StateStore, index: Index, from: string): void;
  fatal(error: unknown): void;
}

interface AppliedBatch {
  readonly changes: readonly StateRecord[];
  /** The size of the entries that made these changes. */
  readonly bytes: number;
  readonly index: Index;
}

/**
 * Applies committed entries to the state in memory and writes the changes to the state's database afterwards. Results
 * do not wait for the database, because the log is durable; the amount of unwritten changes is limited. The event loop
 * runs between two batches of committed entries, so that a replica that catches up still sends heartbeats.
 */
export class Applier {
  #state: ClusterState;
  #store: StateStore;
  readonly #listener: ApplierListener;
  readonly #runtime: Pick<Runtime, 'soon'>;
  readonly #limits: ApplierLimits;
  #applied: Index;
  #written: Index;
  #unwrittenBytes = 0;
  #replaced: Promise<void> = Promise.resolve();
  #waiters: { readonly index: Index; readonly resolve: () => void }[] = [];

  /** @param state the result of `loadState` for this store */
  constructor(
    state: ClusterState,
    store: StateStore,
    listener: ApplierListener,
    runtime: Pick<Runtime, 'soon'>,
    limits: ApplierLimits,
  ) {
    this.#state = state;
    this.#store = store;
    this.#listener = listener;
    this.#runtime = runtime;
    this.#limits = limits;
    this.#applied = store.applied;
    this.#written = store.applied;
  }

  get state(): ClusterState {
    return this.#state;
  }

  get store(): StateStore {
    return this.#store;
  }

  /** Queries the database. The query is repeated from the start when a snapshot replaced the database meanwhile. */
  async read<Answer>(query: (store: StateStore) => Promise<Answer>): Promise<Answer> {
    for (;;) {
      await this.#replaced;
      const store = this.#store;
      try {
        return await query(store);
      } catch (error) {
        await this.#replaced;
        if (store === this.#store) throw error;
      }
    }
  }

  get applied(): Index {
    return this.#applied;
  }

  apply(entries: readonly Entry[]): void {
    let changes: StateRecord[] = [];
    let bytes = 0;
    for (const entry of entries) {
      if (entry.kind === 'data') {
        const compareFrom = this.#applyData(entry.index, entry.data, changes);
        bytes += entry.data.length;
        if (compareFrom !== null) {
          this.#compare(entry.index, changes, compareFrom);
          changes = [];
        }
      }
      this.#applied = entry.index;
      if (entry.kind === 'configuration') this.#listener.configuration(entry);
    }
    this.#wake();
    void this.#writeBatch(this.#store, { changes, bytes, index: this.#applied });
  }

  /** Resolves once `index` is applied to the state in memory. */
  async waitFor(index: Index): Promise<void> {
    if (this.#applied >= index) return;
    await new Promise<void>((resolve) => this.#waiters.push({ index, resolve }));
  }

  /** Makes everything that is applied at the time of the call durable, and returns its index. */
  async flush(): Promise<Index> {
    const upTo = this.#applied;
    await this.#store.flush();
    return upTo;
  }

  /** Replaces the state by a received snapshot. Concurrent calls run one after another. */
  replace(meta: SnapshotMeta, install: () => Promise<StateStore>): Promise<void> {
    const replacement = this.#replaced.then(() => this.#replace(meta, install));
    // The caller gets the error from `replacement`. This chain only orders the calls.
    this.#replaced = replacement.catch(() => undefined);
    return replacement;
  }

  async close(): Promise<void> {
    await this.#replaced;
    await this.#store.flush();
    await this.#store.close();
  }

  async #replace(meta: SnapshotMeta, install: () => Promise<StateStore>): Promise<void> {
    await this.#store.close();
    this.#store = await install();
    this.#state = await loadState(this.#store, this.#state.layers);
    this.#applied = meta.index;
    this.#written = meta.index;
    this.#unwrittenBytes = 0;
    this.#wake();
  }

  #compare(index: Index, changes: readonly StateRecord[], from: string): void {
    // If this write fails, so does the one of the remaining changes, which is reported.
    this.#store.write(changes, index).catch(() => undefined);
    this.#listener.compare(this.#store, index, from);
  }

  /** Applies one entry and adds its changes to `changes`. Returns its `AppliedEntry.compareFrom`. */
  #applyData(index: Index, data: Uint8Array, changes: StateRecord[]): string | null {
    const outcome = apply(this.#state, decodeEntry(data), index);
    for (const record of outcome.changes) changes.push(record);
    for (const results of outcome.results) this.#listener.results(results);
    this.#listener.changed(outcome.events, index);
    return outcome.compareFrom;
  }

  #wake(): void {
    if (this.#waiters.length === 0) return;
    const ready = this.#waiters.filter((waiter) => waiter.index <= this.#applied);
    this.#waiters = this.#waiters.filter((waiter) => waiter.index > this.#applied);
    for (const waiter of ready) waiter.resolve();
  }

  async #writeBatch(store: StateStore, { changes, bytes, index }: AppliedBatch): Promise<void> {
    this.#unwrittenBytes += bytes;
    const { unwrittenEntries, unwrittenBytes } = this.#limits;
    const hasRoom = index - this.#written <= unwrittenEntries && this.#unwrittenBytes <= unwrittenBytes;
    if (hasRoom) this.#runtime.soon(() => this.#listener.applied(index));
    try {
      await store.write(changes, index);
    } catch (error) {
      if (store === this.#store) this.#listener.fatal(error);
      return;
    }
    if (store !== this.#store) return;
    this.#written = Math.max(this.#written, index);
    this.#unwrittenBytes -= bytes;
    if (!hasRoom) this.#listener.applied(index);
  }
}

/** Loads the state from the database into memory. */
export async function loadState(store: StateStore, layers: readonly StateLayer[]): Promise<ClusterState> {
  const state = new ClusterState(layers);
  for await (const records of store.load()) for (const record of records) loadRecord(state, record);
  finishLoading(state);
  return state;
}
