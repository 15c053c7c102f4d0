/**
 * Lets many callers continue in the order in which they came, at most `perTurn` within one turn of the event loop, so
 * that other work never waits for all of them.
 */
export class FairTurns {
  readonly #perTurn: number;
  #waiting: (() => void)[] = [];
  #left: number;
  #scheduled = false;

  constructor(options: { readonly perTurn: number }) {
    this.#perTurn = options.perTurn;
    this.#left = options.perTurn;
  }

  /** Resolves when it is the caller's turn. */
  waitForTurn(): Promise<void> {
    this.#schedule();
    if (this.#left > 0) {
      this.#left -= 1;
      return Promise.resolve();
    }
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    this.#scheduled = false;
    const next = this.#waiting.splice(0, this.#perTurn);
    this.#left = this.#perTurn - next.length;
    for (const resume of next) resume();
    if (next.length > 0) this.#schedule();
  }
}
