/**
 * Keys that expire unless they are renewed. Keys with the same duration expire in the order of their renewals, so
 * finding the expired ones does not visit the others. Times are milliseconds of a monotonic clock.
 */
export class Expiries<Key> {
  /** The times at which keys expire, by duration, each in ascending order. */
  readonly #queues = new Map<number, Map<Key, number>>();
  readonly #durations = new Map<Key, number>();

  renew(key: Key, now: number, forMs: number): void {
    this.delete(key);
    this.#durations.set(key, forMs);
    this.#queues.set(forMs, (this.#queues.get(forMs) ?? new Map<Key, number>()).set(key, now + forMs));
  }

  delete(key: Key): void {
    const forMs = this.#durations.get(key);
    if (forMs === undefined) return;
    this.#durations.delete(key);
    const queue = this.#queues.get(forMs);
    queue?.delete(key);
    if (queue?.size === 0) this.#queues.delete(forMs);
  }

  clear(): void {
    this.#queues.clear();
    this.#durations.clear();
  }

  /** Returns the keys that expire before this time. */
  before(time: number): { readonly key: Key; readonly at: number }[] {
    const found = [];
    for (const queue of this.#queues.values()) {
      for (const [key, at] of queue) {
        if (at >= time) break;
        found.push({ key, at });
      }
    }
    return found;
  }
}
