import type { Incarnation } from '../../src/base/ids.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { NEARLY_FULL } from '../platform/fs/disk-room.ts';
import type { DiskLimitOptions } from './attempts/disk-limit.ts';
import type { DiskWatchOptions } from './attempts/disk-watch.ts';
import type { JobProcessLimits } from './attempts/job-process.ts';
import type { ProcessLauncher } from './launch/launcher.ts';
import type { RetentionLimits } from './folders/retention.ts';

const MIB = 1024 * 1024;

/** The options of a runner process, which the supervisor passes as JSON. */
export interface RunnerOptions extends Pick<JobProcessLimits, 'signalOrder'> {
  /** The time between TERM and KILL. */
  readonly graceMs: number;
  /** How long processes of a job may write output after its first process has ended. */
  readonly openOutputMs: number;
  /** The process exits after this time without a node, jobs and unconfirmed ends. */
  readonly idleExitMs: number;
  /** A successor that has waited this long starts only when the node says so. A healthy node withdraws it sooner. */
  readonly successorWaitMs: number;
  readonly launcher: ProcessLauncher['name'];
  /**
   * How the processes of a job are found. With `search` there are no control groups, so the job's limits are not
   * enforced.
   */
  readonly processes: 'groups' | 'search';
  /** The PATH of jobs; null for `DEFAULT_PATH`. */
  readonly path: string | null;
  readonly logLevel: 'trace' | 'debug' | 'info' | 'warn' | 'error';
  readonly logBytes: number;
  readonly heldMax: number;
  readonly kept: RetentionLimits;
  readonly disk: DiskWatchOptions;
  /** A further limit on the disk space, or null if only the file system limits it. */
  readonly diskLimit: DiskLimitOptions | null;
  /** The memory that the machine offers to jobs; null if that is unknown. */
  readonly memoryBytes: number | null;
  /** The incarnation to inherit from an idle process, so that the cluster sees no restart; null for a new one. */
  readonly incarnation: Incarnation | null;
}

export const DEFAULT_RUNNER_OPTIONS: RunnerOptions = {
  graceMs: 5_000,
  openOutputMs: 5_000,
  idleExitMs: 5 * 60_000,
  successorWaitMs: 500,
  launcher: 'posixSpawn',
  processes: 'groups',
  path: null,
  logLevel: 'info',
  logBytes: LIMITS.logBytes,
  heldMax: LIMITS.runnerAttempts,
  kept: { attempts: LIMITS.keptAttempts, ageMs: LIMITS.keptAttemptsMs, bytes: LIMITS.keptLogBytes },
  disk: { low: NEARLY_FULL, needed: NEARLY_FULL, excessBytes: 4 * MIB },
  diskLimit: null,
  memoryBytes: null,
  incarnation: null,
};

export function parseRunnerOptions(json: string): RunnerOptions {
  return { ...DEFAULT_RUNNER_OPTIONS, ...(JSON.parse(json) as Partial<RunnerOptions>) };
}

/** The exit code when another runner process already uses the folder. */
export const ALREADY_RUNNING_EXIT_CODE = 75;
