import type { Batch, Scheduler, TakeOver } from '../../../src/testing/scheduler.ts';
import type { Test } from '../../../src/testing/test.ts';
import type { Workspace } from '../workers/workspace.ts';

/** A batch on its worker. Until it ends, other workers may take its last units. */
export class RunningBatch {
  readonly #scheduler: Scheduler;
  readonly #workspace: Pick<Workspace, 'claim'>;
  #kept: readonly Test[];
  #claiming: Promise<number> | null = null;
  #hasEnded = false;

  constructor(scheduler: Scheduler, workspace: Pick<Workspace, 'claim'>, { tests }: Batch) {
    this.#scheduler = scheduler;
    this.#workspace = workspace;
    this.#kept = tests;
  }

  /** Returns the units to the queue that have not started. @returns how many these are */
  async giveUp({ batch, first, last }: TakeOver, now: () => number): Promise<number> {
    if (this.#hasEnded) return 0;
    this.#claiming = this.#workspace.claim(first, last).then((units) => {
      this.#kept = this.#scheduler.release(batch, units, now());
      return units;
    });
    return await this.#claiming;
  }

  /** For when its command has ended. The answer to a claim may still be on its way then. @returns its remaining tests */
  async close(): Promise<readonly Test[]> {
    this.#hasEnded = true;
    await this.#claiming;
    return this.#kept;
  }
}
