import type { Timestamp } from '../../base/time.ts';

/** Of jobs whose attempts were lost together, so many are queued again at once. */
export const LOST_AT_ONCE = 500;
/** The others follow at this rate, so that their starts do not slow down what runs on the remaining machines. */
export const LOST_PER_SECOND = 500;

const INTERVAL_MS = 1000 / LOST_PER_SECOND;

/**
 * Schedules one more lost attempt (the generic cell rate algorithm).
 * @param used up to when the pace is used up so far
 * @returns how long the job is to wait, and up to when the pace is used up with it
 */
export function nextAtPace(used: Timestamp | undefined, at: Timestamp): { waitMs: number; used: Timestamp } {
  const next = Math.max(used ?? 0, at - LOST_AT_ONCE * INTERVAL_MS) + INTERVAL_MS;
  return { waitMs: Math.max(0, next - at), used: next };
}
