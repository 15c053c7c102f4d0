import { abortable } from './wait.ts';

interface Task<Result> {
  readonly result: Promise<Result>;
  readonly stop: AbortController;
  callers: number;
}

/** Runs a task once for all callers that want the same key at the same time. Neither results nor errors are kept. */
export class SharedTasks<Result = void> {
  readonly #tasks = new Map<string, Task<Result>>();

  /** Returns the result of the task that is running for this key, or undefined if there is none. */
  running(key: string): Promise<Result> | undefined {
    return this.#tasks.get(key)?.result;
  }

  /**
   * Starts the task, or joins the one that is running for this key.
   * @throws the error of the task
   */
  run(key: string, start: () => Promise<Result>): Promise<Result> {
    return this.#join(key, () => start()).result;
  }

  /**
   * Works like `run`, but the caller stops waiting when its signal aborts. The signal of the task aborts once no caller
   * is left.
   * @throws the error of the task, or the reason of the caller's signal
   */
  async runAbortable(key: string, signal: AbortSignal, start: (stop: AbortSignal) => Promise<Result>): Promise<Result> {
    signal.throwIfAborted();
    const task = this.#join(key, (stop) => start(stop.signal));
    try {
      return await abortable(task.result, signal);
    } finally {
      task.callers -= 1;
      if (task.callers === 0) {
        // A later caller must not join a task that is being stopped.
        this.#forget(key, task);
        task.stop.abort();
      }
    }
  }

  #join(key: string, start: (stop: AbortController) => Promise<Result>): Task<Result> {
    const task = this.#tasks.get(key) ?? this.#start(key, start);
    task.callers += 1;
    return task;
  }

  #start(key: string, start: (stop: AbortController) => Promise<Result>): Task<Result> {
    const stop = new AbortController();
    const task: Task<Result> = { result: start(stop).finally(() => this.#forget(key, task)), stop, callers: 0 };
    this.#tasks.set(key, task);
    return task;
  }

  #forget(key: string, task: Task<Result>): void {
    if (this.#tasks.get(key) === task) this.#tasks.delete(key);
  }
}
