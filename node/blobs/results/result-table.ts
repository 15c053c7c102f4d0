import type { Logger } from 'pino';
import type { LocalResult } from '../api/result-store.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { MissedWrites } from './missed-writes.ts';
import { ResultDatabase, type ResultDatabaseOptions } from './result-database.ts';

export interface ResultTableDependencies {
  readonly missed: MissedWrites;
  readonly logger: Pick<Logger, 'warn'>;
}

/**
 * The results on this node, and whether each is known to be current. The database is opened on first use, because
 * opening reads all of it and many clusters never use it. Every method throws as `ResultDatabase.open`.
 */
export class ResultTable {
  readonly missed: MissedWrites;
  readonly #logger: ResultTableDependencies['logger'];
  readonly #location: string;
  readonly #options: ResultDatabaseOptions;
  #opening: Promise<ResultDatabase> | null = null;
  #hasChecksums = false;

  constructor(
    { missed, logger }: ResultTableDependencies,
    { location, limits }: { readonly location: string; readonly limits: BlobLimits },
  ) {
    this.missed = missed;
    this.#logger = logger;
    this.#location = location;
    this.#options = {
      max: limits.results,
      maxBytes: limits.resultBytes,
      touchEveryMs: limits.touchEveryMs,
      now: Date.now,
      doubts: () => missed.doubts,
      hasChecksums: () => this.#hasChecksums,
      onLost: (err) => logger.warn({ err }, 'results of actions were lost, so they will run again'),
    };
  }

  /** Enables the feature `valueChecksums`. */
  allowChecksums(): void {
    this.#hasChecksums = true;
  }

  /** Returns what this node has under a key. An unreadable result counts as missing. */
  async read(key: string): Promise<LocalResult> {
    const database = await this.#open();
    const found = this.#find(database, key);
    const { isNearlyFull } = database;
    if (found?.isConfirmed !== true) return { bytes: found?.bytes ?? null, isNearlyFull, isCurrent: false };
    const { doubts } = this.missed;
    const isCurrent = (await this.missed.isInformed()) && this.missed.doubts === doubts;
    return { bytes: found.bytes, isNearlyFull, isCurrent };
  }

  /** @throws as `ResultDatabase.put` */
  async put(key: string, bytes: Uint8Array): Promise<void> {
    const [database] = await Promise.all([this.#open(), this.missed.readFirstMarks()]);
    await database.put(key, bytes);
  }

  /**
   * Stores the result on which the holders have agreed, so that the next look-up needs no other member.
   * @param doubts the value of `MissedWrites.doubts` before the holders were asked
   */
  async confirm(key: string, bytes: Uint8Array, doubts: number): Promise<void> {
    const database = await this.#open();
    // A later result may have been written during the vote, here or elsewhere.
    if (this.missed.doubts !== doubts || this.#find(database, key)?.isConfirmed === true) return;
    await database.put(key, bytes).catch((err: unknown) => this.#logger.warn({ err, key }, 'a result cannot be kept'));
  }

  async close(): Promise<void> {
    // A database that failed to open has nothing to close.
    await (await this.#opening?.catch(() => null))?.close();
  }

  #open(): Promise<ResultDatabase> {
    return (this.#opening ??= ResultDatabase.open(this.#location, this.#options));
  }

  #find(database: ResultDatabase, key: string): ReturnType<ResultDatabase['find']> {
    try {
      return database.find(key);
    } catch (err) {
      this.#logger.warn({ err, key }, 'a result cannot be read');
      return null;
    }
  }
}
