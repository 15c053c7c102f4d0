import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { statfs } from 'node:fs/promises';
import { Level } from 'level';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { IDLE_CHANNEL } from '../threads/idle-memory.ts';
import { storageError } from './storage-error.ts';

/**
 * A LevelDB database with byte values. The types of `level` lack `compactRange`, `getProperty`, `getSync` and `repair`
 * of classic-level.
 */
export type Database<Key> = Level<Key, Uint8Array> & {
  compactRange(start: Key, end: Key): Promise<void>;
  getProperty(name: string): string;
};

export interface DatabaseOptions {
  readonly keys: 'utf8' | 'view';
  readonly compression: 'snappy' | 'none';
  readonly writeBufferBytes: number;
  readonly cacheBytes: number;
}

const FILE_BYTES = 8 * 1024 * 1024;
const OPEN_FILES = 256;
/** A write buffer that holds fewer bytes than this is not flushed. */
const FLUSH_BYTES_MIN = 1024 * 1024;
/**
 * An optional flush needs free disk space of this many write buffers, because LevelDB refuses all further writes
 * once a write has failed.
 */
const FLUSH_ROOM_BUFFERS = 16;

/** Runs flushes one after another, because each occupies a thread of the pool that also syncs the Raft log. */
const flushes = new Semaphore(1);

/** @throws Fault, Rejection `conflict` when another process has opened it */
export async function openDatabase<Key extends string | Uint8Array>(
  location: string,
  options: DatabaseOptions,
): Promise<Database<Key>> {
  const database = new Level<Key, Uint8Array>(location, {
    keyEncoding: options.keys,
    valueEncoding: 'view',
    compression: options.compression === 'snappy',
    writeBufferSize: options.writeBufferBytes,
    cacheSize: options.cacheBytes,
    maxFileSize: FILE_BYTES,
    maxOpenFiles: OPEN_FILES,
  });
  try {
    await database.open();
  } catch (error) {
    throw storageError(error, `opening ${location}`);
  }
  flushWhenIdle(database as Database<Key>, location, options);
  return database as Database<Key>;
}

/**
 * Flushes the write buffer whenever the process is idle. By itself, LevelDB writes the buffer to a file and frees it
 * only when it is full or before a compaction.
 */
function flushWhenIdle<Key>(database: Database<Key>, location: string, options: DatabaseOptions): void {
  const usedBytes = (): number => Number(database.getProperty('leveldb.approximate-memory-usage'));
  const emptyKey = (options.keys === 'utf8' ? '' : new Uint8Array(0)) as Key;
  let flushedBytes = 0;
  const flush = async (): Promise<void> => {
    if (usedBytes() < flushedBytes + FLUSH_BYTES_MIN) return;
    const { bavail, bsize } = await statfs(location);
    if (bavail * bsize < options.writeBufferBytes * FLUSH_ROOM_BUFFERS) return;
    await database.compactRange(emptyKey, emptyKey);
    flushedBytes = usedBytes();
  };
  // A failed flush is ignored, because the next write reports a failure of the disk.
  const onIdle = (): void => void flushes.run(flush).catch(() => undefined);
  subscribe(IDLE_CHANNEL, onIdle);
  database.once('closing', () => unsubscribe(IDLE_CHANNEL, onIdle));
}

/**
 * Repairs a database that cannot be opened, and keeps whatever can be read.
 * @throws Fault
 */
export async function repairDatabase(location: string): Promise<void> {
  try {
    await (Level as unknown as { repair(location: string): Promise<void> }).repair(location);
  } catch (error) {
    throw storageError(error, `repairing ${location}`);
  }
}
