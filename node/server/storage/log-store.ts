import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import type { PersistRequest, SnapshotMeta } from '../../../raft/index.ts';
import { Batcher, oldestWithin } from '../../../src/async/batcher.ts';
import { AssertionError, Fault } from '../../../src/base/errors.ts';
import { type Database, openDatabase } from '../../platform/fs/database.ts';
import { removeTemporaryFiles, syncFolder } from '../../platform/fs/files.ts';
import { storageError } from '../../platform/fs/storage-error.ts';
import { ALL_TABLES, checkBeforeOpening, isCorrupt } from '../../platform/leveldb/check-database.ts';
import { buildChange, type LogSummary, type LogChange, applyChangeToSummary } from './log-change.ts';
import { type LoadedLog, loadLog } from './log-load.ts';
import { type LogWrite, planWrites, writeBytes } from './log-plan.ts';
import { createPurge, type Purge } from './log-purge.ts';
import { ANY_ROOM, type EnsureRoom } from './log-room.ts';
import type { LogStore, StateStore } from './ports.ts';
import { withRepair } from './repair-advice.ts';
import { type VoteFile, voteFileAt } from './vote-file.ts';

export interface LogStoreOptions {
  /** Waiting writes are combined into one batch up to this many bytes of entries. */
  readonly groupBytes: number;
  /** With `existing`, the log must exist, and a missing one counts as lost. */
  readonly expected: 'any' | 'existing';
  readonly ensureRoom: EnsureRoom;
}

const DEFAULTS: LogStoreOptions = { groupBytes: 8 * 1024 * 1024, expected: 'any', ensureRoom: ANY_ROOM };
const DATABASE = 'entries';
const WRITE_BUFFER_BYTES = 16 * 1024 * 1024;
const CACHE_BYTES = 1024 * 1024;

/**
 * Opens or creates the Raft log in its own folder.
 * @throws Fault `corrupt` when the disk does not hold what was synced: the node must not vote; `diskFull`,
 *   `diskFailed`; Rejection `conflict`, `wrongVersion`
 */
export async function openLogStore(folder: string, options: Partial<LogStoreOptions> = {}): Promise<LogStore> {
  const voteFile = voteFileAt(join(folder, 'vote'));
  let database: Database<Uint8Array> | null = null;
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    if (options.expected === 'existing' && !(await readdir(folder)).includes(DATABASE)) {
      throw new Fault('corrupt', 'the log is missing');
    }
    await removeTemporaryFiles(folder);
    const ballot = await voteFile.read();
    await checkBeforeOpening(join(folder, DATABASE), ALL_TABLES);
    database = await openDatabase<Uint8Array>(join(folder, DATABASE), {
      keys: 'view',
      compression: 'none',
      writeBufferBytes: WRITE_BUFFER_BYTES,
      cacheBytes: CACHE_BYTES,
    });
    const loaded = await loadLog(database, ballot);
    const { term, vote } = loaded.head;
    if (ballot === null || ballot.term !== term || ballot.vote !== vote) await voteFile.write({ term, vote });
    await syncFolder(folder);
    return createLogStore({ database, voteFile, log: loaded }, { ...DEFAULTS, ...options });
  } catch (error) {
    await database?.close();
    throw withRejoinAdvice(storageError(error, `opening the log in ${folder}`));
  }
}

/**
 * Checks that the log has every entry that the state has applied. A log whose last records are damaged looks as if a
 * crash had interrupted their write. Only durable entries are applied, so the state shows that they did exist.
 * @throws Fault `corrupt`
 */
export function expectAppliedEntries({ loaded }: LogStore, { applied }: Pick<StateStore, 'applied'>): void {
  const last = loaded.entries.at(-1)?.index ?? loaded.snapshot?.index ?? 0;
  if (applied <= last) return;
  throw withRejoinAdvice(new Fault('corrupt', `the log is damaged: it ends at ${last}, but ${applied} was applied`));
}

function withRejoinAdvice(error: Error): Error {
  if (!isCorrupt(error)) return error;
  const danger = 'This node must not vote, because it may have lost votes or acknowledged entries';
  return withRepair(new Fault('corrupt', `${error.message}. ${danger}`, { cause: error }));
}

export interface LogStoreDependencies {
  readonly database: Database<Uint8Array>;
  readonly voteFile: VoteFile;
  readonly log: LoadedLog;
}

type SyncListener = Parameters<LogStore['onSync']>[0];

/** Creates a store over an open database. A node uses `openLogStore` instead. */
export function createLogStore(
  { database, voteFile, log: loaded }: LogStoreDependencies,
  options: Pick<LogStoreOptions, 'groupBytes'> & Partial<Pick<LogStoreOptions, 'ensureRoom'>>,
): LogStore {
  const { term, vote, commit } = loaded.head;
  const listeners: SyncListener[] = [];
  const purge: Purge = createPurge(database, fail);
  const { head, snapshot, blocks, configurations } = loaded;
  let log: LogSummary = { head, snapshot, blocks, configurations };
  let { entries } = loaded;
  purge.remove(loaded.unpurged);
  const batcher = new Batcher(writeGroup, { select: oldestWithin({ bytes: options.groupBytes }, writeBytes) });
  /** Why the store accepts no more writes, or null while it does. */
  let ended: Error | null = null;

  function enqueue(write: LogWrite): Promise<void> {
    return ended === null ? batcher.add(write) : Promise.reject(ended);
  }

  async function writeGroup(writes: readonly LogWrite[]): Promise<void> {
    try {
      await apply(writes);
    } catch (error) {
      throw fail(error);
    }
  }

  async function apply(writes: readonly LogWrite[]): Promise<void> {
    const { head, snapshot } = log;
    const hardState = { term: head.term, vote: head.vote, commit: head.commit };
    const plan = planWrites({ hardState, snapshot, first: head.first, last: head.last }, writes);
    const change = await buildChange(database, log, plan, purge.oldest());
    if (change === null) return;
    await sync(change);
    // The file is written after the database, so that it is never newer.
    if (change.head.term !== head.term || change.head.vote !== head.vote) await voteFile.write(change.head);
    const settled = applyChangeToSummary(log, change);
    log = settled.log;
    purge.remove(settled.purged);
  }

  async function sync({ operations, entries, bytes }: LogChange): Promise<void> {
    await options.ensureRoom?.();
    const started = performance.now();
    await database.batch([...operations], { sync: true });
    const ms = performance.now() - started;
    for (const listener of listeners) listener({ ms, entries, bytes });
  }

  /**
   * Refuses all further writes. After a failed sync the content of the disk is unknown, so only a restart, which reads
   * the disk again, may continue.
   */
  function fail(error: unknown): Error {
    const failure = error instanceof AssertionError ? error : storageError(error, 'writing the log');
    ended ??= failure;
    batcher.rejectWaiting(failure);
    return failure;
  }

  return {
    get loaded() {
      return { hardState: { term, vote, commit }, snapshot, entries };
    },
    forgetEntries() {
      entries = [];
    },
    persist: (request: PersistRequest) => enqueue({ kind: 'persist', request }),
    compact: (meta: SnapshotMeta) => enqueue({ kind: 'compact', meta }),
    onSync(listener) {
      listeners.push(listener);
    },
    async close() {
      ended ??= new Fault('stopping', 'the log is closed');
      await batcher.settled();
      await purge.stop();
      await database.close();
    },
  };
}
