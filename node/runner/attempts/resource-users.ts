import type { AttemptLimits } from '../../../src/jobs/attempt-limits.ts';
import type { Resources } from '../../../src/resources/resources.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { EndCause } from './job-process.ts';

/** A running attempt, as the watches of disk and memory see it. */
export interface ResourceUser {
  readonly key: AttemptKey;
  readonly folder: string;
  /** On the clock of `performance.now()`. */
  readonly startedAt: number;
  readonly limits: AttemptLimits;
  /** Whether its processes have the user of this process, and see the same files. */
  readonly isPlain: boolean;
  requested(): Resources;
  /** Returns the attempt's processes, or none if it has a control group. */
  pids(): readonly number[];
  /** Ends the attempt without a grace period. */
  kill(cause: EndCause): void;
}

/** The number of bytes of disk or memory that an attempt uses, and the number that it has requested. */
export interface MeasuredUse {
  readonly user: ResourceUser;
  readonly used: number;
  readonly requested: number;
}

/** Returns the use that exceeds its request by the most, or null if none exceeds it by at least `excessBytes`. */
export function mostAboveRequest<Found extends MeasuredUse>(uses: readonly Found[], excessBytes: number): Found | null {
  const excess = ({ used, requested }: MeasuredUse): number => used - requested;
  const [worst] = uses.toSorted((a, b) => excess(b) - excess(a));
  return worst === undefined || excess(worst) < excessBytes ? null : worst;
}

export function totalOf(uses: readonly MeasuredUse[]): number {
  return uses.reduce((sum, { used }) => sum + used, 0);
}

export function inMiB(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
