import { withTimeout } from '../../../src/async/with-timeout.ts';
import { type BlobName, formatName } from '../../../src/content/cas/digest.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { Assigners } from './assigners.ts';
import { pieceBytesOf } from './partial-blob.ts';

export interface OtherReadersDependencies {
  readonly assigners: Pick<Assigners, 'ask'>;
  /** Whether this node is fetching the blob in pieces, and therefore reports to the others itself. */
  readonly isFetching: (name: BlobName) => boolean;
}

export interface ReadWatch {
  /** Whether others have needed the same blob since this read began. */
  readonly hasOthers: boolean;
  /** Must be called when the read has ended, or continues in pieces. */
  stop(): void;
}

/** Finds out whether other readers, on any node, need the same large blob at the same time. */
export class OtherReaders {
  readonly #parts: OtherReadersDependencies;
  readonly #limits: BlobLimits;
  /** The readers of this node, by blob. */
  readonly #here = new Map<string, Set<{ hasOthers: boolean }>>();

  constructor(dependencies: OtherReadersDependencies, limits: BlobLimits) {
    this.#parts = dependencies;
    this.#limits = limits;
  }

  /** Reports the reader to the others until `stop` is called. */
  async watch(name: BlobName, size: number): Promise<ReadWatch> {
    const key = formatName(name);
    const here = this.#here.get(key) ?? new Set();
    this.#here.set(key, here);
    for (const other of here) other.hasOthers = true;
    const reader = { hasOthers: here.size > 0 };
    here.add(reader);
    const report = async (): Promise<void> => {
      if (reader.hasOthers || (await this.#hasOthers(name, size))) reader.hasOthers = true;
    };
    const timer = setInterval(() => void report(), this.#limits.readerReportMs).unref();
    await withTimeout(report(), this.#limits.readerAskMs);
    return {
      get hasOthers() {
        return reader.hasOthers;
      },
      stop: () => {
        clearInterval(timer);
        here.delete(reader);
        if (here.size === 0 && this.#here.get(key) === here) this.#here.delete(key);
      },
    };
  }

  async #hasOthers(name: BlobName, size: number): Promise<boolean> {
    const { assigners, isFetching } = this.#parts;
    if (isFetching(name)) return true;
    const pieceBytes = pieceBytesOf(size, this.#limits);
    const have = new Uint8Array(Math.ceil(size / pieceBytes));
    try {
      return (await assigners.ask({ name, pieceBytes, have, underWay: [], avoid: [], wanted: 0 })).receivers > 0;
    } catch {
      return false;
    }
  }
}
