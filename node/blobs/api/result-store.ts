import type { CacheDiscardRecord } from '../../../src/state/index.ts';

export interface ResultName {
  /** The project whose maintainers can discard the result. */
  readonly project: string;
  /** A SHA-256 in 64 hexadecimal digits. All projects share the keys, so the hashed text must name the project. */
  readonly key: string;
}

/**
 * The kind of a look-up. With `again`, the client has probably just had a cache miss, so the other members are not
 * asked twice. `any` returns what any member has, even if it may have been replaced. That must never be served.
 */
export type ResultLookUp = 'first' | 'again' | 'any';

/** What a member has under a key. */
export interface LocalResult {
  readonly bytes: Uint8Array | null;
  /** Whether the result was stored or confirmed after the last write that the member may have missed. */
  readonly isCurrent: boolean;
  /** Whether the member drops old results to make room, so that a missing result proves nothing. */
  readonly isNearlyFull: boolean;
}

/** The cluster's table of results, which `ProjectResults` implements. */
export interface ResultStore {
  /** Returns a result, or null if no reachable member has it, or if it may have been replaced or discarded. */
  get(name: ResultName, lookUp?: ResultLookUp): Promise<Uint8Array | null>;
  /**
   * Stores a result, and replaces any earlier one.
   * @throws as `BlobDurability.expectCopies` and `ReadDiscards`
   */
  put(name: ResultName, bytes: Uint8Array): Promise<void>;
}

/**
 * Returns the discards after a log index, with a linearizable read.
 * @throws Fault while the cluster has no leader
 */
export type ReadDiscards = (after: number) => Promise<readonly CacheDiscardRecord[]>;
