import { assert, unreachable } from '../../../src/base/errors.ts';
import type { Entry, HardState, Index, PersistRequest, SnapshotMeta } from '../../../raft/index.ts';
import { entryBytes } from './block-codec.ts';

/** One requested change of the log. */
export type LogWrite =
  | { readonly kind: 'persist'; readonly request: PersistRequest }
  | { readonly kind: 'compact'; readonly meta: SnapshotMeta };

export interface LogState {
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta | null;
  readonly first: Index;
  readonly last: Index;
}

/** Several writes combined into one change of the log on disk. */
export interface LogPlan {
  readonly hardState: HardState;
  /** The snapshot before the log. It is the same object as before if it is unchanged. */
  readonly snapshot: SnapshotMeta | null;
  readonly first: Index;
  /** Entries on disk up to this index are kept; the others are dropped. Less than `first` if none is kept. */
  readonly kept: Index;
  /** `dropped` if all entries on disk are dropped, including those up to `kept`. */
  readonly durable: 'kept' | 'dropped';
  /** The new entries, beginning at kept + 1. */
  readonly entries: readonly Entry[];
}

/** Combines the writes in order. Changes that a later write cancels are not written to disk. */
export function planWrites(state: LogState, writes: readonly LogWrite[]): LogPlan {
  let plan: MutablePlan = { ...state, kept: state.last, durable: 'kept', entries: [] };
  for (const write of writes)
    plan = write.kind === 'persist' ? persist(plan, write.request) : compact(plan, write.meta);
  return plan;
}

/** Returns the approximate size of a write in the batch. */
export function writeBytes(write: LogWrite): number {
  switch (write.kind) {
    case 'persist':
      return write.request.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    case 'compact':
      return 0;
    default:
      return unreachable(write);
  }
}

type MutablePlan = Omit<LogPlan, 'entries'> & { readonly entries: Entry[] };

function lastOf(plan: LogPlan): Index {
  return plan.kept + plan.entries.length;
}

function persist(before: MutablePlan, request: PersistRequest): MutablePlan {
  const { snapshot, truncateFrom, hardState } = request;
  let plan = before;
  if (snapshot !== null) plan = replaced(plan, snapshot);
  else if (truncateFrom !== null) plan = truncated(plan, truncateFrom);
  append(plan, snapshot === null ? request.entries : request.entries.filter(({ index }) => index > snapshot.index));
  if (hardState !== null) plan = { ...plan, hardState: checked(plan.hardState, hardState) };
  assert(plan.hardState.commit <= lastOf(plan), 'the committed entries are in the log');
  assert((plan.entries.at(-1)?.term ?? 0) <= plan.hardState.term, 'no entry has a later term than the node');
  return plan;
}

function replaced(plan: MutablePlan, meta: SnapshotMeta): MutablePlan {
  assert(meta.index >= plan.first - 1, 'a snapshot is never older than the one before the log');
  return { ...plan, snapshot: meta, first: meta.index + 1, kept: meta.index, durable: 'dropped', entries: [] };
}

function truncated(plan: MutablePlan, from: Index): MutablePlan {
  assert(from >= plan.first, 'entries before the snapshot are never truncated');
  assert(from > plan.hardState.commit, 'committed entries are never truncated');
  if (from <= plan.kept) return { ...plan, kept: from - 1, entries: [] };
  plan.entries.length = Math.min(plan.entries.length, from - 1 - plan.kept);
  return plan;
}

function append(plan: MutablePlan, entries: readonly Entry[]): void {
  let next = lastOf(plan) + 1;
  for (const entry of entries) {
    assert(
      entry.index === next++,
      'entries are appended without gaps, after the truncation of those that they replace',
    );
    plan.entries.push(entry);
  }
}

function compact(plan: MutablePlan, meta: SnapshotMeta): MutablePlan {
  if (meta.index < plan.first) return plan;
  if (meta.index > lastOf(plan)) return replaced(plan, meta);
  return { ...plan, snapshot: meta, first: meta.index + 1 };
}

function checked(before: HardState, after: HardState): HardState {
  assert(after.term >= before.term, 'the term never decreases');
  assert(
    after.term > before.term || before.vote === null || after.vote === before.vote,
    'a vote never changes within a term',
  );
  return after;
}
