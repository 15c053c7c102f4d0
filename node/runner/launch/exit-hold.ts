import { readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import type { ProcessExit } from './launcher.ts';

/**
 * A machine that shuts down sends TERM to its processes one after another, and a job can answer that with any exit code.
 * So an exit is held back until the same TERM would have reached the runner (ADR 63).
 */

const LONGEST_HOLD_MS = 300;
/** The exit of a shorter process is held only until the runner has handled the signals that it has received. */
const SHORT_RUN_MS = 20;
/** A longer one is held for this share of its duration. */
const HOLD_SHARE = 0.02;
const CHECK_MS = 2;
const TERMINATED_SHELL = 143;

export interface HoldOptions {
  /** `jobsFirst`: this machine is known to signal jobs well before their runner. */
  readonly signalOrder?: 'jobsFirst' | undefined;
  /** Whether processes are waiting for a processor. The sender of the signals may be among them. */
  readonly isOverloaded?: () => boolean;
}

/** Calls `release` when the exit can be taken as the process's own, unless the runner has received TERM by then. */
export function holdExit(exit: ProcessExit, ranMs: number, options: HoldOptions, release: () => void): void {
  const { signalOrder, isOverloaded = hasWaitingProcesses } = options;
  const exitedAt = performance.now();
  // Handlers of signals run when the event loop polls, which it does between these two callbacks.
  const releaseAfterSignals = (): void => void setImmediate(() => setImmediate(release));
  function check(): void {
    const mayWait = performance.now() - exitedAt < Math.min(ranMs, LONGEST_HOLD_MS);
    // No processor is idle meanwhile, so this wait costs no throughput.
    if (mayWait && isOverloaded()) setTimeout(check, CHECK_MS);
    else releaseAfterSignals();
  }
  const isTerminated = exit.signal === 'SIGTERM' || exit.exitCode === TERMINATED_SHELL;
  if (isTerminated || signalOrder === 'jobsFirst') setTimeout(releaseAfterSignals, LONGEST_HOLD_MS);
  else if (ranMs < SHORT_RUN_MS) releaseAfterSignals();
  else setTimeout(check, Math.min(ranMs * HOLD_SHARE, LONGEST_HOLD_MS));
}

let processors: number | undefined;

/** False on systems that do not report it. Both numbers are those of the host, also in a container. */
function hasWaitingProcesses(): boolean {
  try {
    const runnable = Number(/(\d+)\//.exec(readFileSync('/proc/loadavg', 'latin1'))?.[1]);
    return runnable > (processors ??= cpus().length);
  } catch {
    return false;
  }
}
