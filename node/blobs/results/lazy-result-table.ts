import type { Logger } from 'pino';
import type { BlobLimits } from '../bytes/limits.ts';
import { ResultTable, type ResultTableOptions } from './result-table.ts';

/** Opens the table of results on first use, because opening reads the whole table and many clusters never use it. */
export class LazyResultTable {
  readonly #location: string;
  readonly #options: ResultTableOptions;
  #opening: Promise<ResultTable> | null = null;
  #hasChecksums = false;

  constructor(logger: Logger, { location, limits }: { readonly location: string; readonly limits: BlobLimits }) {
    this.#location = location;
    this.#options = {
      max: limits.results,
      maxBytes: limits.resultBytes,
      touchEveryMs: limits.touchEveryMs,
      now: Date.now,
      hasChecksums: () => this.#hasChecksums,
      onLost: (err) => logger.warn({ err }, 'results of actions were lost, so they will run again'),
    };
  }

  /** Enables the feature `valueChecksums`. */
  allowChecksums(): void {
    this.#hasChecksums = true;
  }

  /** @throws as `ResultTable.open` */
  open(): Promise<ResultTable> {
    return (this.#opening ??= ResultTable.open(this.#location, this.#options));
  }

  async close(): Promise<void> {
    // A table that failed to open has nothing to close.
    await (await this.#opening?.catch(() => null))?.close();
  }
}
