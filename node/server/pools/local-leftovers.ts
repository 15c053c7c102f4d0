import type { Logger } from 'pino';
import { sleep } from '../../../src/async/sleep.ts';
import { MANAGER_TIMES } from './limits.ts';

export interface LocalLeftoversDependencies {
  /** The folder that contains the folders of all pools. */
  readonly folder: string;
  readonly manages: (pool: string) => boolean;
  readonly logger: Logger;
}

/**
 * Removes the files of the `local` machines that this member started for pools which it no longer manages. Their
 * workers exit when the new manager removes the machines, but only this member can reach their folders.
 */
export class LocalLeftovers {
  readonly #dependencies: LocalLeftoversDependencies;
  readonly #stopped = new AbortController();
  #sweeping: Promise<void> | null = null;
  #isDue = false;

  constructor(dependencies: LocalLeftoversDependencies) {
    this.#dependencies = dependencies;
  }

  /** Starts a sweep. It is called at the start, and whenever the member has given up a pool. */
  wake(): void {
    this.#isDue = true;
    this.#sweeping ??= this.#sweep();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#sweeping;
  }

  async #sweep(): Promise<void> {
    const { folder, manages, logger } = this.#dependencies;
    const { signal } = this.#stopped;
    try {
      const { removeEndedMachines } = await import('../../pools/local/machine-folders.ts');
      while (this.#isDue) {
        this.#isDue = false;
        if ((await removeEndedMachines(folder, manages, signal)) === 0) continue;
        this.#isDue = true;
        await sleep(MANAGER_TIMES.busyListMs, { signal });
      }
    } catch (err) {
      if (!signal.aborted) logger.warn({ err }, 'the files of a local machine were not removed');
    } finally {
      this.#sweeping = null;
    }
  }
}
