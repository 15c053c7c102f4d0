import type { RunnerConfig, WorkerDiskConfig } from '../machine/machine.ts';
import type { AddressOptions } from './link/member-addresses.ts';
import type { SpotSource } from './spot-notice.ts';

/** The settings of `quorate worker`. Durations are infinite where there is no limit. */
export interface WorkerConfig extends AddressOptions, WorkerDiskConfig {
  /** The data folder is new, and is removed at the end. */
  readonly hasTemporaryData?: true;
  /** The token of a pool, or null if only the credential in the data folder can be used. */
  readonly poolToken: string | null;
  /** The file from which that token was read, which no job may read. */
  readonly keyFiles: readonly string[];
  readonly name: string;
  readonly runner: RunnerConfig;
  readonly exec: 'allowed' | 'disabled';
  /** What a signal does to the jobs, if they can outlive the process. */
  readonly onSignal: 'endJobs' | 'keepJobs';
  /** The time from the start until the machine ends. */
  readonly deadlineMs: number;
  readonly spot: SpotSource | null;
  readonly idleExitMs: number;
  readonly maxAgeMs: number;
  readonly maxJobs: number | undefined;
  /** The worker ends after this time without a member. */
  readonly unreachableMs: number;
}

/** A worker ends its jobs this long before its deadline: for their grace period, their reports and their logs. */
export const DEADLINE_MARGIN_MS = 20_000;
