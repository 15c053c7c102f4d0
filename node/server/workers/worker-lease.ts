import { LIMITS } from '../../../src/base/limits.ts';
import { DEFAULT_TIMING, type TimingConfig } from '../config/config.ts';

export type LeaseTiming = Pick<TimingConfig, 'leaseMs' | 'lostAfterMs'>;

/** The cluster refuses to register a worker that may be silent for longer. */
const SILENCE_MAX_MS = LIMITS.lostWorkerKeptMs;
/** A lease that is shortened keeps the default margin before its worker counts as lost. */
const SHORTENED_LEASE_MS = Math.floor((SILENCE_MAX_MS * DEFAULT_TIMING.leaseMs) / DEFAULT_TIMING.lostAfterMs);

/**
 * Returns the lease times of a member's workers. They are the member's own, unless those are longer than the cluster
 * allows for a worker.
 */
export function workerLease({ leaseMs, lostAfterMs }: LeaseTiming): LeaseTiming {
  if (lostAfterMs <= SILENCE_MAX_MS) return { leaseMs, lostAfterMs };
  return { leaseMs: Math.min(leaseMs, SHORTENED_LEASE_MS), lostAfterMs: SILENCE_MAX_MS };
}

/**
 * Returns how long a worker may be silent before it counts as lost. A worker with a longer lease than this member gives
 * gets the same margin, so that its jobs stop before it is lost. The margin shrinks to fit the limit. A lease that
 * leaves no margin exceeds the limit, so the cluster refuses it.
 */
export function silenceUntilLost({ leaseMs, lostAfterMs }: LeaseTiming, ofWorker = leaseMs): number {
  const silenceMs = lostAfterMs + Math.max(0, ofWorker - leaseMs);
  return ofWorker < SILENCE_MAX_MS ? Math.min(silenceMs, SILENCE_MAX_MS) : silenceMs;
}
