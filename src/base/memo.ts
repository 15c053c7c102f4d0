/** A bounded cache of a pure function, which lets equal values share their memory. It never changes a result. */
export class Memo<Value> {
  readonly #max: number;
  #values = new Map<string, Value>();

  /** @param max the maximum number of values; when it is reached, the cache is cleared */
  constructor(max: number) {
    this.#max = max;
  }

  get(key: string, make: () => Value): Value {
    const known = this.#values.get(key);
    if (known !== undefined) return known;
    const made = make();
    if (this.#values.size >= this.#max) this.#values = new Map();
    this.#values.set(key, made);
    return made;
  }
}
