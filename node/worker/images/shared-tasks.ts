interface Running {
  readonly done: Promise<void>;
  readonly stop: AbortController;
  waiting: number;
}

/** Runs a task once for all callers that want it at the same time, and stops it when none is left. */
export class SharedTasks {
  readonly #running = new Map<string, Running>();

  /** @throws the error of the task, or the reason of the signal */
  async run(key: string, signal: AbortSignal, task: (signal: AbortSignal) => Promise<void>): Promise<void> {
    signal.throwIfAborted();
    const running = this.#running.get(key) ?? this.#start(key, task);
    running.waiting += 1;
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    const leave = () => reject(signal.reason as Error);
    signal.addEventListener('abort', leave, { once: true });
    try {
      await Promise.race([running.done, aborted]);
    } finally {
      signal.removeEventListener('abort', leave);
      running.waiting -= 1;
      if (running.waiting === 0) this.#end(key, running);
    }
  }

  #start(key: string, task: (signal: AbortSignal) => Promise<void>): Running {
    const stop = new AbortController();
    const running = { done: task(stop.signal), stop, waiting: 0 };
    // All callers may have left.
    running.done.catch(() => undefined);
    this.#running.set(key, running);
    return running;
  }

  /** A later caller must not join a task that is being stopped. */
  #end(key: string, running: Running): void {
    running.stop.abort();
    if (this.#running.get(key) === running) this.#running.delete(key);
  }
}
