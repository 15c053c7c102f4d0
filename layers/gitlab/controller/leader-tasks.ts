import type { Logger } from 'pino';
import type { Replica } from '../../../node/server/index.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';

export interface LeaderTasksDependencies {
  readonly replica: Pick<Replica, 'isLeader' | 'barrier'>;
  readonly logger: Logger;
}

/** The work that a member does in other systems while it leads. No two tasks with one name run at the same time. */
export class LeaderTasks {
  readonly #dependencies: LeaderTasksDependencies;
  readonly #retryMs: number;
  readonly #running = new Set<string>();
  /** Aborts the tasks when the leadership ends. It is null while this node does not lead. */
  #leading: AbortController | null = null;

  /** @param retryMs how long the name of a failed task stays taken */
  constructor(dependencies: LeaderTasksDependencies, { retryMs }: { readonly retryMs: number }) {
    this.#dependencies = dependencies;
    this.#retryMs = retryMs;
  }

  /** Returns the signal of this member's leadership. If it does not lead, aborts all tasks and returns null. */
  leadership(): AbortSignal | null {
    if (this.#dependencies.replica.isLeader) return (this.#leading ??= new AbortController()).signal;
    this.stop();
    return null;
  }

  stop(): void {
    this.#leading?.abort();
    this.#leading = null;
  }

  /** Starts a task, unless one with this name is running or this member does not lead. */
  start(name: string, action: (signal: AbortSignal) => Promise<void>): void {
    const signal = this.#leading?.signal;
    if (signal === undefined || this.#running.has(name)) return;
    this.#running.add(name);
    void this.#run(name, action, signal).finally(() => this.#running.delete(name));
  }

  async #run(name: string, action: (signal: AbortSignal) => Promise<void>, signal: AbortSignal): Promise<void> {
    try {
      // A new leader must first apply its predecessor's entries, which record what was already done.
      await this.#dependencies.replica.barrier();
      await action(signal);
    } catch (err) {
      if (signal.aborted) return;
      this.#dependencies.logger.warn({ err, name }, 'a task for another system failed and will be retried');
      await sleepOrAbort(this.#retryMs, { signal });
    }
  }
}
