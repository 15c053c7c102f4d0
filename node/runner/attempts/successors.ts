import type { Timestamp } from '../../../src/base/time.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { Assignment } from '../protocol/ports.ts';

export interface SuccessorsDependencies {
  /**
   * Returns whether the attempt's process was started and has ended. An attempt that never started has no capacity to
   * pass on.
   */
  readonly hasRun: (key: AttemptKey) => boolean;
  readonly start: (assignment: Assignment) => void;
  /** Notifies the node that the attempt no longer waits here. */
  readonly withdrawn: (key: AttemptKey) => void;
}

export interface SuccessorsOptions {
  /** How long a successor may wait and still start without the node. See `RunnerOptions`. */
  readonly successorWaitMs: number;
}

interface Waiting {
  readonly assignment: Assignment;
  /** The start of the wait by the wall clock, which includes the time that the machine sleeps. */
  readonly since: Timestamp;
}

/**
 * Holds the attempts that wait for the capacity of another one. They start without a message from the node, so that no
 * processor is idle between two short jobs. An attempt that has waited for long is handed back to the node: if the node
 * is dead or stalled, the job may have been cancelled or started elsewhere. If the node started all successors, 26 %
 * fewer `true` jobs would run per second.
 */
export class Successors {
  readonly #dependencies: SuccessorsDependencies;
  readonly #options: SuccessorsOptions;
  /** The waiting attempts, by the names of their predecessors. */
  readonly #waiting = new Map<string, Waiting>();
  /** The name of each waiting attempt's predecessor, by the attempt's own name. */
  readonly #predecessors = new Map<string, string>();

  constructor(dependencies: SuccessorsDependencies, options: SuccessorsOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  get waiting(): readonly AttemptKey[] {
    return [...this.#waiting.values()].map(({ assignment }) => keyOf(assignment));
  }

  /**
   * Starts the attempt once its predecessor has run. Another attempt that waited for the same predecessor is dropped,
   * and the node starts or withdraws it later.
   */
  add(assignment: Assignment, predecessor: AttemptKey): void {
    this.remove(assignment);
    if (this.#dependencies.hasRun(predecessor)) return this.#dependencies.start(assignment);
    const before = attemptName(predecessor);
    const replaced = this.#waiting.get(before);
    if (replaced !== undefined) this.remove(replaced.assignment);
    this.#waiting.set(before, { assignment, since: Date.now() });
    this.#predecessors.set(attemptName(assignment), before);
  }

  remove(key: AttemptKey): void {
    const name = attemptName(key);
    const before = this.#predecessors.get(name);
    if (before === undefined) return;
    this.#predecessors.delete(name);
    this.#waiting.delete(before);
  }

  clear(): void {
    this.#waiting.clear();
    this.#predecessors.clear();
  }

  /** Starts or withdraws the successor of an attempt. It must be called when an attempt has ended. */
  advance(ended: AttemptKey): void {
    const next = this.#waiting.get(attemptName(ended));
    if (next === undefined || !this.#dependencies.hasRun(ended)) return;
    const { assignment, since } = next;
    this.remove(assignment);
    if (Math.abs(Date.now() - since) < this.#options.successorWaitMs) this.#dependencies.start(assignment);
    else this.#dependencies.withdrawn(keyOf(assignment));
  }

  /** Returns the number of all waiting attempts if a chain of at least two follows this attempt, and otherwise 0. */
  reserveAfter(key: AttemptKey): number {
    const next = this.#waiting.get(attemptName(key));
    return next !== undefined && this.#waiting.has(attemptName(next.assignment)) ? this.#waiting.size : 0;
  }
}

function keyOf({ job, attempt }: Assignment): AttemptKey {
  return { job, attempt };
}
