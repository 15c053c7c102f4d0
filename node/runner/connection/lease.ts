import { uptime } from 'node:os';
import type { ToRunner } from '../protocol/messages.ts';

/**
 * Returns the time of a clock that never jumps with the wall clock. On Linux it includes the time that the machine
 * sleeps.
 */
export function bootClockMs(): number {
  return process.platform === 'linux' ? uptime() * 1000 : performance.now();
}

/**
 * Returns the message with which the node renews the lease. It has an absolute time only on Linux, where both processes
 * have the same clock.
 */
export function leaseRenewalMessage(ms: number | null): Extract<ToRunner, { kind: 'renew' }> {
  const isShared = ms !== null && process.platform === 'linux';
  return { kind: 'renew', ms, ...(isShared && { until: bootClockMs() + ms }) };
}

/** Limits how long jobs may run without contact to the node. */
export interface RunnerProcessLease {
  /**
   * Lets the lease last for `ms` from now, or for ever if that is null.
   * @param until the latest end by the clock of the machine, since the renewal may have been delayed
   */
  renew(ms: number | null, until?: number): void;
  isExpired(): boolean;
}

export function createLease({ clockMs }: { readonly clockMs: () => number }): RunnerProcessLease {
  let until: number | null = null;
  return {
    renew(ms, latest = Number.POSITIVE_INFINITY) {
      until = ms === null ? null : Math.min(clockMs() + ms, latest);
    },
    isExpired() {
      return until !== null && clockMs() >= until;
    },
  };
}

/**
 * Calls `then` if the lease is still expired after pending input has been read. It is called from a timer, and after a
 * stall of this process, renewals that arrived in time may not have been read yet.
 */
export function ifExpired(lease: Pick<RunnerProcessLease, 'isExpired'>, then: () => void): void {
  if (!lease.isExpired()) return;
  setImmediate(() => {
    if (lease.isExpired()) then();
  });
}
