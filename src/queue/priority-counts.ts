import { LIMITS } from '../base/limits.ts';

/** Counts jobs by priority. */
export class PriorityCounts {
  readonly #counts = new Uint32Array(LIMITS.priorityMax + 1);
  #highest = -1;

  /** The highest priority of any job; -1: there is none. */
  get highest(): number {
    return this.#highest;
  }

  add(priority: number): void {
    this.#counts[priority] = (this.#counts[priority] ?? 0) + 1;
    this.#highest = Math.max(this.#highest, priority);
  }

  remove(priority: number): void {
    const left = (this.#counts[priority] ?? 0) - 1;
    this.#counts[priority] = left;
    if (left === 0 && priority === this.#highest) this.#highest = this.#counts.findLastIndex((count) => count > 0);
  }
}
