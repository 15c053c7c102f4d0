import type { Duplex } from 'node:stream';
import type { LogEvent } from '../../../src/api/views/views.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { AttemptLimits } from '../../../src/jobs/attempt-limits.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { Device, DeviceRequest } from '../../../src/resources/devices.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { ExecRequest, PortRequest } from './exec-messages.ts';

/** An attempt that this machine must run. */
export interface Assignment {
  readonly job: JobId;
  readonly attempt: number;
  readonly spec: JobSpec;
  /** Null for no timeout. */
  readonly timeoutMs: number | null;
  /** The maximum time without new output; null for no limit. */
  readonly idleTimeoutMs: number | null;
  /** Variables that the node adds to the job's environment, such as QUORATE_URL. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * Variables whose values are QUORATE_URL followed by these paths. The runner process joins them, because it may give
   * the job another QUORATE_URL. Versions before 0.5 ignore the field, so their jobs do not get these variables.
   */
  readonly routePaths?: Readonly<Record<string, string>>;
  /** Secret variables, also added to the environment. Their values are masked in the job's output. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** The runner process for which the attempt was scheduled; any other ignores the assignment. */
  readonly incarnation?: Incarnation;
  /** How the job is separated from its machine. Absent: `process`, also in assignments of earlier versions. */
  readonly isolation?: Isolation;
  /**
   * The name or number of the user as which the job runs, unless an image decides that. Absent: that of the runner
   * process, or `nobody` for a sandbox of root.
   */
  readonly user?: string;
  /** Folders of the machine that a sandbox sees besides its system, read-only. */
  readonly sandboxPaths?: readonly string[];
  /** What a job with the isolation `image` and its services start from. */
  readonly images?: ContainerImages;
  /** Absent: `USUAL_LIMITS`, also in assignments of earlier versions. */
  readonly limits?: AttemptLimits;
  /** A folder on the runner's disk that becomes the job's work folder; when absent, an empty one is created. */
  readonly inputs?: string;
  /**
   * A folder on the same disk that is mounted below `inputs`, so that the job sees its files but cannot change them. Only
   * for an isolation that `OfferedIsolations.overlays` names.
   */
  readonly keptInputs?: string;
  /** A folder with `bin/quorate` and all that this needs, for the PATH of the job. Absent: it gets no such command. */
  readonly commandLine?: string;
  /**
   * The node reads nothing but the log and the entries of QUORATE_OUTPUTS from its folder. If there are none, the folder
   * is given up at the end. Set from level 3 of the cluster on, because earlier versions would not find the outcome.
   */
  readonly leavesNothing?: true;
  /** The attempt starts when these are free, and gets their variables. */
  readonly devices?: readonly DeviceRequest[];
  /** `Device.cdi` of the GPUs among them, once the runner process has chosen. Absent: a container gets any GPUs. */
  readonly gpus?: readonly (string | number)[];
  /** The Android devices among the chosen ones. Absent: there are none. */
  readonly android?: readonly Device[];
  /** The port of the machine's loopback interface that leads to them, once the runner process has opened it. */
  readonly adbPort?: number;
}

/** The ways to run jobs on a machine. One that is in neither field is still being tried. */
export interface OfferedIsolations {
  readonly isolations: readonly Isolation[];
  /** What is missing for the others. */
  readonly missing: Readonly<Partial<Record<Isolation, string>>>;
  /** True for those that can mount `Assignment.keptInputs`, and otherwise why not. Absent before version 0.5. */
  readonly overlays?: Readonly<Partial<Record<Isolation, true | string>>>;
  /** Which limits of jobs do not hold in any of them, and why. Absent: all hold. */
  readonly unenforced?: string;
  /** `hardwareOf` the devices of the kind `android` that attempts hold. Each change is reported. Absent: none. */
  readonly heldAndroid?: readonly string[];
}

/** A start is reported before its end. It is omitted when the end follows soon, since that contains the start time. */
export type RunnerEvent =
  | (AttemptKey & { readonly kind: 'started'; readonly at: Timestamp })
  | (AttemptKey & {
      readonly kind: 'ended';
      readonly startedAt: Timestamp | null;
      readonly endedAt: Timestamp;
      readonly end: AttemptEnd;
      /** Whether QUORATE_OUTPUTS has entries; absent when the outcome was written by an earlier version. */
      readonly left?: 'something' | 'nothing';
      /** The runner process that ran the attempt; it may be an earlier one whose outcome was found on disk. */
      readonly incarnation: Incarnation;
    })
  /**
   * The attempt has not started, and does not until `start` is called again. It answers `withdraw`, or follows the end
   * of a predecessor for which the attempt has waited too long.
   */
  | (AttemptKey & { readonly kind: 'withdrawn' })
  /** Trying the ways to run jobs may take longer than `connect`. Repeated when the runner process is connected again. */
  | (OfferedIsolations & { readonly kind: 'offers' })
  /** The runner process has received TERM from another process than this one, and is ending its jobs. */
  | { readonly kind: 'terminated'; readonly incarnation: Incarnation }
  /**
   * The runner process and its jobs are gone. The supervisor starts a new one automatically; `connect()` then returns
   * its incarnation.
   */
  | { readonly kind: 'gone'; readonly incarnation: Incarnation };

/** The node's interface to the runner process. */
export interface RunnerSupervisor {
  /**
   * Starts a runner process, or finds the one of an earlier node process, and connects to it. Later calls return the
   * existing connection, or the one that is being established after a `gone`.
   * @throws Fault `runnerUnavailable`
   */
  connect(): Promise<
    OfferedIsolations & {
      readonly incarnation: Incarnation;
      readonly pid: number;
      /** Attempts that are running or whose end was not confirmed with `forget` yet. */
      readonly held: readonly AttemptKey[];
    }
  >;
  /**
   * Idempotent by (job, attempt), even after the attempt has ended. Starts between a `gone` and the next connection are
   * dropped, since they were meant for the previous runner process.
   * @param after from `FEATURES.runnerSuccessors` on: the attempt waits in the runner process until the process of
   * that one has run and ended, or until this is called without `after`. It must have no inputs and no devices.
   * @throws Fault `runnerUnavailable` before the first connection
   */
  start(assignment: Assignment, after?: AttemptKey): void;
  /** Takes back an attempt that waits for another. The event `withdrawn` follows, unless the attempt has started. */
  withdraw(attempt: AttemptKey): void;
  /**
   * Sends TERM, and KILL after the grace period, which later calls can only shorten. The end is reported as an event,
   * also for an unknown attempt.
   * @param graceMs by default that of the runner
   */
  stop(attempt: AttemptKey, why: 'cancelled' | 'lost', graceMs?: number): void;
  /** Whether the runner process was given this attempt and has not reported its end. */
  mayHaveStarted(attempt: AttemptKey): boolean;
  /** Call this when the end is committed: the runner drops the outcome. It keeps the log, at most for `keepMs`. */
  forget(attempt: AttemptKey, keepMs?: number): void;
  /**
   * The runner stops all jobs as lost unless this is called again within `ms`; null removes the limit (for a single
   * node). There is no limit before the first call. After the time has expired, jobs that start before the next call
   * are stopped too.
   */
  renew(ms: number | null): void;
  /**
   * Starts a process in a running attempt, or connects to one of its ports. The stream carries frames with `ToProcess`
   * and `FromProcess`, and the process ends with it.
   * @throws Fault `runnerUnavailable`; Rejection `notSupported` when the runner process is of an earlier version
   */
  openExec(request: Omit<ExecRequest, 'kind'> | Omit<PortRequest, 'kind'>): Duplex;
  /** The highest level of a cluster whose jobs the connected runner process can run; 0 while there is none. */
  readonly level: number;
  /** Each end is reported at least once, until `forget` is called. */
  onEvent(listener: (event: RunnerEvent) => void): void;
  /**
   * `keep`: jobs and the runner process continue, and the next node process takes them over. `killJobs`: jobs get their
   * grace period, and their ends are reported as events before this resolves.
   */
  close(mode: 'keep' | 'killJobs'): Promise<void>;
}

/** A position in each output, in bytes. */
export interface LogOffsets {
  readonly stdout: number;
  readonly stderr: number;
}

/**
 * `offset` is the position of the piece in its output. It is lower than the end of the previous piece when the job has
 * truncated its file.
 */
export interface LogPiece extends LogEvent {
  readonly offset: number;
}

export interface LogQuery {
  readonly stream: 'stdout' | 'stderr' | 'both';
  readonly follow: boolean;
  /** Number of lines from the end of each output. */
  readonly tail: number | null;
  /** Where to start, instead of `tail`. */
  readonly from?: LogOffsets;
}

/** Reads an attempt's output from this machine's disk, whether or not the runner process is alive. */
export interface LogReader {
  /**
   * With `follow`, the stream ends once the attempt has ended and everything was read.
   * @throws Fault `logUnavailable` when this machine has no such attempt
   */
  read(attempt: AttemptKey, query: LogQuery, signal: AbortSignal): AsyncIterable<LogPiece>;
  /** The current size of each output; 0 when it is not on this machine. */
  sizes(attempt: AttemptKey): LogOffsets;
  /** The positions at which the last lines of each output start. @throws Fault `logUnavailable` */
  tail(attempt: AttemptKey, lines: number): Promise<LogOffsets>;
}

/** An image whose layers are on this machine's disk, so that containers can start from it immediately. */
export interface ContainerImage {
  readonly id: string;
  /** The folders of its layers, the topmost first. */
  readonly layers: readonly string[];
  /** `NAME=VALUE` each. */
  readonly env: readonly string[];
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  /** As in a Dockerfile: a name or number, possibly with `:GROUP`. Empty: root. */
  readonly user: string;
  /** Empty if the image has none. */
  readonly workdir: string;
  /** The TCP ports that it declares. */
  readonly ports: readonly number[];
  /** The paths that it declares as volumes. Default: none. */
  readonly volumes?: readonly string[];
  /** A name or number, as in a Dockerfile. Empty or left out: TERM. */
  readonly stopSignal?: string;
  /** The names of the fields of its configuration that are set, but have no effect on jobs. Default: none. */
  readonly ignored?: readonly string[];
}

export interface ContainerImages {
  readonly job: ContainerImage;
  /** In the order of the spec. */
  readonly services: readonly ContainerImage[];
  /** For `spec.helper`. Absent: the job runs without its helper. */
  readonly helper?: ContainerImage;
}
