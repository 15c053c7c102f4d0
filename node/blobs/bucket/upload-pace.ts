import { sleepOrAbort } from '../../../src/async/sleep.ts';
import type { BlobLimits } from '../bytes/limits.ts';

export interface UploadPaceDependencies {
  /** The number of client puts and reads in progress. */
  readonly active: () => number;
  /** Returns false once the disk needs the uploads to make room. */
  readonly hasTime: () => boolean;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
  readonly signal: AbortSignal;
}

export interface UploadPaceOptions extends Pick<
  BlobLimits,
  'bucketDelayMs' | 'bucketTickMs' | 'bucketYieldFactor' | 'bucketYieldMs'
> {
  /** When the sweep began. */
  readonly began: number;
}

/**
 * Lets clients go before the uploads of one sweep, because both share the blob thread, and clients often read what was
 * just written. At first the sweep waits for them, and then it takes only a part of the time. In the end it runs at
 * full speed, or a member that always has clients would fall behind.
 */
export class UploadPace {
  readonly #dependencies: UploadPaceDependencies;
  readonly #options: UploadPaceOptions;
  /** When the uploads have last continued, or will continue after the current pause. */
  #resumeAt: number;

  constructor(dependencies: UploadPaceDependencies, options: UploadPaceOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    this.#resumeAt = options.began + options.bucketDelayMs;
  }

  /** Resolves when the next step of an upload may begin. Concurrent uploads share their pauses. */
  async giveWay(): Promise<void> {
    const { active, hasTime, clock, signal } = this.#dependencies;
    const { began, bucketTickMs, bucketYieldFactor, bucketYieldMs } = this.#options;
    const workedMs = clock() - this.#resumeAt;
    // A step that takes longer than a tick waits for the bucket, and leaves the thread to the clients anyway.
    if (workedMs > 0)
      this.#resumeAt = clock() + (active() > 0 ? Math.min(workedMs, bucketTickMs) : 0) * bucketYieldFactor;
    const leftMs = (): number => Math.min(this.#resumeAt, began + bucketYieldMs) - clock();
    while (leftMs() > 0 && active() > 0 && hasTime() && !signal.aborted)
      await sleepOrAbort(Math.min(leftMs(), bucketTickMs), { signal, ref: false });
  }
}
