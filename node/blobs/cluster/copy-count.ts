import type { BlobName } from '../../../src/content/cas/digest.ts';

/**
 * A lower bound for the copies of the blobs on this node. With it, one copy can show that a blob is safe, and other
 * members can tell that a blob is absent while this node is down.
 */
export class CopyCount {
  #least = Number.POSITIVE_INFINITY;
  #leastSinceReview = Number.POSITIVE_INFINITY;
  /** The number of unfinished writes by hash. */
  readonly #writing = new Map<string, number>();
  #isEvictedElsewhere = false;

  /** Of the blobs whose writes have ended, and that no member has evicted. */
  get least(): number {
    return this.#least;
  }

  /** Of these blobs, which may be unfinished or partly evicted. */
  leastOf(names: readonly BlobName[]): number {
    return names.some(({ hash }) => this.#isEvictedElsewhere || this.#writing.has(hash)) ? 1 : this.#least;
  }

  evictedElsewhere(): void {
    this.#isEvictedElsewhere = true;
  }

  lower(copies: number): void {
    this.#least = Math.min(this.#least, copies);
    this.#leastSinceReview = Math.min(this.#leastSinceReview, copies);
  }

  async whileWriting<Result>(names: readonly BlobName[], write: () => Promise<Result>): Promise<Result> {
    for (const { hash } of names) this.#writing.set(hash, (this.#writing.get(hash) ?? 0) + 1);
    try {
      return await write();
    } finally {
      for (const { hash } of names) {
        const left = (this.#writing.get(hash) ?? 0) - 1;
        if (left > 0) this.#writing.set(hash, left);
        else this.#writing.delete(hash);
      }
    }
  }

  beginReview(): void {
    this.#leastSinceReview = Number.POSITIVE_INFINITY;
  }

  /** The review has found at least this many copies of every blob. */
  endReview(copies: number): void {
    this.#least = Math.max(this.#least, Math.min(copies, this.#leastSinceReview));
  }
}
