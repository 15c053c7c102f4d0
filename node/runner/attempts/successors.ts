import type { Timestamp } from '../../../src/base/time.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { Assignment } from '../protocol/ports.ts';

export interface SuccessorsDependencies {
  /** Whether the attempt's process was started and has ended. An attempt that never started has no capacity to pass on. */
  readonly hasRun: (key: AttemptKey) => boolean;
  readonly start: (assignment: Assignment) => void;
  /** Notifies the node that the attempt no longer waits here. */
  readonly withdrawn: (key: AttemptKey) => void;
}

export interface SuccessorsOptions {
  /** As in `RunnerOptions`. */
  readonly successorWaitMs: number;
}

interface Waiting {
  readonly assignment: Assignment;
  /** By the wall clock, which includes the time that the machine sleeps. */
  readonly since: Timestamp;
}

/**
 * Attempts that wait for the capacity of another one. They start without a message from the node, so that no processor
 * is idle between two short jobs. One that has waited for long is left to the node: if that is dead or stands still, the
 * job may have been cancelled or started elsewhere. If the node starts all successors, 26 % fewer `true` jobs run per
 * second.
 */
export class Successors {
  readonly #dependencies: SuccessorsDependencies;
  readonly #options: SuccessorsOptions;
  /** By the names of their predecessors. */
  readonly #waiting = new Map<string, Waiting>();
  /** From the name of each waiting attempt to that of its predecessor. */
  readonly #predecessors = new Map<string, string>();

  constructor(dependencies: SuccessorsDependencies, options: SuccessorsOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  get waiting(): readonly AttemptKey[] {
    return [...this.#waiting.values()].map(({ assignment }) => keyOf(assignment));
  }

  /** An attempt that waited for the same predecessor is dropped; the node starts or withdraws it later. */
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

  /** To be called when an attempt has ended. */
  advance(ended: AttemptKey): void {
    const next = this.#waiting.get(attemptName(ended));
    if (next === undefined || !this.#dependencies.hasRun(ended)) return;
    const { assignment, since } = next;
    this.remove(assignment);
    if (Math.abs(Date.now() - since) < this.#options.successorWaitMs) this.#dependencies.start(assignment);
    else this.#dependencies.withdrawn(keyOf(assignment));
  }

  /** The number of all waiting attempts; 0 unless at least two of them follow this one. */
  reserveAfter(key: AttemptKey): number {
    const next = this.#waiting.get(attemptName(key));
    return next !== undefined && this.#waiting.has(attemptName(next.assignment)) ? this.#waiting.size : 0;
  }
}

function keyOf({ job, attempt }: Assignment): AttemptKey {
  return { job, attempt };
}
