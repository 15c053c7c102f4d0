import { readFileSync } from 'node:fs';
import { constants, cpus } from 'node:os';
import type { ProcessExit } from './launcher.ts';

/**
 * A machine that shuts down sends TERM to its processes one after another, and a job can answer that with any exit
 * code. So an exit is delayed until the same TERM would have reached the runner.
 */

const LONGEST_DELAY_MS = 300;
/** A shorter process without a handler for TERM is delayed only until the runner has handled its pending signals. */
const SHORT_RUN_MS = 20;
/** The fraction of its duration for which any other process is delayed. */
const DELAY_SHARE = 0.02;
/** Signal handlers are examined only for processes that ran this long. Reading them takes about 2 % of this time. */
const EXAMINED_RUN_MS = 3;
/**
 * The first and the longest pause between checks of the load; the pauses double. Compilers handle TERM, so in a build
 * on a busy machine every exit is delayed, and checks at the first interval would take most of the runner's processor
 * time.
 */
const CHECK_MS = { first: 2, most: 32 };
/** The exit code with which a shell reports that TERM has ended a command. */
const TERMINATED_SHELL = 143;

export interface ExitDelayOptions {
  /** Set if this machine is known to signal jobs well before their runner. */
  readonly signalOrder?: 'jobsFirst' | undefined;
  /** Returns whether processes are waiting for a processor. The sender of the signals may be among them. */
  readonly isOverloaded?: () => boolean;
}

/** Calls `release` when the exit can be taken as the process's own, unless the runner has received TERM by then. */
export function delayExit(exit: ProcessExit, ranMs: number, options: ExitDelayOptions, release: () => void): void {
  const { signalOrder, isOverloaded = hasWaitingProcesses } = options;
  const latest = performance.now() + Math.min(exit.handlesTerm ? Infinity : ranMs, LONGEST_DELAY_MS);
  // Handlers of signals run when the event loop polls, which it does between these two callbacks.
  const releaseAfterSignals = (): void => void setImmediate(() => setImmediate(release));
  function check(pauseMs: number = CHECK_MS.first): void {
    const leftMs = latest - performance.now();
    // The exit is delayed only while the machine is overloaded, so other processes use the processors meanwhile.
    if (leftMs <= 0 || !isOverloaded()) return releaseAfterSignals();
    setTimeout(() => check(Math.min(2 * pauseMs, CHECK_MS.most)), Math.min(pauseMs, Math.ceil(leftMs)));
  }
  const isTerminated = exit.signal === 'SIGTERM' || exit.exitCode === TERMINATED_SHELL;
  if (isTerminated || signalOrder === 'jobsFirst') setTimeout(releaseAfterSignals, LONGEST_DELAY_MS);
  else if (ranMs < SHORT_RUN_MS && !exit.handlesTerm) releaseAfterSignals();
  else setTimeout(check, Math.min(ranMs * DELAY_SHARE, LONGEST_DELAY_MS));
}

/**
 * Returns whether a process had a handler for TERM.
 * @param pid a child that has exited, and is not reaped yet
 */
export function hadTermHandler(pid: number, ranMs: number): boolean {
  if (ranMs < EXAMINED_RUN_MS) return false;
  try {
    // The mask of caught signals is field 34 of proc(5), `sigcatch`.
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const caught = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[31]);
    return (caught & (1 << (constants.signals.SIGTERM - 1))) !== 0;
  } catch {
    // Without this information, the process counts as one that has no handler.
    return false;
  }
}

let processors: number | undefined;

/**
 * Returns whether more processes are runnable than there are processors. Both numbers are those of the host, even in a
 * container.
 */
function hasWaitingProcesses(): boolean {
  try {
    const runnable = Number(/(\d+)\//.exec(readFileSync('/proc/loadavg', 'latin1'))?.[1]);
    return runnable > (processors ??= cpus().length);
  } catch {
    // A system that does not report its load counts as not overloaded.
    return false;
  }
}
