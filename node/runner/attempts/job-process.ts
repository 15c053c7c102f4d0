import { AssertionError } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { formatDuration } from '../../../src/base/units.ts';
import type { Outcome } from '../../../src/jobs/job.ts';
import { delayExit, type ExitDelayOptions } from '../launch/exit-delay.ts';
import type { ProcessLauncher, LaunchListener, LaunchRequest, ProcessExit } from '../launch/launcher.ts';
import type { AttemptOutputPipes } from '../output/attempt-output-pipes.ts';
import type { JobProcesses } from '../launch/job-processes.ts';
import { systemCode } from '../launch/launch-failure.ts';

/** Why the runner ends a job. `failed`: it has exhausted the disk or the memory. */
export interface EndCause {
  readonly outcome: Extract<Outcome, 'timedOut' | 'cancelled' | 'lost' | 'failed'>;
  readonly reason: string | null;
  readonly causedBy?: 'stoppedRunner' | 'machine' | 'preparation';
}

/** The cause for jobs that end because the runner process is stopped on purpose. It does not count against them. */
export const STOPPED_RUNNER: EndCause = {
  outcome: 'lost',
  reason: 'its runner was stopped',
  causedBy: 'stoppedRunner',
};

export type ProcessResult =
  | {
      readonly kind: 'exited';
      readonly startedAt: Timestamp;
      readonly exit: ProcessExit;
      readonly cause: EndCause | null;
    }
  /** The system could not start the program. */
  | { readonly kind: 'failed'; readonly code: string }
  /** This machine could not prepare what the process starts in, such as its control group. */
  | { readonly kind: 'unable'; readonly code: string };

/** The first process of a running attempt, through which all its processes are ended. */
export interface JobProcess {
  /** The pid, or null if the process could not be started. The result then has the reason. */
  readonly pid: number | null;
  readonly startedAt: Timestamp;
  /** Returns whether the first process has ended. Others may still write the job's output. */
  hasExited(): boolean;
  /** Returns why the runner has begun to end the job, or null. A stop of the runner replaces other causes. */
  ending(): EndCause | null;
  /** Copies what is still in the job's pipes to the output files. */
  copyOutput(): void;
  /**
   * Sends TERM to all processes of the job, and KILL after the grace period. The first cause is kept, and later calls
   * can only shorten the grace period.
   */
  end(cause: EndCause, graceMs: number): void;
}

export interface JobProcessLimits extends ExitDelayOptions {
  readonly timeoutMs: number | null;
  /** The grace period after the timeout, and the longest one once the first process has ended. */
  readonly graceMs: number;
  /** How long a job may last after its first process has ended, while others can still write its output. */
  readonly openOutputMs: number;
}

interface ProcessDependencies {
  readonly launcher: Pick<ProcessLauncher, 'launch'>;
  readonly output: Pick<AttemptOutputPipes, 'drain'>;
  readonly processes: JobProcesses;
  /** Called when the first process has ended; others may still write its output. */
  readonly onExit: () => void;
}

/** setTimeout fires immediately for longer delays. */
const TIMER_MAX_MS = 2 ** 31 - 1;
/**
 * The interval between checks of a job whose first process has ended before the others. It is short at first, since
 * most of the others are ending as well.
 */
const REST_CHECK_MS = { first: 1, most: 20 };

/**
 * Starts the first process of a job, and calls `done` when the job has ended. A job lasts until its first process has
 * ended and no other can write its output, since a process that filters the output may be the last. If the runner ends
 * the job, all its processes get the grace period, and the remaining ones are then killed.
 *
 * The result of an interrupted job always has a cause, whatever its exit code. A machine that shuts down may signal the
 * job before the runner, so `delayExit` postpones each exit, and a stop of the runner during that time still counts.
 */
export function startProcess(
  { launcher, output, processes, onExit }: ProcessDependencies,
  request: LaunchRequest,
  limits: JobProcessLimits,
  done: (result: ProcessResult) => void,
): JobProcess {
  const startedAt = Date.now();
  const launchedAt = performance.now();
  let cause: EndCause | null = null;
  let isEnding = false;
  let ending: EndCause | null = null;
  let over = false;
  /** The exit of the first process. */
  let exit: ProcessExit | null = null;
  let timeout: NodeJS.Timeout | null = null;
  let timeoutAt = Infinity;
  let kill: NodeJS.Timeout | null = null;
  let killAt = Infinity;
  let restCheck: NodeJS.Timeout | null = null;
  let restMs = REST_CHECK_MS.first;
  let isExitDelayed = false;

  function finish(result: ProcessResult): void {
    over = true;
    for (const timer of [timeout, kill, restCheck]) if (timer !== null) clearTimeout(timer);
    done(result);
  }

  const listener: LaunchListener = {
    failed: (code) => finish({ kind: 'failed', code }),
    exited(first) {
      exit = first;
      // After a stall of this process, the exit can be reported before the overdue timer fires. The real time of the
      // exit is unknown, so the job counts as timed out.
      if (!isEnding && performance.now() > timeoutAt) cause = timedOut();
      isExitDelayed = !isEnding;
      onExit();
      if (isExitDelayed) delayExit(first, performance.now() - launchedAt, limits, awaitRest);
      else awaitRest();
    },
  };
  let pid: number | null = null;
  try {
    pid = processes.start(() => launcher.launch(request, listener));
  } catch (error) {
    // An AssertionError means that this process is stuck in a job's namespace and must not continue, so it is rethrown.
    if (over || error instanceof AssertionError) throw error;
    finish({ kind: 'unable', code: systemCode(error) });
  }

  function signal(name: NodeJS.Signals): void {
    if (pid !== null && (exit === null || processes.hasSurvivors(pid))) processes.signal(pid, name);
  }

  function finishExited(first: ProcessExit): void {
    signal('SIGKILL');
    finish({ kind: 'exited', startedAt, exit: first, cause });
  }

  function awaitRest(): void {
    isExitDelayed = false;
    if (!over) checkRest();
    if (!over) killAfter(isEnding ? limits.graceMs : limits.openOutputMs);
  }

  function checkRest(): void {
    if (exit === null || pid === null) return;
    const isWaiting = output.drain() === 'open' || (isEnding && processes.hasSurvivors(pid));
    if (!isWaiting || performance.now() >= killAt) return finishExited(exit);
    restCheck = setTimeout(checkRest, restMs);
    restMs = Math.min(restMs * 2, REST_CHECK_MS.most);
  }

  function killAfter(delayMs: number): void {
    const at = performance.now() + delayMs;
    if (at >= killAt) return;
    killAt = at;
    if (kill !== null) clearTimeout(kill);
    kill = setTimeout(() => (exit === null ? signal('SIGKILL') : finishExited(exit)), delayMs);
  }

  function end(why: EndCause, graceMs: number): void {
    if (ending?.causedBy !== 'stoppedRunner') ending = why;
    if (over || pid === null) return;
    if (isExitDelayed && why.causedBy === 'stoppedRunner') cause ??= why;
    if (!isEnding) {
      isEnding = true;
      // Once the first process has exited, its exit decides the outcome even if others still run, so no cause is set.
      if (exit === null) cause = why;
      signal('SIGTERM');
      // A stopped process handles TERM only after it continues.
      signal('SIGCONT');
    }
    killAfter(exit === null ? graceMs : Math.min(graceMs, limits.graceMs));
  }

  function timedOut(): EndCause {
    return {
      outcome: 'timedOut',
      reason: `it ran longer than its timeout of ${formatDuration(limits.timeoutMs ?? 0)}`,
    };
  }

  function armTimeout(remainingMs: number): void {
    const step = Math.min(remainingMs, TIMER_MAX_MS);
    timeout = setTimeout(() => {
      if (remainingMs > step) armTimeout(remainingMs - step);
      else end(timedOut(), limits.graceMs);
    }, step);
  }

  if (pid !== null && limits.timeoutMs !== null) {
    timeoutAt = performance.now() + limits.timeoutMs;
    armTimeout(limits.timeoutMs);
  }
  return {
    pid,
    startedAt,
    hasExited: () => exit !== null,
    ending: () => ending,
    copyOutput: () => void output.drain(),
    end,
  };
}
