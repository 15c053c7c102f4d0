import { LIMITS } from '../../../src/base/limits.ts';
import { DEFAULT_TIMING, type TimingConfig } from '../config/config.ts';

export type LeaseTiming = Pick<TimingConfig, 'leaseMs' | 'lostAfterMs'>;

/** The cluster refuses to register a worker that may be silent for longer. */
const SILENCE_MAX_MS = LIMITS.lostWorkerKeptMs;
/** The lease to use when `lostAfterMs` is capped at `SILENCE_MAX_MS`. It keeps the default ratio between the two. */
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
 * Returns how long a worker may be silent before it counts as lost. If the worker's lease is longer than this member's,
 * the time grows by the difference, so that the worker's jobs stop before it counts as lost. The result is capped at
 * `SILENCE_MAX_MS`, unless the lease itself reaches that limit; the cluster then refuses the worker.
 */
export function silenceUntilLost({ leaseMs, lostAfterMs }: LeaseTiming, ofWorker = leaseMs): number {
  const silenceMs = lostAfterMs + Math.max(0, ofWorker - leaseMs);
  return ofWorker < SILENCE_MAX_MS ? Math.min(silenceMs, SILENCE_MAX_MS) : silenceMs;
}
