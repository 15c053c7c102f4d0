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
  /** The maximum running time; null for no limit. */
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
  /** How the job is separated from its machine. The default is `process`, also in assignments of earlier versions. */
  readonly isolation?: Isolation;
  /**
   * The name or number of the user as which the job runs, unless an image decides that. The default is the user of the
   * runner process, or `nobody` for a sandbox of root.
   */
  readonly user?: string;
  /** Folders of the machine that a sandbox sees besides its system, read-only. */
  readonly sandboxPaths?: readonly string[];
  /** What a job with the isolation `image` and its services start from. */
  readonly images?: ContainerImages;
  /** The limits of the attempt. The default is `USUAL_LIMITS`, also in assignments of earlier versions. */
  readonly limits?: AttemptLimits;
  /** A folder on the runner's disk that becomes the job's work folder; when absent, an empty one is created. */
  readonly inputs?: string;
  /** Set if `inputs` already belongs to the user of a sandbox. */
  readonly inputsHaveOwner?: true;
  /** The first lines of the standard output. The log of such an attempt stays open for the node: see `logOpenMarker`. */
  readonly logPreface?: string;
  /**
   * A folder with `bin/quorate` and all that this needs, for the PATH of the job. Without it, the job gets no such
   * command.
   */
  readonly commandLine?: string;
  /**
   * Set if the node reads nothing from the attempt's folder but the log and the entries of QUORATE_OUTPUTS. If there
   * are none, the folder is given up at the end. It is set only from level 3 on, because earlier versions would not
   * find the outcome.
   */
  readonly leavesNothing?: true;
  /** The devices that the attempt needs. It starts when they are free, and gets their variables. */
  readonly devices?: readonly DeviceRequest[];
  /**
   * The `Device.cdi` values of the GPUs that the runner process has chosen. If it is absent, a container gets any GPUs.
   */
  readonly gpus?: readonly (string | number)[];
  /** The Android devices that the runner process has chosen. It is absent if there are none. */
  readonly android?: readonly Device[];
  /**
   * The port on the machine's loopback interface that leads to the Android devices, once the runner process has opened
   * it.
   */
  readonly adbPort?: number;
}

/**
 * The ways to run jobs on a machine. An isolation that is in neither `isolations` nor `missing` is still being tried.
 */
export interface OfferedIsolations {
  readonly isolations: readonly Isolation[];
  /** What is missing for each unavailable isolation. */
  readonly missing: Readonly<Partial<Record<Isolation, string>>>;
  /** Which limits of jobs do not hold in any isolation, and why. It is absent if all hold. */
  readonly unenforced?: string;
  /**
   * The hardware ids (`hardwareOf`) of the devices of the kind `android` that attempts hold, if any. Each change is
   * reported.
   */
  readonly heldAndroid?: readonly string[];
}

/**
 * What the node learns from its runner process. A start is reported before its end. It is omitted when the end follows
 * soon, since the end contains the start time.
 */
export type RunnerEvent =
  | (AttemptKey & { readonly kind: 'started'; readonly at: Timestamp })
  | (AttemptKey & {
      readonly kind: 'ended';
      readonly startedAt: Timestamp | null;
      readonly endedAt: Timestamp;
      readonly end: AttemptEnd;
      /** Whether QUORATE_OUTPUTS has entries; absent when the outcome was written by an earlier version. */
      readonly left?: 'something' | 'nothing';
      /** See `Ending.isVacated`. */
      readonly isVacated?: true;
      /** The runner process that ran the attempt; it may be an earlier one whose outcome was found on disk. */
      readonly incarnation: Incarnation;
    })
  /**
   * The attempt has not started, and does not until `start` is called again. It answers `withdraw`, or follows the end
   * of a predecessor for which the attempt has waited too long.
   */
  | (AttemptKey & { readonly kind: 'withdrawn' })
  /**
   * The isolations that are available, since trying them may take longer than `connect`. The event is repeated when the
   * runner process is connected again.
   */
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
   * Starts an attempt. The call is idempotent by (job, attempt), even after the attempt has ended. Starts between a
   * `gone` and the next connection are dropped, since they were meant for the previous runner process.
   * @param after the predecessor, from `FEATURES.runnerSuccessors` on. The attempt waits in the runner process until
   * the predecessor's process has run and ended, or until this is called without `after`. It must have no inputs and no
   * devices.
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
  /** Returns whether the runner process was given this attempt and has not reported its end. */
  mayHaveStarted(attempt: AttemptKey): boolean;
  /** Lets the runner drop the outcome of an attempt whose end is committed. It keeps the log, at most for `keepMs`. */
  forget(attempt: AttemptKey, keepMs?: number): void;
  /**
   * Renews the lease. The runner stops all jobs as lost unless this is called again within `ms`. Null removes the
   * limit, for a single node, and there is no limit before the first call. After the time has expired, jobs that start
   * before the next call are stopped too.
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
  /** Adds a listener for events. Each end is reported at least once, until `forget` is called. */
  onEvent(listener: (event: RunnerEvent) => void): void;
  /**
   * Closes the connection. With `keep`, the jobs and the runner process continue, and the next node process takes them
   * over. With `killJobs`, the jobs get their grace period, and their ends are reported as events before this resolves.
   */
  close(mode: 'keep' | 'killJobs'): Promise<void>;
}

/** A position in each output, in bytes. */
export interface LogOffsets {
  readonly stdout: number;
  readonly stderr: number;
}

/**
 * A piece of a log. `offset` is its position in its output, which is lower than the end of the previous piece if the
 * job has truncated its file.
 */
export interface LogPiece extends LogEvent {
  readonly offset: number;
}

export interface AttemptLogQuery {
  readonly stream: 'stdout' | 'stderr' | 'both';
  readonly follow: boolean;
  /** The number of lines to read from the end of each output, or null for all. */
  readonly tail: number | null;
  /** Where to start, instead of `tail`. */
  readonly from?: LogOffsets;
}

/** Reads an attempt's output from this machine's disk, whether or not the runner process is alive. */
export interface LogReader {
  /**
   * Reads the output of an attempt. With `follow`, the stream ends once the attempt has ended and everything was read.
   * @throws Fault `logUnavailable` when this machine has no such attempt
   */
  read(attempt: AttemptKey, query: AttemptLogQuery, signal: AbortSignal): AsyncIterable<LogPiece>;
  /** Returns the current size of each output, which is 0 if it is not on this machine. */
  sizes(attempt: AttemptKey): LogOffsets;
  /**
   * Returns the positions at which the last lines of each output start.
   * @throws Fault `logUnavailable`
   */
  tail(attempt: AttemptKey, lines: number): Promise<LogOffsets>;
}

/** An image whose layers are on this machine's disk, so that containers can start from it immediately. */
export interface ContainerImage {
  readonly id: string;
  /** The folders of its layers, the topmost first. */
  readonly layers: readonly string[];
  /** The image's variables, each as `NAME=VALUE`. */
  readonly env: readonly string[];
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  /** The user as in a Dockerfile: a name or number, possibly with `:GROUP`. It is empty for root. */
  readonly user: string;
  /** The working directory, which is empty if the image has none. */
  readonly workdir: string;
  /** The TCP ports that the image declares. */
  readonly ports: readonly number[];
  /** The paths that the image declares as volumes, if any. */
  readonly volumes?: readonly string[];
  /**
   * The name or number of the signal that stops the container, as in a Dockerfile. If it is empty or absent, TERM does.
   */
  readonly stopSignal?: string;
  /** The names of the fields of the image's configuration that are set, but have no effect on jobs. */
  readonly ignored?: readonly string[];
}

export interface ContainerImages {
  readonly job: ContainerImage;
  /** The images of the services, in the order of the spec. */
  readonly services: readonly ContainerImage[];
  /** The image for `spec.helper`. If it is absent, the job runs without its helper. */
  readonly helper?: ContainerImage;
}
