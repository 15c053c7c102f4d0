import { Rejection } from '../../src/base/errors.ts';
import { LIMITS, type LimitName } from '../../src/base/limits.ts';

/** Counts the requests that follow something on this node and enforces their limit. */
export class Followers {
  readonly #limit: LimitName;
  #count = 0;

  constructor(limit: LimitName) {
    this.#limit = limit;
  }

  get count(): number {
    return this.#count;
  }

  /** Counts one request until the signal aborts. @throws Rejection `tooManyRequests` */
  admit(signal: AbortSignal): void {
    signal.throwIfAborted();
    const value = LIMITS[this.#limit];
    if (this.#count >= value) {
      throw new Rejection('tooManyRequests', `this node already serves the maximum of ${value} following requests`, {
        limit: { name: this.#limit, value },
      });
    }
    this.#count += 1;
    signal.addEventListener('abort', () => (this.#count -= 1), { once: true });
  }
}
