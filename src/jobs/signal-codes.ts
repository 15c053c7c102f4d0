/**
 * The signal numbers of Linux. They apply whichever system ran the job, because every replica must compute the same.
 */
const SIGNALS: Readonly<Record<string, number>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGILL: 4,
  SIGTRAP: 5,
  SIGABRT: 6,
  SIGBUS: 7,
  SIGFPE: 8,
  SIGKILL: 9,
  SIGUSR1: 10,
  SIGSEGV: 11,
  SIGUSR2: 12,
  SIGPIPE: 13,
  SIGALRM: 14,
  SIGTERM: 15,
  SIGSTKFLT: 16,
  SIGVTALRM: 26,
  SIGPROF: 27,
  SIGIO: 29,
  SIGPWR: 30,
  SIGXCPU: 24,
  SIGXFSZ: 25,
  SIGSYS: 31,
};

/**
 * Returns the exit code that shells and container engines give a process that a signal terminated, or null for an
 * unknown signal.
 */
export function exitCodeOfSignal(signal: string): number | null {
  const number = Object.hasOwn(SIGNALS, signal) ? SIGNALS[signal] : undefined;
  return number === undefined ? null : 128 + number;
}

/** Returns the signal for which shells and container engines give this exit code, or null. */
export function signalOfExitCode(exitCode: number): string | null {
  return Object.keys(SIGNALS).find((name) => exitCodeOfSignal(name) === exitCode) ?? null;
}
