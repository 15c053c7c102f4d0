import { LRUCache } from 'lru-cache';

/** Creates a cache that grows as it is used. The library's own `max` allocates memory for all entries at once. */
export function createLru<Key extends {}, Value extends {}>(maxEntries: number): LRUCache<Key, Value> {
  return new LRUCache({ maxSize: maxEntries, sizeCalculation: () => 1 });
}
