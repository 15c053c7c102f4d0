import { assert } from '../../../../src/base/errors.ts';
import type { Scheduler } from '../../../../src/testing/scheduler.ts';
import type { Test } from '../../../../src/testing/test.ts';
import { type Site, StepFailed, WorkerLost } from '../workers/workspace.ts';
import type { Crew } from './crew.ts';
import type { RunningStep } from './running-step.ts';
import type { Steps } from './steps.ts';

interface Dependencies {
  readonly site: Pick<Site, 'mainSlot'>;
  readonly crew: Crew;
  readonly steps: Steps;
  readonly schedule: (tests: readonly Test[]) => Scheduler;
}

type State = { readonly kind: 'unknown' | 'reading' } | { readonly kind: 'known'; readonly scheduler: Scheduler };

/**
 * The tests of a run, from the first listing that a worker delivers. If that worker is lost while it lists, the next
 * one takes its place. A worker whose listing fails may be broken, so the run fails only if no other worker can list.
 */
export class TestList {
  readonly #dependencies: Dependencies;
  #state: State = { kind: 'unknown' };
  /** The number of workers whose listings have failed, and that wait for another one. */
  #failed = 0;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /** The scheduler of the run, or null until the tests are known. */
  get scheduler(): Scheduler | null {
    return this.#state.kind === 'known' ? this.#state.scheduler : null;
  }

  get isBeingRead(): boolean {
    return this.#state.kind === 'reading';
  }

  /**
   * Waits for the tests, and reads them from this listing if no other worker provides them.
   * @throws WorkerLost; StepFailed, which ends the run
   */
  async read(listing: RunningStep | null): Promise<Scheduler> {
    const { crew, steps, schedule } = this.#dependencies;
    while (this.isBeingRead) await crew.nextChange();
    crew.signal.throwIfAborted();
    if (this.#state.kind === 'known') return this.#state.scheduler;
    assert(listing !== null, 'a worker lists unless the tests are known');
    this.#state = { kind: 'reading' };
    try {
      const scheduler = schedule(await steps.list(listing, crew.signal));
      this.#state = { kind: 'known', scheduler };
      return scheduler;
    } catch (error) {
      this.#state = { kind: 'unknown' };
      const scheduler = error instanceof StepFailed ? await this.#awaitOtherListing() : null;
      if (scheduler !== null) return scheduler;
      if (!(error instanceof WorkerLost)) crew.end();
      throw error;
    } finally {
      crew.notify();
    }
  }

  /** Returns the tests if another worker that already has a machine can list them. */
  async #awaitOtherListing(): Promise<Scheduler | null> {
    const { site, crew, steps } = this.#dependencies;
    // The other workers of a script begin only once its tests are listed.
    if (!steps.listsEverywhere() || site.mainSlot !== undefined) return null;
    this.#failed += 1;
    crew.notify();
    while (this.scheduler === null && crew.starting > this.#failed && !crew.signal.aborted) await crew.nextChange();
    return this.scheduler;
  }
}
