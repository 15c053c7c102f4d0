/** The cluster's table of results, which `Results` implements. A key is a SHA-256 in 64 hexadecimal digits. */
export interface ResultStore {
  /** Returns the result of this key, or null if no reachable member has it. */
  get(key: string): Promise<Uint8Array | null>;
  /**
   * Replaces the result of this key.
   * @throws as `Durability.expectCopies`
   */
  put(key: string, bytes: Uint8Array): Promise<void>;
}
