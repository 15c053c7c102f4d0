import { Packr } from 'msgpackr';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { zstdDecompressSync } from 'node:zlib';
import { beforeAll, describe, expect, it } from 'vitest';
import { LIMITS } from '../../../src/base/limits.ts';
import { apply, type ChangeEvent } from '../../../src/state/apply.ts';
import { decodeEntry, decodeRecord, encodeRecord } from '../../../src/state/codec.ts';
import { finishLoading, loadRecord } from '../../../src/state/loading.ts';
import { ClusterState } from '../../../src/state/tables/state.ts';
import type { StateRecord, StateTable, StateTables } from '../../../src/state/tables/tables.ts';

/**
 * Replicas of different versions must derive the same state from the same log. log.zst contains log entries as release
 * 0c4d90f stored them, and what its `apply` returned for each of them. README.md describes how the file was written.
 */

interface History {
  /** The node or the test of the release that wrote these entries. */
  readonly name: string;
  readonly entries: readonly StoredEntry[];
}

interface StoredEntry {
  readonly index: number;
  readonly entry: Uint8Array;
  readonly results: readonly { readonly origin: string; readonly results: readonly { readonly ok: boolean }[] }[];
  readonly changes: readonly { readonly table: StateTable; readonly key: string; readonly record: StoredRecord }[];
  readonly events: readonly StoredEvent[];
}

/** The bytes in the state's database; null: the record was removed. */
type StoredRecord = Uint8Array | null;
type StoredEvent = Readonly<Record<string, unknown>> & { readonly record?: StoredRecord };

/** Every command of the release. */
const COMMANDS = `
  submit holdJob assign handBack preempt started ended archiveLogs noteInvocation cancel retry
  createGroup closeGroup cancelGroup
  createSchedule setSchedule deleteSchedule triggerSchedule planSchedule fireSchedule
  setSecret deleteSecret setQueue resetQueue
  registerRunner loseRunner drainRunner clock purge
  announceNode wishMember setVoterPolicy forgetNode
  createToken revokeToken createJoinToken useJoinToken createCluster refoundCluster`;

/**
 * Limits that `apply` enforces. Replicas with different limits accept different commands, and most limits are too high
 * to be reached in log.zst.
 */
const ENFORCED_LIMITS = {
  attempts: 1000,
  batchJobs: 1_000_000,
  catchUpMaxMs: 365 * 24 * 60 * 60 * 1000,
  childDepth: 16,
  cronLength: 256,
  dependencies: 256,
  groupRunningMax: 1_000_000,
  groupTtlMs: 7 * 24 * 60 * 60 * 1000,
  groups: 100_000,
  idempotencyKeyLength: 256,
  idempotencyKeys: 1_000_000,
  idempotencyTtlMs: 24 * 60 * 60 * 1000,
  invocationTtlMs: 7 * 24 * 60 * 60 * 1000,
  invocations: 10_000,
  jobSecrets: 32,
  joinTokenUses: 1000,
  liveChildren: 100_000,
  liveJobs: 2_000_000,
  members: 1000,
  nameLength: 256,
  priorityMax: 100,
  queueWeightMax: 1000,
  queues: 10_000,
  retentionMs: 7 * 24 * 60 * 60 * 1000,
  runnersLost: 4,
  schedules: 10_000,
  secretBytes: 16 * 1024,
  secrets: 1000,
  tokens: 10_000,
};

const packr = new Packr({ useRecords: false, int64AsType: 'number' });
let histories: readonly History[];

beforeAll(() => {
  const bytes = zstdDecompressSync(readFileSync(join(import.meta.dirname, 'log.zst')));
  histories = packr.unpack(bytes) as readonly History[];
});

describe('the log of release 0c4d90f', () => {
  it('contains every command of the release, accepted and refused', () => {
    const outcomes = new Set(histories.flatMap(({ entries }) => entries.flatMap(outcomesOf)));
    const expected = COMMANDS.trim()
      .split(/\s+/)
      .flatMap((kind) => [`${kind} accepted`, `${kind} refused`]);
    expect(expected.filter((outcome) => !outcomes.has(outcome))).toEqual([]);
  });

  it('is subject to the same limits', () => {
    expect(LIMITS).toMatchObject(ENFORCED_LIMITS);
  });

  it('leads to the same results, records and events', () => {
    for (const { name, entries } of histories) replay(new ClusterState(), entries, name);
  });

  it('leads to the same after a restart from the records that the release stored', () => {
    for (const { name, entries } of histories) {
      const half = Math.floor(entries.length / 2);
      replay(load(entries.slice(0, half)), entries.slice(half), `${name}, after a restart`);
    }
  });
});

function replay(state: ClusterState, entries: readonly StoredEntry[], name: string): void {
  for (const stored of entries) {
    const at = `${name}, entry ${stored.index}`;
    const applied = apply(state, decodeEntry(stored.entry), stored.index);
    expectSame(applied.results, stored.results, `${at}: results`);
    const changes = new Map(applied.changes.map((change) => [keyOf(change), change]));
    expectSame([...changes.keys()].toSorted(), stored.changes.map(keyOf).toSorted(), `${at}: changed records`);
    for (const change of stored.changes) {
      const { table, value } = changes.get(keyOf(change))!;
      expectSameRecord(encode(table, value), change.record, `${at}: ${keyOf(change)}`);
    }
    expectSameEvents(applied.events.map(storedEvent), stored.events, `${at}: events`);
  }
}

function expectSameEvents(actual: readonly StoredEvent[], expected: readonly StoredEvent[], at: string): void {
  const withoutRecords = (events: readonly StoredEvent[]) => events.map(({ record: _, ...event }) => event);
  expectSame(withoutRecords(actual), withoutRecords(expected), at);
  for (const [n, { record = null }] of expected.entries()) {
    expectSameRecord(actual[n]?.record ?? null, record, `${at}, the record of event ${n}`);
  }
}

/** Other bytes are the same record if they have the same content: the order of fields may differ. */
function expectSameRecord(actual: StoredRecord, expected: StoredRecord, at: string): void {
  if (actual !== null && expected !== null && Buffer.compare(actual, expected) === 0) return;
  const contentOf = (record: StoredRecord): unknown => record && packr.unpack(record.subarray(1));
  expectSame(contentOf(actual), contentOf(expected), at);
}

function expectSame(actual: unknown, expected: unknown, at: string): void {
  // Many times faster than an assertion, which is left to explain a difference.
  if (!isDeepStrictEqual(actual, expected)) expect(actual, at).toEqual(expected);
}

function keyOf({ table, key }: { readonly table: string; readonly key: string }): string {
  return `${table} ${key}`;
}

function encode(table: StateTable, value: unknown): StoredRecord {
  return value === null ? null : encodeRecord(table, value as StateTables[StateTable]);
}

/** Each event holds a record under the name of its kind, except for that of a purged job. */
function storedEvent(event: ChangeEvent): StoredEvent {
  if (event.kind === 'purged') return event;
  const { [event.kind]: value, ...rest } = event as ChangeEvent & Record<string, unknown>;
  return { ...rest, record: encode(event.kind, value) };
}

/** What a node of today holds when it starts from the records that these entries left behind. */
function load(entries: readonly StoredEntry[]): ClusterState {
  const records = new Map(entries.flatMap(({ changes }) => changes.map((change) => [keyOf(change), change])));
  const state = new ClusterState();
  const groupsFirst = [...records.values()].toSorted(
    (a, b) => Number(b.table === 'group') - Number(a.table === 'group'),
  );
  for (const { table, key, record } of groupsFirst) {
    if (record !== null) loadRecord(state, { table, key, value: decodeRecord(table, record) } as StateRecord);
  }
  finishLoading(state);
  return state;
}

/** Reads the stored bytes itself, since today's decoder may use other names. */
function outcomesOf({ entry, results }: StoredEntry): string[] {
  const view = Buffer.from(entry);
  const outcomes: string[] = [];
  for (let at = 13; at < view.length; at += 4 + view.readUInt32BE(at)) {
    const { origin, commands } = packr.unpack(view.subarray(at + 5, at + 4 + view.readUInt32BE(at)));
    const answer = results.find((one) => one.origin === origin)?.results ?? [];
    outcomes.push(...answer.map(({ ok }, n) => `${commands[n]?.kind} ${ok ? 'accepted' : 'refused'}`));
  }
  return outcomes;
}
