import { setImmediate as nextTurn } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import { SharedTasks } from '../../../src/async/shared-tasks.ts';
import type { BlobName, Digest } from '../../../src/content/cas/digest.ts';

export interface FolderCacheOptions {
  /** Maximum total size; the least recently used folders are dropped first. */
  readonly maxBytes: number;
}

/** The cache yields to the event loop after this many reads, since reads from memory or from the index do not. */
const READS_PER_TURN = 64;

/** Caches recently read folders of trees: the jobs of a graph share most of them. */
export class FolderCache {
  readonly #read: (name: BlobName) => Promise<Uint8Array>;
  /** The bytes of the cached folders, by hash. */
  readonly #known: LRUCache<string, Uint8Array>;
  readonly #reading = new SharedTasks<Uint8Array>();
  #reads = 0;

  /** @param read returns the verified bytes of a folder */
  constructor(read: (name: BlobName) => Promise<Uint8Array>, { maxBytes }: FolderCacheOptions) {
    this.#read = read;
    // An empty folder has no bytes, but the cache requires a positive size.
    this.#known = new LRUCache({ maxSize: maxBytes, sizeCalculation: ({ length }) => Math.max(1, length) });
  }

  /**
   * Returns the bytes of a folder.
   * @throws the errors of the constructor's `read`, which are not cached
   */
  async read(name: BlobName): Promise<Uint8Array> {
    if ((this.#reads += 1) % READS_PER_TURN === 0) await nextTurn();
    const { hash } = name;
    const known = this.#known.get(hash);
    if (known !== undefined) return known;
    const bytes = await this.#reading.run(hash, () => this.#read(name));
    this.remember(name, bytes);
    return bytes;
  }

  /**
   * Reads the folders of a batch that are not cached, all in one call.
   * @throws the errors of `readMany`
   */
  async prefetch(
    folders: readonly Digest[],
    readMany: (digests: readonly Digest[]) => Promise<readonly Uint8Array[]>,
  ): Promise<void> {
    const missing = folders.filter(({ hash }) => !this.#known.has(hash) && this.#reading.running(hash) === undefined);
    if (missing.length === 0) return;
    const contents = await readMany(missing);
    // Each folder is copied, or a single one would keep the buffer of the whole batch in memory.
    for (const [at, folder] of missing.entries()) this.remember(folder, new Uint8Array(contents[at] ?? []));
  }

  /** Adds a folder whose bytes are already in memory. */
  remember({ hash }: BlobName, bytes: Uint8Array): void {
    if (!this.#known.has(hash)) this.#known.set(hash, bytes);
  }
}
