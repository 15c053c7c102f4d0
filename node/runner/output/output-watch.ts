import { statSync, truncateSync } from 'node:fs';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import type { OutputStream } from '../../platform/attempts/output-times.ts';

/**
 * The output files are checked at intervals and at the end, and truncated to the limit. They are opened for appending, so
 * the next write continues at the new end without leaving a hole.
 */
export interface OutputSizes {
  readonly stdout: number;
  readonly stderr: number;
  /** The sum of both. */
  readonly bytes: number;
  readonly cut: readonly OutputStream[];
}

export function limitOutput(layout: AttemptLayout, limitBytes: number): OutputSizes {
  const cut: OutputStream[] = [];
  const sizes = { stdout: 0, stderr: 0 };
  for (const stream of ['stdout', 'stderr'] as const) {
    const size = statSync(layout[stream], { throwIfNoEntry: false })?.size ?? 0;
    sizes[stream] = Math.min(size, limitBytes);
    if (size <= limitBytes) continue;
    truncateSync(layout[stream], limitBytes);
    cut.push(stream);
  }
  return { ...sizes, bytes: sizes.stdout + sizes.stderr, cut };
}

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
