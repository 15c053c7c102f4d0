const UNLOCKED = Promise.resolve();

/** Serialises work on items with the same key, in the order of the calls. Work on other keys runs concurrently. */
export class KeyedLock<Item> {
  readonly #keyOf: (item: Item) => string;
  readonly #tails = new Map<string, Promise<unknown>>();

  constructor(keyOf: (item: Item) => string) {
    this.#keyOf = keyOf;
  }

  /** The keys for which work is running or waiting. */
  get locked(): Pick<ReadonlySet<string>, 'size' | 'has' | 'keys'> {
    return this.#tails;
  }

  async run<Result>(item: Item, work: () => Promise<Result>): Promise<Result> {
    return await this.runAll([item], work);
  }

  /** Locks several items at once. Each call waits only for earlier ones, so there are no deadlocks. */
  async runAll<Result>(items: readonly Item[], work: () => Promise<Result>): Promise<Result> {
    const keys = items.map((item) => this.#keyOf(item));
    const before = Promise.allSettled(new Set(keys.map((key) => this.#tails.get(key) ?? UNLOCKED)));
    const result = before.then(work);
    for (const key of keys) this.#tails.set(key, result);
    try {
      return await result;
    } finally {
      for (const key of keys) if (this.#tails.get(key) === result) this.#tails.delete(key);
    }
  }
}
