import { statSync, truncateSync } from 'node:fs';
import type { Logger } from 'pino';
import type { Timestamp } from '../../../src/base/time.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import { type OutputStream, OutputTimes } from '../../platform/attempts/output-times.ts';

export interface OutputWatchOptions {
  readonly layout: AttemptLayout;
  /** The limit of each output. */
  readonly logBytes: number;
  /** The longest time without output. If it is null or absent, the attempt is never idle. */
  readonly idleTimeoutMs?: number | null;
}

interface OutputSizes {
  readonly stdout: number;
  readonly stderr: number;
  /** The sum of both sizes. */
  readonly bytes: number;
  readonly cut: readonly OutputStream[];
}

/** Checks the output files of one attempt at intervals and at its end. */
export class OutputWatch {
  readonly idleTimeoutMs: number | null;
  readonly #logger: Logger;
  readonly #options: OutputWatchOptions;
  readonly #idle: IdleWatch | null;
  readonly #times: OutputTimes;
  /** The outputs that were truncated so far. */
  readonly #cut = new Set<OutputStream>();

  constructor({ logger }: { readonly logger: Logger }, options: OutputWatchOptions) {
    this.#logger = logger;
    this.#options = options;
    this.idleTimeoutMs = options.idleTimeoutMs ?? null;
    this.#idle = this.idleTimeoutMs === null ? null : new IdleWatch(this.idleTimeoutMs, performance.now());
    this.#times = new OutputTimes(options.layout.times);
  }

  /** Truncates the outputs to their limit, and records when they grew. */
  check(): 'busy' | 'idle' {
    const sizes = this.#limit();
    if (sizes === null) return 'busy';
    try {
      this.#times.note({ at: Date.now(), stdout: sizes.stdout, stderr: sizes.stderr });
    } catch (err) {
      // The level is debug, because on a full disk this happens several times per second for each job that writes.
      this.#logger.debug({ err, path: this.#options.layout.root }, 'the time of an output could not be recorded');
    }
    return this.#idle?.look(sizes, performance.now()) ?? 'busy';
  }

  /** Truncates the outputs for the last time, and adds their size and any truncation to the end of the attempt. */
  addToEnd(end: AttemptEnd, startedAt: Timestamp | null): AttemptEnd {
    const bytes = this.#limit()?.bytes;
    const cut = [...this.#cut];
    const note = `${cut.join(' and ')} cut at ${this.#options.logBytes} bytes`;
    return {
      ...end,
      ...(cut.length > 0 && { cut, reason: end.reason === null ? note : `${end.reason}; ${note}` }),
      ...(bytes === 0 && startedAt !== null && { silent: true }),
      ...(bytes !== undefined && bytes > 0 && { logBytes: bytes }),
    };
  }

  /** Truncates the outputs to their limit. Returns their sizes, or null if they could not be read or truncated. */
  #limit(): OutputSizes | null {
    const { layout, logBytes } = this.#options;
    try {
      const sizes = limitOutput(layout, logBytes);
      for (const stream of sizes.cut) this.#cut.add(stream);
      return sizes;
    } catch (err) {
      this.#logger.warn({ err, path: layout.root }, 'the size of an output could not be checked or limited');
      return null;
    }
  }
}

/**
 * Truncates both outputs to the limit. They are open for appending, so the next write continues at the new end without
 * leaving a hole.
 */
function limitOutput(layout: AttemptLayout, limitBytes: number): OutputSizes {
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
