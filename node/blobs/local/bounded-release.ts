import type { Logger } from 'pino';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { ReleaseNames } from './eviction.ts';

/**
 * Removes the inputs, caches and images that this machine keeps for later jobs, and returns the number of bytes freed.
 * @param diskBytes the size of the disk that lacks room, by which it is recognised
 */
export type FreeIdle = (bytes: number, diskBytes: number) => Promise<number>;

export interface BoundedReleaseDependencies {
  readonly release: ReleaseNames;
  readonly logger: Pick<Logger, 'info'>;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

/**
 * Wraps `release` to limit the time for which an eviction, and with it every put, waits for consensus. A failure or
 * timeout counts as "nothing deleted". Calls during the next `evictionPauseMs` then return false at once, because
 * without a leader the call for each project and kind would time out in turn.
 */
export function boundedRelease(
  { release, logger, clock }: BoundedReleaseDependencies,
  { releaseMs, evictionPauseMs }: Pick<BlobLimits, 'releaseMs' | 'evictionPauseMs'>,
): ReleaseNames {
  let pausedUntil = Number.NEGATIVE_INFINITY;
  return async (project, kind, part, unusedMs) => {
    if (clock() < pausedUntil) return false;
    try {
      const isReleased = await withTimeout(release(project, kind, part, unusedMs), releaseMs);
      if (isReleased !== TIMED_OUT) return isReleased;
      logger.info({ project, kind }, 'names were not deleted in time to make room');
    } catch (err) {
      logger.info({ err, project, kind }, 'names could not be deleted to make room');
    }
    pausedUntil = clock() + evictionPauseMs;
    return false;
  };
}

/**
 * Wraps `free` to limit the time for which puts wait for it. After a call that has freed nothing, further ones return at
 * once for `freeIdlePauseMs`, because a store that fills its disk lacks room for each put.
 */
export function boundedFreeIdle(
  { free, clock }: { readonly free: FreeIdle } & Pick<BoundedReleaseDependencies, 'clock'>,
  { freeIdleMs, freeIdlePauseMs }: Pick<BlobLimits, 'freeIdleMs' | 'freeIdlePauseMs'>,
): FreeIdle {
  let pausedUntil = Number.NEGATIVE_INFINITY;
  return async (bytes, diskBytes) => {
    if (clock() < pausedUntil) return 0;
    const result = await withTimeout(free(bytes, diskBytes), freeIdleMs);
    const freed = result === TIMED_OUT ? 0 : result;
    if (freed <= 0) pausedUntil = clock() + freeIdlePauseMs;
    return freed;
  };
}
