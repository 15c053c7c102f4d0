import type { Logger } from 'pino';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { ReleaseNames } from './eviction.ts';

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
