/** Limits concurrency; waiting callers run in the order of their calls. */
export class Semaphore {
  readonly #places: number;
  readonly #waiting = new Set<{ readonly weight: number; readonly admit: () => void }>();
  #taken = 0;

  constructor(places: number) {
    this.#places = places;
  }

  /**
   * Runs the work once enough places are free.
   * @param weight the number of places that the work needs; work that needs more than there are runs alone
   */
  async run<Result>(work: () => Promise<Result>, weight = 1): Promise<Result> {
    if (!this.#tryTake(weight)) await this.#wait(weight);
    try {
      return await work();
    } finally {
      this.#release(weight);
    }
  }

  /**
   * Waits for one place, for work that is not a single function.
   * @returns a function that frees the place; further calls of it do nothing
   * @throws the reason of the signal
   */
  async acquire(signal?: AbortSignal): Promise<() => void> {
    signal?.throwIfAborted();
    if (!this.#tryTake(1)) await this.#wait(1, signal);
    let isHeld = true;
    return () => {
      if (isHeld) this.#release(1);
      isHeld = false;
    };
  }

  #tryTake(weight: number): boolean {
    if (this.#waiting.size > 0 || !this.#hasRoom(weight)) return false;
    this.#taken += weight;
    return true;
  }

  #wait(weight: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const admit = (): void => {
        signal?.removeEventListener('abort', leave);
        resolve();
      };
      const leave = (): void => {
        this.#waiting.delete(waiter);
        reject(signal?.reason as Error);
      };
      const waiter = { weight, admit };
      this.#waiting.add(waiter);
      signal?.addEventListener('abort', leave, { once: true });
    });
  }

  #release(weight: number): void {
    this.#taken -= weight;
    for (const waiter of this.#waiting) {
      if (!this.#hasRoom(waiter.weight)) break;
      this.#waiting.delete(waiter);
      this.#taken += waiter.weight;
      waiter.admit();
    }
  }

  #hasRoom(weight: number): boolean {
    return this.#taken === 0 || this.#taken + weight <= this.#places;
  }
}
