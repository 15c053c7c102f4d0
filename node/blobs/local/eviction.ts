import type { BlobName } from '../../../src/content/cas/digest.ts';
import type { BlobIndex, IndexedBlob } from './blob-index.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { NeededBlobs } from './needed-blobs.ts';

export interface EvictionDependencies {
  readonly index: Pick<BlobIndex, 'leastUsed'>;
  readonly needed: Pick<NeededBlobs, 'mark' | 'has' | 'forgetStale'>;
  /** For each blob, whether its other copies are where they should be, so that this one may be evicted. */
  readonly mayEvict: (names: readonly BlobName[]) => Promise<readonly boolean[]>;
  /** False when the blob is needed after all or already gone. */
  readonly remove: (name: BlobName) => Promise<boolean>;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/**
 * Frees space: least recently used blobs first, then those that must be kept for the shortest time. Never evicts blobs
 * that unfinished jobs need, nor blobs that lack a copy on another member which has room for one.
 */
export class Eviction {
  readonly #dependencies: EvictionDependencies;
  readonly #limits: BlobLimits;
  #pausedUntil = 0;
  #evicted = 0;

  constructor(dependencies: EvictionDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** Blobs evicted since the start. */
  get evicted(): number {
    return this.#evicted;
  }

  /** @returns the number of bytes freed; less than requested when the remaining blobs must stay */
  async free(bytes: number): Promise<number> {
    const { needed, now } = this.#dependencies;
    if (now() < this.#pausedUntil) return 0;
    let freed = 0;
    let after: IndexedBlob | null = null;
    let marks: 'some' | 'exact' = 'some';
    while (freed < bytes && (await needed.mark())) {
      const batch = await this.#next(after);
      // Before evicting a blob that must be kept, clear the marks of blobs that are no longer needed and start over.
      if (marks === 'some' && (batch[0]?.lastUse ?? Infinity) > now()) {
        marks = 'exact';
        if (needed.forgetStale()) {
          after = null;
          continue;
        }
      }
      const classified = this.#classify(batch, bytes - freed);
      if (classified.last === null) break;
      after = classified.last;
      freed += await this.#evictFrom(classified.unneeded, bytes - freed);
    }
    if (freed === 0) this.#pausedUntil = now() + this.#limits.evictionPauseMs;
    return freed;
  }

  /** The next batch contains either only blobs that must be kept or none of them. */
  async #next(after: IndexedBlob | null): Promise<readonly IndexedBlob[]> {
    const { index, now } = this.#dependencies;
    const batch = await index.leastUsed(this.#limits.evictionBatch, after);
    const firstKept = batch.findIndex(({ lastUse }) => lastUse > now());
    return firstKept > 0 ? batch.slice(0, firstKept) : batch;
  }

  /** Selects up to twice the required bytes, because some of the blobs may turn out to be needed. */
  #classify(batch: readonly IndexedBlob[], bytes: number) {
    const unneeded: IndexedBlob[] = [];
    let last: IndexedBlob | null = null;
    let sum = 0;
    for (const blob of batch) {
      if (sum >= bytes * 2) break;
      last = blob;
      if (this.#dependencies.needed.has(blob.name)) continue;
      unneeded.push(blob);
      sum += blob.size;
    }
    return { unneeded, last };
  }

  async #evictFrom(blobs: readonly IndexedBlob[], bytes: number): Promise<number> {
    const { needed, mayEvict, remove } = this.#dependencies;
    if (blobs.length === 0) return 0;
    const allowed = await mayEvict(blobs.map(({ name }) => name));
    let freed = 0;
    for (const [at, { name, size }] of blobs.entries()) {
      if (freed >= bytes) break;
      // A job that needs the blob may have arrived in the meantime.
      if (allowed[at] !== true || !(await needed.mark()) || needed.has(name) || !(await remove(name))) continue;
      freed += size;
      this.#evicted += 1;
    }
    return freed;
  }
}
