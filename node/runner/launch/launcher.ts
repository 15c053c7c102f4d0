import type { Usage } from '../../../src/jobs/job.ts';

export interface LaunchRequest {
  /** A path with a slash: absolute, or relative to `cwd`. */
  readonly executable: string;
  /** The arguments, the first of which is the name of the program. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** The file for standard input. */
  readonly stdin: string;
  /** The file for standard output. Like `stderr`, it is created if it is missing, and appended to. */
  readonly stdout: string;
  readonly stderr: string;
  /**
   * Descriptors of this process for `stdout` and `stderr`. A launcher may pass them on instead of opening the paths.
   */
  readonly outputEnds?: readonly (number | undefined)[];
  /**
   * Whether the three standard streams are a terminal, which is then opened for reading and writing. The default is
   * false.
   */
  readonly isTerminal?: boolean;
  /** Further files, which are opened for reading as descriptors 3 and up. */
  readonly files?: readonly string[];
  /**
   * A file for the output of a monitor, which only starts and awaits the real program. `stdout` and `stderr` then
   * become the two descriptors after `files`, so that the monitor's own streams do not keep them open.
   */
  readonly ownOutput?: string;
  /** Set if only KILL and STOP may reach the process until it unblocks the other signals. */
  readonly signals?: 'blocked';
}

/** What the launcher starts for a further process in an attempt, without its streams. */
export type EnteringRequest = Pick<LaunchRequest, 'executable' | 'argv' | 'env' | 'cwd' | 'files' | 'signals'>;

export interface ProcessExit {
  /** The exit code, or null if a signal terminated the process. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** What the process has used, or null if the launcher cannot measure it. */
  readonly usage: Usage | null;
  /** Set if the process is known to have had a handler for TERM at its end. */
  readonly handlesTerm?: true;
}

export interface LaunchListener {
  /**
   * Called once if `launch` returns null, possibly before it returns. `code` is a system error code such as `ENOENT`.
   */
  failed(code: string): void;
  /**
   * Called once if `launch` returned a pid, always after it returned. Other processes of its group may still run; see
   * `isGroupLeft`.
   */
  exited(exit: ProcessExit): void;
}

/**
 * Starts processes. Each leads its own session and process group and has default signal dispositions, an empty signal
 * mask, the given files as standard streams and no other file descriptors, unless the request asks for more.
 */
export interface ProcessLauncher {
  readonly name: 'posixSpawn' | 'node';
  /** Whether the orphans of started processes become children of this process, and not of one of its ancestors. */
  readonly adoptsOrphans: boolean;
  /**
   * Starts a process.
   * @returns the pid, which is also the process group id; null if the start fails and `failed` is called
   */
  launch(request: LaunchRequest, listener: LaunchListener): number | null;
  /**
   * Calls `launch` so that the process that it starts is created in a control group of version 2. It is absent where
   * the system cannot do this.
   * @param folder the folder of the group
   * @throws a system error
   */
  readonly inGroup?: <Result>(folder: string, launch: () => Result) => Result;
  /** Returns whether processes of ended jobs may still run, such as those that have left their process group. */
  leftBehind(): 'nothing' | 'maybe';
  close(): void;
}

/**
 * `adopt`: orphaned processes of jobs become children of this process, so that it knows whether there are any. This
 * process must then have no other children. `leave`: the system adopts them.
 */
export type OrphanPolicy = 'adopt' | 'leave';
