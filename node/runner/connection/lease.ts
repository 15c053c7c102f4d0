import { uptime } from 'node:os';
import type { ToRunner } from '../protocol/messages.ts';

/** On Linux this clock includes the time that the machine sleeps. It never jumps with the wall clock. */
export function bootClockMs(): number {
  return process.platform === 'linux' ? uptime() * 1000 : performance.now();
}

/** What the node sends to renew the lease. Only on Linux the runner process has the same clock. */
export function renewal(ms: number | null): Extract<ToRunner, { kind: 'renew' }> {
  const isShared = ms !== null && process.platform === 'linux';
  return { kind: 'renew', ms, ...(isShared && { until: bootClockMs() + ms }) };
}

/** Limits how long jobs may run without contact to the node. */
export interface Lease {
  /** @param until when it ends at the latest, by the clock of the machine: the renewal may have waited */
  renew(ms: number | null, until?: number): void;
  isExpired(): boolean;
}

export function createLease({ clockMs }: { readonly clockMs: () => number }): Lease {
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
 * Called from a timer. After this process stood still, renewals that arrived in time are still to be read, which happens
 * before `then` would be called.
 */
export function ifExpired(lease: Pick<Lease, 'isExpired'>, then: () => void): void {
  if (!lease.isExpired()) return;
  setImmediate(() => {
    if (lease.isExpired()) then();
  });
}
