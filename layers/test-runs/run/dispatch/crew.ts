import { setMaxListeners } from 'node:events';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import type { Worker } from '../../../../src/testing/scheduler.ts';
import type { Slot } from '../workers/workspace.ts';

/**
 * What happens in a `Slot`, the place for one worker at a time. A worker passes through the first five phases in this
 * order.
 *
 * - `empty`: the slot waits for a machine.
 * - `starting`: the worker has a machine, and copies the project or runs `--setup`.
 * - `listing`: the worker lists the tests, or waits for the list of another worker.
 * - `firstBatch`: the worker has joined the scheduler, and its listing process may still wait to run a batch.
 * - `working`: the worker runs batches, or waits for one.
 * - `checking`: the worker runs the final check.
 * - `abandoned`: the slot gets no further worker.
 */
export type Phase = 'empty' | 'starting' | 'listing' | 'firstBatch' | 'working' | 'checking' | 'abandoned';

/** The workers of a run: what each is doing, and how they wait for each other. */
export class Crew {
  readonly #onChange: () => void;
  readonly #phases = new Map<Slot, Phase>();
  /** The workers that have found nothing to do since the last change. */
  readonly #idle = new Set<Worker>();
  readonly #changed = new ConditionVariable();
  readonly #end = new AbortController();

  /** @param onChange runs before the waiting workers wake up */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
    setMaxListeners(0, this.#end.signal);
  }

  /** The signal that aborts when the run ends. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** The number of slots, including the abandoned ones. */
  get size(): number {
    return this.#phases.size;
  }

  /** The number of workers that have a machine, and have not joined the scheduler yet. */
  get starting(): number {
    return this.#slotsIn('starting', 'listing').length;
  }

  get idleWorkers(): readonly Worker[] {
    return [...this.#idle];
  }

  enter(slot: Slot, phase: Phase): void {
    this.#phases.set(slot, phase);
  }

  /** Gives up a slot for good. The run ends when its last slot is abandoned. */
  abandon(slot: Slot): void {
    this.enter(slot, 'abandoned');
    if (this.#activeSlots() === 0) this.end();
    else this.notify();
  }

  /** Returns whether a listing may still fail the run, which therefore cannot pass yet. */
  isListing(): boolean {
    return this.#slotsIn('listing', 'firstBatch').length > 0;
  }

  isChecking(): boolean {
    return this.#slotsIn('checking').length > 0;
  }

  /** Returns the number of workers that are about to join the pool of this slot. */
  startingBeside(slot: Slot): number {
    return this.#slotsIn('starting', 'listing').filter(({ pool }) => pool === slot.pool).length;
  }

  /** Notes that a worker has nothing to do. The run ends once all workers are idle, as nothing can change then. */
  noteIdle(worker: Worker): void {
    this.#idle.add(worker);
    if (this.#idle.size === this.#activeSlots()) this.end();
  }

  nextChange(): Promise<void> {
    return this.#changed.next();
  }

  /** Makes all waiting workers look for work again. */
  notify(): void {
    this.#onChange();
    this.#idle.clear();
    this.#changed.notify();
  }

  /** Stops all workers. */
  end(): void {
    this.#end.abort();
    this.notify();
  }

  #activeSlots(): number {
    return this.size - this.#slotsIn('abandoned').length;
  }

  #slotsIn(...phases: readonly Phase[]): readonly Slot[] {
    return [...this.#phases].filter(([, phase]) => phases.includes(phase)).map(([slot]) => slot);
  }
}
