/** A running batch, as far as it matters for taking over its last units. */
export interface Running {
  /** When it should end. */
  readonly dueMs: number;
  /** The expected duration of each unit that it still has. */
  readonly unitsMs: readonly number[];
}

/** How often an idle worker looks for a batch that has become late. */
export const TAKE_OVER_CHECK_MS = 250;

/** A shorter remainder ends before another worker has started the framework and done its half. */
const MIN_STARTUPS = 2;

/**
 * How many units an idle worker should take from the end of a batch, so that both end together. The progress of the
 * batch is not known. The later it is already, the longer it is likely to continue.
 */
export function unitsToTake({ dueMs, unitsMs }: Running, now: number, startupMs: number): number {
  const restMs = Math.abs(dueMs - now);
  if (restMs <= MIN_STARTUPS * startupMs) return 0;
  let leftMs = (restMs - startupMs) / 2;
  const fitting = unitsMs
    .slice(1)
    .toReversed()
    .filter((ms) => (leftMs -= ms) >= 0).length;
  return Math.min(Math.max(fitting, 1), unitsMs.length - 1);
}
