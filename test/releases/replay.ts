import { Packr } from 'msgpackr';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { zstdDecompressSync } from 'node:zlib';
import { beforeAll, expect, it } from 'vitest';
import type { LimitName } from '../../src/base/limits.ts';
import { apply, type ChangeEvent } from '../../src/state/apply.ts';
import { decodeEntry, decodeRecord, encodeRecord } from '../../src/state/codec.ts';
import { storedText } from '../../src/state/jobs/stored-text.ts';
import { finishLoading, loadRecord } from '../../src/state/loading.ts';
import type { EntryPayload } from '../../src/state/proposal.ts';
import { limitAtLevel } from '../../src/state/tables/limit-of.ts';
import { ClusterState } from '../../src/state/tables/state.ts';
import type { StateRecord, StateTable, StateTables } from '../../src/state/tables/tables.ts';
import { STATE_LAYERS } from '../support/state-layers.ts';
import type { Release } from './releases.ts';

/**
 * Replicas of different versions must derive the same state from the same log. The log.zst of a release contains log
 * entries as it stored them, and what its `apply` returned for each of them.
 */

interface History {
  /** The node or the test of the release that wrote these entries. */
  readonly name: string;
  readonly entries: readonly StoredEntry[];
}

interface StoredEntry {
  readonly index: number;
  readonly entry: Uint8Array;
  readonly results: readonly StoredResults[];
  readonly changes: readonly { readonly table: StateTable; readonly key: string; readonly record: StoredRecord }[];
  readonly events: readonly StoredEvent[];
}

interface StoredResults {
  readonly origin: string;
  readonly sequence: number;
  readonly results: readonly { readonly ok: boolean; readonly code?: string; readonly message?: string }[];
}

/** The bytes in the state's database; null: the record was removed. */
type StoredRecord = Uint8Array | null;
type StoredEvent = Readonly<Record<string, unknown>> & { readonly record?: StoredRecord };

interface StateMachine {
  /** The stored kinds of all commands. */
  readonly commands: readonly string[];
  /**
   * The limits that `apply` enforces. Replicas with different limits accept different commands, and most limits are too
   * high to be reached in log.zst.
   */
  readonly limits: Readonly<Record<string, unknown>>;
}

const packr = new Packr({ useRecords: false, int64AsType: 'number' });

/** Declares the tests of the log of a release. */
export function testReplay({ commit, level }: Release): void {
  const read = (file: string) => readFileSync(join(import.meta.dirname, commit, file));
  const { commands, limits } = JSON.parse(read('state-machine.json').toString()) as StateMachine;
  let histories: readonly History[];

  beforeAll(() => {
    histories = packr.unpack(zstdDecompressSync(read('log.zst'))) as readonly History[];
    return () => (histories = []);
  });

  it('contains every command of the release, accepted and refused', () => {
    const outcomes = new Set(histories.flatMap(({ entries }) => entries.flatMap(outcomesOf)));
    const expected = commands.flatMap((kind) => [`${kind} accepted`, `${kind} refused`]);
    expect(expected.filter((outcome) => !outcomes.has(outcome))).toEqual([]);
  });

  it('is subject to the same limits at its level', () => {
    const names = Object.keys(limits) as LimitName[];
    expect(Object.fromEntries(names.map((name) => [name, limitAtLevel(level, name)]))).toEqual(limits);
  });

  it('leads to the same results, records and events', () => {
    for (const { name, entries } of histories) replay(new ClusterState(STATE_LAYERS), entries, name);
  });

  it('leads to the same after a restart from the records that the release stored', () => {
    for (const { name, entries } of histories) {
      const half = Math.floor(entries.length / 2);
      replay(load(entries.slice(0, half)), entries.slice(half), `${name}, after a restart`);
    }
  });
}

function replay(state: ClusterState, entries: readonly StoredEntry[], name: string): void {
  for (const stored of entries) {
    const at = `${name}, entry ${stored.index}`;
    const entry = decodeEntry(stored.entry);
    const applied = apply(state, entry, stored.index);
    expectSame(
      withoutWording(applied.results, entry, state),
      withoutWording(stored.results, entry, state),
      `${at}: results`,
    );
    const changes = new Map(applied.changes.map((change) => [keyOf(change), change]));
    expectSame([...changes.keys()].toSorted(), stored.changes.map(keyOf).toSorted(), `${at}: changed records`);
    for (const change of stored.changes) {
      const { table, value } = changes.get(keyOf(change))!;
      expectSameRecord(encode(table, value), change.record, `${at}: ${keyOf(change)}`);
    }
    expectSameEvents(applied.events.map(storedEvent), stored.events, `${at}: events`);
  }
}

/**
 * The message of a refusal only goes to the caller, so it may be reworded. The exception is a submission that could
 * also be the firing of a schedule, which stores the message in the state.
 */
function withoutWording(all: readonly StoredResults[], { proposals }: EntryPayload, state: ClusterState): unknown {
  return all.map(({ origin, sequence, results }) => {
    const { principal, commands } = proposals.find((one) => one.origin === origin && one.sequence === sequence)!;
    const couldFire = principal.kind === 'token' || principal.kind === 'local';
    const comparable = results.map(({ message, ...result }, n) => {
      const isStored = couldFire && commands[n]?.kind === 'submit' && result.code !== 'needsUpgrade';
      return isStored ? { ...result, message: message && storedText(state, message) } : result;
    });
    return { origin, sequence, results: comparable };
  });
}

function expectSameEvents(actual: readonly StoredEvent[], expected: readonly StoredEvent[], at: string): void {
  // `waitedMs` is only for the metrics of a node.
  const withoutRecords = (events: readonly StoredEvent[]) =>
    events.map(({ record: _, waitedMs: __, ...event }) => event);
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

/** Most events hold a record under the name of their kind, which is compared as it is stored. */
function storedEvent(event: ChangeEvent): StoredEvent {
  if (event.kind === 'purged' || event.kind === 'internal' || event.kind === 'contentName' || event.kind === 'testRun')
    return event;
  const { [event.kind]: value, ...rest } = event as ChangeEvent & Record<string, unknown>;
  return { ...rest, record: encode(event.kind, value) };
}

/** The state of a current node that starts from the records that these entries wrote. */
function load(entries: readonly StoredEntry[]): ClusterState {
  const records = new Map(entries.flatMap(({ changes }) => changes.map((change) => [keyOf(change), change])));
  const state = new ClusterState(STATE_LAYERS);
  const groupsFirst = [...records.values()].toSorted(
    (a, b) => Number(b.table === 'group') - Number(a.table === 'group'),
  );
  for (const { table, key, record } of groupsFirst) {
    if (record !== null) loadRecord(state, { table, key, value: decodeRecord(table, record) } as StateRecord);
  }
  finishLoading(state);
  return state;
}

/** Reads the stored bytes itself, since the current decoder may use other names. */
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
