import { backoffMs } from '../../../src/base/backoff.ts';
import { FORGE_TIMES } from './forge-context.ts';
import type { OutsideFailure } from './outside-requests.ts';

/** The growing pause after the failures of one piece of work. */
export class Pause {
  readonly #now: () => number;
  #failures = 0;
  #until = -Infinity;

  /** @param now a clock in milliseconds that never jumps */
  constructor(now: () => number) {
    this.#now = now;
  }

  get isOver(): boolean {
    return this.#now() >= this.#until;
  }

  /** Sorts work so that what has never failed comes first, and then what has been due for longest. */
  static inTurn<Work>(all: Iterable<Work>, pauseOf: (work: Work) => Pause | undefined): readonly Work[] {
    const dueAt = (work: Work): number => {
      const pause = pauseOf(work);
      return pause === undefined ? -Infinity : pause.#until;
    };
    // The difference of two equal infinities is NaN.
    return Array.from(all).sort((a, b) => dueAt(a) - dueAt(b) || 0);
  }

  /** @param factor how much longer than usual the pause is */
  begin({ pauseMs }: OutsideFailure, factor = 1): void {
    this.#until = this.#now() + Math.max(pauseMs, factor * backoffMs(this.#failures, FORGE_TIMES.retry));
    this.#failures += 1;
  }

  reset(): void {
    this.#failures = 0;
    this.#until = -Infinity;
  }
}
