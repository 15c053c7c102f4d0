import { join } from 'node:path';
import type { Index } from '../../../raft/index.ts';
import type { AuditEntry } from '../../../src/access/audit/entry.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { assert, AssertionError, Fault } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { type ClusterRecord, decodeRecord, type RecordFormat, type StateRecord } from '../../../src/state/member.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { DatabaseWatch } from '../../platform/leveldb/database-watch.ts';
import { encodeDump } from './dump-codec.ts';
import { jobsAmong, mergedJobs, searchJobs } from './job-listing.ts';
import { ANY_ROOM, type EnsureRoom } from './log-room.ts';
import type { KeptJob, StateStore } from './ports.ts';
import { withRepair } from './repair-advice.ts';
import {
  addOperations,
  checkStateDatabase,
  countRows,
  encodeApplied,
  flushDatabase,
  openStateDatabase,
  type StateOperation,
  readApplied,
  readCompared,
  readFormerJobs,
  readJobRows,
  readParts,
  readRows,
  type DatabaseRow,
  type DatabaseSnapshot,
  type StateDatabase,
  withoutOrphans,
} from './state-database.ts';
import { digestRows } from './state-digest.ts';
import { findLiveState, finishSwitch, removeOtherStates } from './state-folder.ts';
import { ensureIndex, KEPT_UNTIL_ROWS, keptJobOf, keptAfter, PROJECT_ROWS, projectOfRow } from './state-index.ts';
import { ALL_RECORDS, APPLIED_KEY, databaseKey, FINAL_JOB_PREFIX, LIVE_RECORDS, recordOf } from './state-keys.ts';
import { TermIndex } from './term-index.ts';

/** The most records that are encoded at a time, so that the event loop is not blocked for long. */
const GROUP_RECORDS = 2048;
/**
 * The number of entries after which a group is written. A member that catches up would otherwise wait for the timer at
 * each `unwrittenEntries`.
 */
const GROUP_ENTRIES = 1024;
/**
 * How long changes are collected before they are written. Records of jobs change several times in a short time, and
 * only the last value is written. Nothing waits for the database, because the log is durable.
 */
const GATHER_MS = 50;

/** The pause between two steps of a digest, each of which takes a few milliseconds. */
const DIGEST_PAUSE_MS = 20;

/** The number of rows in the first read of the index. */
const FIRST_STEP = 16;

const CLUSTER_KEY = databaseKey('cluster', 'cluster');

/** Called when the files of an open state turn out to be damaged. The store then refuses all writes. */
export type OnDamage = (fault: Fault) => void;

/**
 * Opens or creates the live state in `parent`, and removes what crashes left there. `logBegin` is the index of the
 * snapshot after which the log begins, or 0 without one.
 * @throws Fault `corrupt`, `diskFull`, `diskFailed`; Rejection `conflict`, `wrongVersion`
 */
export async function openStateStore(
  parent: string,
  logBegin: Index = 0,
  ensureRoom = ANY_ROOM,
  onDamage?: OnDamage,
): Promise<StateStore> {
  try {
    await finishSwitch(parent, logBegin);
    const live = await findLiveState(parent);
    await removeOtherStates(parent, live);
    await checkStateDatabase(join(parent, live));
    return await openStateFolder(join(parent, live), ensureRoom, onDamage);
  } catch (error) {
    throw withRepair(storageError(error, `opening the state in ${parent}`));
  }
}

export async function openStateFolder(
  folder: string,
  ensureRoom: EnsureRoom,
  onDamage: OnDamage = () => {},
): Promise<StateStore> {
  const database = await openStateDatabase(folder);
  try {
    await ensureIndex(database, () => readJobRows(database));
    const cluster = await database.get(CLUSTER_KEY);
    const format = formatFor(cluster === undefined ? null : decodeRecord('cluster', cluster));
    const terms = await TermIndex.open({ database, ensureRoom });
    return createStateStore(
      { database, terms, ensureRoom, onDamage },
      { applied: await readApplied(database), format },
    );
  } catch (error) {
    await database.close();
    throw error;
  }
}

function formatFor(cluster: ClusterRecord | null): RecordFormat {
  return clusterHas({ cluster }, 'valueChecksums') ? 'checked' : 'plain';
}

interface StateStoreDependencies {
  readonly database: StateDatabase;
  readonly terms: TermIndex;
  readonly ensureRoom: EnsureRoom;
  readonly onDamage: OnDamage;
}

/** Changes that are written together. */
interface WriteGroup {
  /** The last value of each record, by its key in the database. */
  readonly records: Map<string, StateRecord>;
  /** The applied index before the group's first change. */
  readonly after: Index;
  applied: Index;
  /** Whether the group is written as soon as the groups before it are. */
  isDue: boolean;
  readonly written: PromiseWithResolvers<void>;
  /** Called when the group has been written, before any later group is. */
  onWritten?: () => void;
}

function createStateStore(
  { database, terms, ensureRoom, onDamage }: StateStoreDependencies,
  opened: { readonly applied: Index; readonly format: RecordFormat },
): StateStore {
  let { applied, format } = opened;
  let requestedIndex = applied;
  /** The groups that are not in the database yet, oldest first. */
  const unwritten: WriteGroup[] = [];
  /** The last unwritten group, while changes are added to it. */
  let gathering: WriteGroup | null = null;
  let timer: NodeJS.Timeout | undefined;
  let writing: Promise<void> | null = null;
  let ended: Error | null = null;
  const watch = new DatabaseWatch(database.location, (fault) => {
    ended ??= fault;
    onDamage(fault);
  });

  function write(records: readonly StateRecord[], index: Index): Promise<void> {
    if (ended !== null) return Promise.reject(ended);
    assert(index >= requestedIndex, 'the applied index never decreases');
    if ((gathering?.records.size ?? 0) + records.length > GROUP_RECORDS) closeGroup();
    const group = gather();
    requestedIndex = index;
    group.applied = index;
    for (const record of records) group.records.set(databaseKey(record.table, record.key), record);
    if (group.records.size >= GROUP_RECORDS) closeGroup();
    else if (index - group.after >= GROUP_ENTRIES) writeSoon();
    return group.written.promise;
  }

  /** Returns the database as it is after the writes requested so far. Later ones are written in another group. */
  async function freeze(): Promise<DatabaseSnapshot> {
    if (ended !== null) throw ended;
    const frozen = Promise.withResolvers<DatabaseSnapshot>();
    const group = gather();
    group.onWritten = () => frozen.resolve(database.snapshot());
    closeGroup();
    await group.written.promise;
    return await frozen.promise;
  }

  function gather(): WriteGroup {
    if (gathering !== null) return gathering;
    gathering = {
      records: new Map(),
      after: requestedIndex,
      applied: requestedIndex,
      isDue: false,
      written: Promise.withResolvers(),
    };
    unwritten.push(gathering);
    timer = setTimeout(writeSoon, GATHER_MS);
    return gathering;
  }

  /**
   * Makes the gathering group due. It keeps gathering until its write begins, so a slow database gets larger groups
   * instead of more of them.
   */
  function writeSoon(): void {
    if (gathering === null) return;
    clearTimeout(timer);
    gathering.isDue = true;
    writing ??= writeAll();
  }

  function closeGroup(): void {
    writeSoon();
    gathering = null;
  }

  async function writeAll(): Promise<void> {
    for (let [group] = unwritten; group?.isDue === true; [group] = unwritten) {
      if (group === gathering) gathering = null;
      try {
        await terms.inTurn(() => writeGroup(group));
      } catch (error) {
        fail(error);
      }
    }
    writing = null;
  }

  async function writeGroup(group: WriteGroup): Promise<void> {
    const former = await readFormerJobs(database, group.records.values());
    const cluster = group.records.get(CLUSTER_KEY);
    if (cluster?.table === 'cluster') format = formatFor(cluster.value);
    const operations: StateOperation[] = [];
    for (const record of await withoutOrphans(database, group.records))
      addOperations(operations, record, former, format);
    terms.addOperations(operations, group.records.values(), former, group.applied);
    operations.push({ type: 'put', key: APPLIED_KEY, value: encodeApplied(group.applied) });
    await ensureRoom();
    await database.batch(operations);
    ({ applied } = group);
    group.onWritten?.();
    unwritten.shift();
    group.written.resolve();
  }

  function fail(error: unknown): Error {
    const failure = error instanceof AssertionError ? error : storageError(error, 'writing the state');
    ended ??= failure;
    clearTimeout(timer);
    gathering = null;
    // The groups stay in memory, so that `get` returns no earlier values until the node has stopped.
    for (const group of unwritten) {
      group.isDue = false;
      group.written.reject(failure);
    }
    return failure;
  }

  /** Returns the newest value of a record that is not in the database yet. */
  function unwrittenRecord(key: string): StateRecord | undefined {
    return unwritten.findLast(({ records }) => records.has(key))?.records.get(key);
  }

  function unwrittenJobs(): JobId[] {
    const records = unwritten.flatMap((group) => [...group.records.values()]);
    return records.filter(({ table }) => table === 'job').map(({ key }) => key as JobId);
  }

  /** Resolves once the database contains every write requested so far. */
  async function settled(): Promise<void> {
    writeSoon();
    await unwritten.at(-1)?.written.promise;
    if (ended !== null) throw ended;
  }

  /**
   * Yields the rows of a dump, and delays its end until all tables are verified. The receiver accepts nothing
   * before that end.
   */
  async function* verifiedRows(snapshot: DatabaseSnapshot): AsyncGenerator<DatabaseRow> {
    const verified = watch.checkAll();
    // The check may fail before anyone awaits it, which must not count as an unhandled rejection.
    verified.catch(() => undefined);
    yield* readRows(database, { ...ALL_RECORDS, snapshot });
    await verified;
  }

  async function reading<Result>(result: Promise<Result>): Promise<Result> {
    try {
      return await result;
    } catch (error) {
      throw storageError(error, 'reading the state');
    }
  }

  terms.start(fail);
  return {
    get applied() {
      return applied;
    },
    async *load() {
      await settled();
      for (const range of LIVE_RECORDS) for await (const rows of readParts(database, range)) yield rows.map(recordOf);
    },
    write,
    async get(table, key) {
      const newest = unwrittenRecord(databaseKey(table, key));
      if (newest !== undefined) return newest.value as never;
      const keys = [databaseKey(table, key), ...(table === 'job' ? [FINAL_JOB_PREFIX + key] : [])];
      const found = (await reading(database.getMany(keys))).find((value) => value !== undefined);
      return found === undefined ? null : (decodeRecord(table, found) as never);
    },
    async auditEntries(keys) {
      const newest = keys.map((key) => unwrittenRecord(databaseKey('audit', key)));
      const stored = await reading(database.getMany(keys.map((key) => databaseKey('audit', key))));
      return newest.map((record, i) => {
        if (record !== undefined) return record.value as AuditEntry | null;
        return stored[i] === undefined ? null : decodeRecord('audit', stored[i]);
      });
    },
    async *jobs(before) {
      await settled();
      yield* mergedJobs(database, before);
    },
    async *jobsAmong(among, before) {
      await settled();
      yield* jobsAmong(database, among, before);
    },
    async *candidates(search, before) {
      await settled();
      const context = { terms: terms.isComplete ? 'complete' : 'incomplete', unwritten: unwrittenJobs() } as const;
      yield* searchJobs(database, search, context, before);
    },
    async firstToExpire(limit, after = null) {
      await settled();
      const rows: KeptJob[] = [];
      const range = after === null ? KEPT_UNTIL_ROWS : keptAfter(after);
      for await (const row of readRows(database, { ...range, step: FIRST_STEP })) {
        if (rows.push(keptJobOf(row)) >= limit) break;
      }
      return rows;
    },
    async countFinal() {
      await settled();
      return await countRows(database, KEPT_UNTIL_ROWS);
    },
    async countByProject() {
      await settled();
      const counts = new Map<string, number>();
      for await (const rows of readParts(database, PROJECT_ROWS)) {
        for (const project of rows.map(([key]) => projectOfRow(key)))
          counts.set(project, (counts.get(project) ?? 0) + 1);
      }
      return counts;
    },
    async flush() {
      await settled();
      try {
        await flushDatabase(database);
      } catch (error) {
        throw fail(error);
      }
    },
    async dump() {
      await settled();
      const snapshot = database.snapshot();
      const index = await readApplied(database, snapshot);
      return {
        applied: index,
        chunks: encodeDump(index, verifiedRows(snapshot)),
        close: () => snapshot.close(),
      };
    },
    async digest(from, signal) {
      const snapshot = await freeze();
      try {
        return await digestRows(readCompared(database, from, snapshot), () => sleep(DIGEST_PAUSE_MS, { signal }));
      } finally {
        await snapshot.close();
      }
    },
    async close() {
      ended ??= new Fault('stopping', 'the state is closed');
      writeSoon();
      await writing;
      await terms.stop();
      await watch.stop();
      await database.close();
    },
  };
}
