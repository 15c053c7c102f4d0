import type { AttemptEnd } from '../../../src/jobs/job.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import type { ExecRole } from '../protocol/exec-messages.ts';
import type { JobProcesses } from './job-processes.ts';
import type { EnteringRequest, LaunchRequest } from './launcher.ts';
import type { Assignment } from '../protocol/ports.ts';

/** What a job asks for, before it is known how its machine starts it. */
export interface WantedProcess {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Absolute, inside the work folder of the attempt. */
  readonly cwd: string;
  /** The file for standard input. */
  readonly stdin: string;
  /** As in `JobProcesses`. */
  readonly groups: ReadonlyMap<string, string>;
  readonly delegateGroup?: JobProcesses['delegateGroup'];
}

/** A further process in an attempt that runs already, for `quorate exec`. */
export interface EnteringProcess {
  readonly command: readonly string[];
  /** Added to the environment of the job, such as TERM. */
  readonly env: Readonly<Record<string, string>>;
  readonly role?: ExecRole | undefined;
}

export type Entry =
  | {
      readonly kind: 'ready';
      readonly request: EnteringRequest;
      /** Called once the process has started or failed to start. */
      readonly opened?: () => void;
    }
  /** The job's program is not started yet, but soon will be. */
  | { readonly kind: 'notReady' }
  /** The process cannot be started; `end` has the reason. */
  | { readonly kind: 'refused'; readonly end: AttemptEnd };

/** The network namespace of an isolated job. */
export interface OwnNetwork {
  /**
   * Starts a program of this machine there, which writes its pid once it is ready. No other job gets the network
   * afterwards, because the program may outlive the attempt.
   * @returns a function that closes its input, to be called once; null while the namespace is not ready
   * @throws Fault or a system error
   */
  startInside(
    command: readonly string[],
    listener: { ready(pid: number): void; ended(problem: string): void },
  ): (() => void) | null;
}

/** Where the ports of a job are. */
export type NetworkOfJob = 'ofMachine' | OwnNetwork;

export type Preparation =
  | {
      readonly kind: 'ready';
      readonly request: Omit<LaunchRequest, 'stdout' | 'stderr'>;
      /** The user of the job, who may open its standard streams again. Default: that of this process. */
      readonly owner?: { readonly uid: number; readonly gid: number };
      /**
       * `monitor`: the first process only waits for the job's program. It ends with the exit code that shells give if a
       * signal ended the program, and its usage is not that of the job. By default it is the program.
       */
      readonly first?: 'monitor';
      /** What the job gets differently than its user may expect. It is added to the reason of its end. */
      readonly notes?: readonly string[];
      /** Selects those of the attempt's processes that run the job, if others serve it. Default: all. */
      readonly select?: (all: JobProcesses) => JobProcesses;
      /** Calls `launch` where the process has to start. Default: anywhere. */
      readonly start?: <Result>(launch: () => Result) => Result;
      /**
       * Called once the first process has ended: why it could not start the job's program, or null if it did. An end is
       * that of the attempt, because its machine could not isolate it.
       */
      readonly failure?: () => string | AttemptEnd | null;
      /** What is added to the standard error of a job that has failed or timed out. @throws a system error */
      readonly diagnostics?: () => string;
      /**
       * Prepares what the launcher starts for a further process that sees what the job sees. Default: not supported.
       * @param first the pid of the process that the launcher started for the attempt
       */
      readonly enter?: (wanted: EnteringProcess, first: number) => Entry;
      /** Default: clients cannot connect to its ports. */
      readonly network?: NetworkOfJob;
      /** Frees what was prepared, such as mounts. Called once all processes have ended. */
      readonly release?: () => void;
      /** Called after `release`. The end of the attempt is reported once this has called `done`. Default: at once. */
      readonly settle?: (done: () => void) => void;
    }
  /** The attempt cannot run; `end` has the reason. */
  | { readonly kind: 'refused'; readonly end: AttemptEnd };

export type ReadyPreparation = Extract<Preparation, { kind: 'ready' }>;

/** Prepares what the launcher starts, so that the job runs in one of the ways of `ISOLATIONS`. */
export type Enclose = (assignment: Assignment, layout: AttemptLayout, wanted: WantedProcess) => Preparation;

export type TrialJob = Pick<Assignment, 'spec' | 'env' | 'images' | 'keptInputs'> & { readonly isolation: Isolation };

export type TrialResult =
  | { readonly kind: 'succeeded'; readonly output: string }
  | { readonly kind: 'failed'; readonly problem: string };

/**
 * Runs a short job in this way.
 * @param name differs for each trial, since the files of an earlier one may still be in the process of being removed
 * @param describe gets a folder in the data folder, for files that the job needs
 * @throws a system error
 */
export type TryEnclosure = (
  name: string,
  enclose: Enclose,
  describe: (folder: string) => TrialJob,
) => Promise<TrialResult>;

/** An isolation whose trial has succeeded. */
export interface FoundIsolation {
  readonly enclose: Enclose;
  /** As in `OfferedIsolations.overlays`. */
  readonly overlay: true | string;
}

/** The ways to run jobs that this machine offers. */
export type Enclosures = ReadonlyMap<Isolation, Enclose>;
