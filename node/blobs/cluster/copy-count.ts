/** A lower bound for the copies of the blobs on this node. With it, others can tell that a blob is absent while it is down. */
export class CopyCount {
  #least = Number.POSITIVE_INFINITY;
  #leastSinceReview = Number.POSITIVE_INFINITY;

  /** Of the blobs that were acknowledged, and that no member has evicted. */
  get least(): number {
    return this.#least;
  }

  lower(copies: number): void {
    this.#least = Math.min(this.#least, copies);
    this.#leastSinceReview = Math.min(this.#leastSinceReview, copies);
  }

  beginReview(): void {
    this.#leastSinceReview = Number.POSITIVE_INFINITY;
  }

  /** The review has found at least this many copies of every blob. */
  endReview(copies: number): void {
    this.#least = Math.max(this.#least, Math.min(copies, this.#leastSinceReview));
  }
}
