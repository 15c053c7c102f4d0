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
  /** The working directory, an absolute path inside the work folder of the attempt. */
  readonly cwd: string;
  /** The file for standard input. */
  readonly stdin: string;
  /** The folders of the attempt's control group. See `JobProcesses`. */
  readonly groups: ReadonlyMap<string, string>;
  readonly delegateGroup?: JobProcesses['delegateGroup'];
}

/** A further process in an attempt that runs already, for `quorate exec`. */
export interface EnteringProcess {
  readonly command: readonly string[];
  /** The variables that are added to the environment of the job, such as TERM. */
  readonly env: Readonly<Record<string, string>>;
  readonly role?: ExecRole | undefined;
}

/** The result of preparing a further process in a running attempt. */
export type ExecPreparation =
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
   * Starts a program of this machine in the namespace. The program writes its pid once it is ready. No other job gets
   * the network afterwards, because the program may outlive the attempt.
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

/** The result of preparing the first process of an attempt in some isolation. */
export type LaunchPreparation =
  | {
      readonly kind: 'ready';
      readonly request: Omit<LaunchRequest, 'stdout' | 'stderr'>;
      /** The user of the job, who may open its standard streams again. By default it is the user of this process. */
      readonly owner?: { readonly uid: number; readonly gid: number };
      /**
       * Set if the first process only waits for the job's program, instead of being that program. If a signal ends the
       * program, a monitor exits with the code that shells give. Its usage is not that of the job.
       */
      readonly first?: 'monitor';
      /** Notes on what the job gets differently than its user may expect. They are added to the reason of its end. */
      readonly notes?: readonly string[];
      /** Selects those of the attempt's processes that run the job, if others serve it. Default: all. */
      readonly select?: (all: JobProcesses) => JobProcesses;
      /** Calls `launch` where the process has to start. Default: anywhere. */
      readonly start?: <Result>(launch: () => Result) => Result;
      /**
       * Returns why the first process could not start the job's program, or null if it did. It is called once that
       * process has ended. An `AttemptEnd` means that the machine could not isolate the job, and becomes the end of the
       * attempt.
       */
      readonly failure?: () => string | AttemptEnd | null;
      /** Returns what is added to the standard error of a job that has ended by itself. */
      readonly remarks?: () => string;
      /** Returns whether a job that has ended by itself has run without one of its services, at least for a while. */
      readonly lackedService?: () => boolean;
      /**
       * Returns what is added to the standard error of a job that has failed or timed out.
       * @throws a system error
       */
      readonly diagnostics?: () => string;
      /**
       * Prepares what the launcher starts for a further process that sees what the job sees. Default: not supported.
       * @param first the pid of the process that the launcher started for the attempt
       */
      readonly enter?: (wanted: EnteringProcess, first: number) => ExecPreparation;
      /** The network in which the job's ports are. If it is absent, clients cannot connect to them. */
      readonly network?: NetworkOfJob;
      /**
       * Returns the first process of each pid namespace of the job, or null if they are unknown. Linux ends such a
       * process after all others in its namespace. It is called before `release`.
       * @throws a system error
       */
      readonly namespaceOwners?: () => readonly number[] | null;
      /** Frees what was prepared, such as mounts. Called once all processes have ended. */
      readonly release?: () => void;
      /** Called after `release`. The end of the attempt is reported once this has called `done`. Default: at once. */
      readonly settle?: (done: () => void) => void;
    }
  /** The attempt cannot run; `end` has the reason. */
  | { readonly kind: 'refused'; readonly end: AttemptEnd };

export type ReadyPreparation = Extract<LaunchPreparation, { kind: 'ready' }>;

/** Prepares what the launcher starts, so that the job runs in one of the ways of `ISOLATIONS`. */
export type Enclose = (assignment: Assignment, layout: AttemptLayout, wanted: WantedProcess) => LaunchPreparation;

export type TrialJob = Pick<Assignment, 'spec' | 'env' | 'images'> & { readonly isolation: Isolation };

export type TrialResult =
  | { readonly kind: 'succeeded'; readonly output: string }
  | { readonly kind: 'failed'; readonly problem: string };

/**
 * Runs a short job in an isolation.
 * @param name differs for each trial, since the files of an earlier one may still be in the process of being removed
 * @param describe gets a folder in the data folder, for files that the job needs
 * @throws a system error
 */
export type TryEnclosure = (
  name: string,
  enclose: Enclose,
  describe: (folder: string) => TrialJob,
) => Promise<TrialResult>;

/** The ways to run jobs that this machine offers. */
export type Enclosures = ReadonlyMap<Isolation, Enclose>;
