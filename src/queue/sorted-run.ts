/** The size of a chunk: small enough that moving its entries is cheap, large enough that there are few chunks. */
const CHUNK_ENTRIES = 512;

interface Chunk<Value> {
  readonly keys: number[];
  readonly values: Value[];
}

/**
 * Values in the order of their unique keys, stored in chunks. With a million values, an insertion or removal at any
 * place takes about a microsecond.
 */
export class SortedRun<Value> {
  readonly #chunks: Chunk<Value>[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  insert(key: number, value: Value): void {
    this.#size += 1;
    const last = this.#chunks.at(-1);
    if (last === undefined) {
      this.#chunks.push({ keys: [key], values: [value] });
      return;
    }
    const at = Math.min(this.#chunkOf(key), this.#chunks.length - 1);
    const chunk = this.#chunks[at] ?? last;
    const position = lowerBound(chunk.keys, key);
    chunk.keys.splice(position, 0, key);
    chunk.values.splice(position, 0, value);
    if (chunk.keys.length > CHUNK_ENTRIES) this.#split(at, chunk, position);
  }

  delete(key: number): boolean {
    const at = this.#chunkOf(key);
    const chunk = this.#chunks[at];
    if (chunk === undefined) return false;
    const position = lowerBound(chunk.keys, key);
    if (chunk.keys[position] !== key) return false;
    chunk.keys.splice(position, 1);
    chunk.values.splice(position, 1);
    if (chunk.keys.length === 0) this.#chunks.splice(at, 1);
    this.#size -= 1;
    return true;
  }

  firstKey(): number | undefined {
    return this.#chunks[0]?.keys[0];
  }

  first(): Value | undefined {
    return this.#chunks[0]?.values[0];
  }

  /** Returns the first values, at most `count` of them. */
  head(count: number): readonly Value[] {
    const [first] = this.#chunks;
    if (first !== undefined && this.#size === first.values.length && this.#size <= count) return first.values;
    return this.values().take(count).toArray();
  }

  /** Returns the number of keys below `key`. */
  rank(key: number): number {
    const at = this.#chunkOf(key);
    let rank = 0;
    for (let i = 0; i < at; i += 1) rank += this.#chunks[i]?.keys.length ?? 0;
    const chunk = this.#chunks[at];
    return chunk === undefined ? rank : rank + lowerBound(chunk.keys, key);
  }

  /** Returns the value at about this fraction of the way from first to last, accurately enough for sampling. */
  sample(fraction: number): Value | undefined {
    const chunk = this.#chunks[Math.floor(fraction * this.#chunks.length)];
    if (chunk === undefined) return undefined;
    const within = fraction * this.#chunks.length - Math.floor(fraction * this.#chunks.length);
    return chunk.values[Math.floor(within * chunk.values.length)];
  }

  /** Yields the values in order. The run must not change during the iteration. */
  *values(): Generator<Value, undefined> {
    // `yield*` would be several times slower.
    for (const { values } of this.#chunks) for (let i = 0; i < values.length; i += 1) yield values[i] as Value;
    return undefined;
  }

  /**
   * Yields the values in order, from the first key that is not below `key`. The run must not change during the
   * iteration.
   */
  *valuesFrom(key: number): Generator<Value, undefined> {
    for (let at = this.#chunkOf(key); at < this.#chunks.length; at += 1) {
      const chunk = this.#chunks[at];
      if (chunk === undefined) continue;
      for (let i = lowerBound(chunk.keys, key); i < chunk.values.length; i += 1) yield chunk.values[i] as Value;
    }
    return undefined;
  }

  /** Returns the index of the first chunk whose last key is not below `key`. */
  #chunkOf(key: number): number {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const keys = this.#chunks[middle]?.keys ?? [];
      if ((keys[keys.length - 1] ?? 0) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Splits a chunk that is too large. After an append, the usual case, the previous chunk stays full. */
  #split(at: number, chunk: Chunk<Value>, inserted: number): void {
    const isAppend = inserted === chunk.keys.length - 1;
    const from = isAppend ? chunk.keys.length - 1 : chunk.keys.length >> 1;
    this.#chunks.splice(at + 1, 0, { keys: chunk.keys.splice(from), values: chunk.values.splice(from) });
  }
}

function lowerBound(keys: readonly number[], key: number): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((keys[middle] ?? 0) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
