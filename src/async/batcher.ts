/** An item that waits for its batch. The wrapper gives each call of `add` its own identity, even for equal items. */
export interface Waiting<Item> {
  readonly item: Item;
}

/** Chooses the next batch, which must have at least one item, from the waiting items in the order of their arrival. */
export type SelectBatch<Item> = (waiting: Iterable<Waiting<Item>>) => readonly Waiting<Item>[];

export interface BatchPolicy<Item> {
  /** Delays each batch so that further items can arrive. It must not reject. Default: a delay of one microtask. */
  readonly gather?: () => Promise<unknown>;
  /** Chooses the items of the next batch. Default: all waiting items. */
  readonly select?: SelectBatch<Item>;
  /** How many batches may run at a time. Default: one. */
  readonly atOnce?: number;
}

/**
 * Gathers the items of concurrent callers into batches, so that they share a sync, a request or a proposal. An item
 * never joins a batch that has begun. The callers must limit how many items wait.
 */
export class Batcher<Item, Result = void> {
  readonly #run: (items: readonly Item[]) => Promise<Result>;
  readonly #policy: BatchPolicy<Item>;
  readonly #waiting = new Map<Waiting<Item>, PromiseWithResolvers<Result>>();
  readonly #running = new Set<Promise<unknown>>();
  #isStarting = false;

  constructor(run: (items: readonly Item[]) => Promise<Result>, policy: BatchPolicy<Item> = {}) {
    this.#run = run;
    this.#policy = policy;
  }

  /** The number of items whose batch has not begun. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * Adds an item to a later batch, and resolves to the result of that batch.
   * @throws the error of that batch
   */
  add(item: Item): Promise<Result> {
    const caller = Promise.withResolvers<Result>();
    this.#waiting.set({ item }, caller);
    if (!this.#isStarting) void this.#startBatches();
    return caller.promise;
  }

  /** Fails the items whose batch has not begun. */
  rejectWaiting(error: unknown): void {
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }

  /** Resolves once all items that were added before have succeeded or failed. */
  async settled(): Promise<void> {
    await Promise.allSettled([...this.#running, ...this.#waiting.values().map(({ promise }) => promise)]);
  }

  async #startBatches(): Promise<void> {
    const { gather, select = (all) => [...all], atOnce = 1 } = this.#policy;
    this.#isStarting = true;
    while (this.#waiting.size > 0) {
      if (this.#running.size >= atOnce) await Promise.race(this.#running);
      await gather?.();
      if (this.#waiting.size === 0) break;
      const batch: Promise<unknown> = this.#runBatch(select(this.#waiting.keys())).then(() =>
        this.#running.delete(batch),
      );
      this.#running.add(batch);
    }
    this.#isStarting = false;
  }

  async #runBatch(batch: readonly Waiting<Item>[]): Promise<void> {
    const callers = batch.flatMap((entry) => this.#waiting.get(entry) ?? []);
    for (const entry of batch) this.#waiting.delete(entry);
    try {
      const result = await this.#run(batch.map(({ item }) => item));
      for (const { resolve } of callers) resolve(result);
    } catch (error) {
      for (const { reject } of callers) reject(error);
    }
  }
}

/** Selects the oldest items that fit within the limits. A larger item is a batch of its own. */
export function oldestWithin<Item>(
  { items = Infinity, bytes = Infinity }: { readonly items?: number; readonly bytes?: number },
  countBytes: (item: Item) => number = () => 0,
): SelectBatch<Item> {
  return (waiting) => {
    const batch: Waiting<Item>[] = [];
    let sum = 0;
    for (const entry of waiting) {
      sum += countBytes(entry.item);
      if (batch.length === items || (sum > bytes && batch.length > 0)) break;
      batch.push(entry);
    }
    return batch;
  };
}
