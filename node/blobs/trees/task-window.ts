import { Condition } from '../../../src/async/wait.ts';

/**
 * Runs tasks beside the one caller that starts them, up to a number of each kind. The first failure aborts `signal`,
 * and so does disposal while tasks are running. Nobody waits for the remaining tasks then.
 */
export class TaskWindow<Kind extends string> {
  readonly #free: Record<Kind, number>;
  readonly #failed = new AbortController();
  readonly #outer: AbortSignal;
  #running = 0;
  readonly #changed = new Condition();

  constructor(limits: Readonly<Record<Kind, number>>, outer: AbortSignal) {
    this.#free = { ...limits };
    this.#outer = outer;
    if (outer.aborted) this.#failed.abort(outer.reason);
    outer.addEventListener('abort', this.#onAbort);
  }

  get signal(): AbortSignal {
    return this.#failed.signal;
  }

  /** Resolves when the task has started. @throws the first failure */
  async start(kind: Kind, task: () => Promise<void>): Promise<void> {
    while (this.#free[kind] === 0) await this.#waitForChange();
    this.signal.throwIfAborted();
    this.#free[kind] -= 1;
    this.#running += 1;
    void this.#run(kind, task);
  }

  /** @throws the first failure */
  async finish(): Promise<void> {
    while (this.#running > 0) await this.#waitForChange();
    this.signal.throwIfAborted();
  }

  [Symbol.dispose](): void {
    this.#outer.removeEventListener('abort', this.#onAbort);
    if (this.#running > 0) this.#failed.abort();
  }

  async #run(kind: Kind, task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      this.#failed.abort(error);
    }
    this.#free[kind] += 1;
    this.#running -= 1;
    this.#changed.notify();
  }

  async #waitForChange(): Promise<void> {
    this.signal.throwIfAborted();
    await this.#changed.next();
  }

  readonly #onAbort = (): void => {
    this.#failed.abort(this.#outer.reason);
    this.#changed.notify();
  };
}
