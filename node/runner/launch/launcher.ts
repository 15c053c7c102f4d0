import type { Usage } from '../../../src/jobs/job.ts';
import type { Libc } from '../system/libc.ts';

export interface LaunchRequest {
  /** A path with a slash: absolute, or relative to `cwd`. */
  readonly executable: string;
  /** The first element is the name of the program. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** The file for standard input. */
  readonly stdin: string;
  /** Created if missing, and appended to. */
  readonly stdout: string;
  readonly stderr: string;
  /** Descriptors of this process for `stdout` and `stderr`. A launcher may pass them on instead of opening the paths. */
  readonly outputEnds?: readonly (number | undefined)[];
  /** Whether the three are a terminal, which each of them reads and writes. Default: false. */
  readonly isTerminal?: boolean;
  /** Opened for reading as descriptors 3 and up. Default: none. */
  readonly files?: readonly string[];
  /**
   * A file for the output of a process that only starts and awaits another. That one finds `stdout` and `stderr` as the
   * two descriptors after `files`, so that no other process keeps them open.
   */
  readonly ownOutput?: string;
  /** `blocked`: only KILL and STOP reach the process until it unblocks the others. By default all do. */
  readonly signals?: 'blocked';
  /** Replaces `posix_spawn`, for a process that must inherit something from another thread. */
  readonly spawn?: Libc['spawn'];
}

/** What the launcher starts for a further process in an attempt, without its streams. */
export type EnteringRequest = Pick<
  LaunchRequest,
  'executable' | 'argv' | 'env' | 'cwd' | 'files' | 'signals' | 'spawn'
>;

export interface ProcessExit {
  /** Null when a signal terminated the process. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** Null when the launcher cannot measure it. */
  readonly usage: Usage | null;
  /** It had a handler for TERM at its end. Absent: it had none, or that is unknown. */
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
export interface Launcher {
  readonly name: 'posixSpawn' | 'node';
  /** @returns the pid, which is also the process group id; null when the start fails and `failed` is called */
  launch(request: LaunchRequest, listener: LaunchListener): number | null;
  /**
   * Calls `launch`, and the process that it starts is created in a control group of version 2. Absent where the system
   * cannot do this.
   * @param folder that of the group
   * @throws a system error
   */
  readonly inGroup?: <Result>(folder: string, launch: () => Result) => Result;
  /** Whether processes of ended jobs may still run, as those do that left their process group. */
  leftBehind(): 'nothing' | 'maybe';
  close(): void;
}

/**
 * `adopt`: orphaned processes of jobs become children of this process, so that it knows whether there are any. This
 * process must then have no other children. `leave`: the system adopts them.
 */
export type Orphans = 'adopt' | 'leave';
