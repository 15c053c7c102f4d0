import type { Logger } from 'pino';
import type { Identity } from '../../../../../src/access/auth.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import type { CoreCalls } from '../../../../../node/server/grpc/index.ts';

export interface WaitersDependencies {
  readonly core: Pick<CoreCalls, 'addWaiter' | 'removeWaiter'>;
  readonly logger: Pick<Logger, 'info'>;
  /** How long a disconnected client may take to come back. */
  readonly graceMs: number;
}

/**
 * Tracks which actions the clients of this node wait for. Each client counts as one waiter of its action.
 * When a client disconnects, its waiter is released after a delay, because clients reconnect. An action that has
 * no waiters left in the whole cluster is cancelled.
 */
export class Waiters {
  readonly #dependencies: WaitersDependencies;
  /** The timers that will release the waiters of disconnected clients, by job. */
  readonly #releaseTimers = new Map<JobId, NodeJS.Timeout[]>();

  constructor(dependencies: WaitersDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Adds a waiter, or takes over a waiter of the job that is about to be released, as when a client reconnects.
   * @throws Rejection `alreadyFinal`, `wrongState` when the job is not shared
   */
  async acquire(identity: Identity, id: JobId): Promise<void> {
    const timers = this.#releaseTimers.get(id);
    const timer = timers?.pop();
    if (timers?.length === 0) this.#releaseTimers.delete(id);
    if (timer === undefined) await this.#dependencies.core.addWaiter(identity, id);
    else clearTimeout(timer);
  }

  /** Releases a waiter after the grace period. Call this when a client disconnects before the action has ended. */
  releaseLater(identity: Identity, id: JobId): void {
    const timers = this.#releaseTimers.get(id) ?? [];
    const timer = setTimeout(() => {
      timers.splice(timers.indexOf(timer), 1);
      if (timers.length === 0) this.#releaseTimers.delete(id);
      this.#dependencies.core.removeWaiter(identity, id).catch((err: unknown) => {
        this.#dependencies.logger.info(
          { err, job: id },
          'the hold of a disconnected client on an action could not be released',
        );
      });
    }, this.#dependencies.graceMs);
    timers.push(timer);
    this.#releaseTimers.set(id, timers);
  }
}
