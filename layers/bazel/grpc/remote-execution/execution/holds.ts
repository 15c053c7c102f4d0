import type { Logger } from 'pino';
import type { Identity } from '../../../../../src/access/auth.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import type { CoreCalls } from '../../../../../node/server/grpc/index.ts';

export interface HoldsDependencies {
  readonly core: Pick<CoreCalls, 'addWaiter' | 'removeWaiter'>;
  readonly logger: Pick<Logger, 'info'>;
  /** How long a disconnected client may take to come back. */
  readonly graceMs: number;
}

/**
 * Tracks which actions the clients of this node wait for. A hold is one client's entry in the count of an action's
 * waiters. When a client disconnects, its hold is released after a delay, because clients reconnect. An action that has
 * no holds left in the whole cluster is cancelled.
 */
export class Holds {
  readonly #dependencies: HoldsDependencies;
  /** The timers that will release the holds of disconnected clients, by job. */
  readonly #releaseTimers = new Map<JobId, NodeJS.Timeout[]>();

  constructor(dependencies: HoldsDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Adds a hold, or takes over a hold on the job that is about to be released, as when a client reconnects.
   * @throws Rejection `alreadyFinal`, `wrongState` when the job is not shared
   */
  async acquire(identity: Identity, id: JobId): Promise<void> {
    const timers = this.#releaseTimers.get(id);
    const timer = timers?.pop();
    if (timers?.length === 0) this.#releaseTimers.delete(id);
    if (timer === undefined) await this.#dependencies.core.addWaiter(identity, id);
    else clearTimeout(timer);
  }

  /** Releases a hold after the grace period. Call this when a client disconnects before the action has ended. */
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
