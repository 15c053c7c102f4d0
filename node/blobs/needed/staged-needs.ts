import { assert } from '../../../src/base/errors.ts';
import type { ContentNeed, NeededChange } from './needs.ts';

/**
 * A `NeededChange` as it is sent to the blob thread. `staged` replaces the whole set with the needs that were staged
 * for it.
 */
export type SentChange = Exclude<NeededChange, { readonly kind: 'all' }> | { readonly kind: 'staged' };

/**
 * Collects a set of needs that arrives in several messages. A set takes effect only when `resolve` is called with the
 * change `staged`.
 */
export class StagedNeeds {
  /** The staged sets, oldest first. There are several if a set is replaced before it has taken effect. */
  readonly #sets: ContentNeed[][] = [];

  /**
   * Stages a part of a set.
   * @param from the position of the first need in its set, so that 0 begins a set
   */
  add(from: number, needs: readonly ContentNeed[]): void {
    if (from === 0) this.#sets.push([]);
    this.#sets.at(-1)?.push(...needs);
  }

  resolve(change: SentChange): NeededChange {
    if (change.kind !== 'staged') return change;
    const needed = this.#sets.shift();
    assert(needed !== undefined, 'a set is staged before it takes effect');
    return { kind: 'all', needed };
  }
}
