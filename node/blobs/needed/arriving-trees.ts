import type { Digest } from '../../../src/content/cas/digest.ts';

/**
 * The fraction of a store that arriving trees may occupy together. A tree beyond it is not protected, because it could
 * displace all other content and still not fit.
 */
const PROTECTED_PART = 1 / 2;

const UNPROTECTED: Disposable = { [Symbol.dispose]: () => {} };

/**
 * The blobs of the trees that this node is storing, such as the outputs of a job. No need covers them before the end of
 * the job is committed, so on a full store the last files of a tree would otherwise evict its first ones.
 */
export class ArrivingTrees {
  /** The number of trees that have each blob, by its hash. */
  readonly #uses = new Map<string, number>();
  #bytes = 0;

  has(hash: string): boolean {
    return this.#uses.has(hash);
  }

  /**
   * Protects the blobs of a tree until the result is disposed.
   * @param capacityBytes the maximum total size of this node's blobs
   */
  protect(blobs: readonly Digest[], capacityBytes: number): Disposable {
    const bytes = blobs.reduce((sum, { size }) => sum + size, 0);
    if (this.#bytes + bytes > capacityBytes * PROTECTED_PART) return UNPROTECTED;
    const count = (by: 1 | -1): void => {
      this.#bytes += by * bytes;
      for (const { hash } of blobs) {
        const uses = (this.#uses.get(hash) ?? 0) + by;
        if (uses === 0) this.#uses.delete(hash);
        else this.#uses.set(hash, uses);
      }
    };
    count(1);
    return { [Symbol.dispose]: () => count(-1) };
  }
}
