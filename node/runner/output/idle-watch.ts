import type { OutputSizes } from './output-limit.ts';

/**
 * Detects that the outputs of an attempt have stopped growing. It sees their sizes at intervals, so an idle attempt is
 * detected up to one interval late, but never early.
 */
export class IdleWatch {
  readonly #limitMs: number;
  #bytes = 0;
  #changedAt: number;

  /** @param now milliseconds of a monotonic clock, as in `look` */
  constructor(limitMs: number, now: number) {
    this.#limitMs = limitMs;
    this.#changedAt = now;
  }

  look({ bytes, cut }: Pick<OutputSizes, 'bytes' | 'cut'>, now: number): 'busy' | 'idle' {
    // A truncated output had grown, although its size is the same as before.
    if (bytes !== this.#bytes || cut.length > 0) this.#changedAt = now;
    this.#bytes = bytes;
    return now - this.#changedAt >= this.#limitMs ? 'idle' : 'busy';
  }
}
