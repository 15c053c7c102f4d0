import { constants } from 'node:os';
import type { JobView } from '../../src/api/views/views.ts';
import { OUT_OF_MEMORY } from '../../src/jobs/more-memory.ts';

type EndOfJob = Pick<JobView, 'state' | 'exitCode' | 'signal' | 'reason'>;

/** The number to which shells add the number of the signal that ended a process. */
const SIGNAL_EXIT_BASE = 128;

/**
 * Returns the job's own exit code, or 128 plus the number of the signal that ended it. The result is 0 only if the job
 * succeeded.
 */
export function exitCodeOfJob(job: JobView): number {
  if (job.state === 'succeeded') return 0;
  if (job.exitCode !== null && job.exitCode !== 0) return job.exitCode;
  return exitCodeOfSignal(job.signal) ?? 1;
}

export function exitCodeOfSignal(signal: string | null): number | null {
  const number = signal === null ? undefined : (constants.signals as Readonly<Record<string, number>>)[signal];
  return number === undefined ? null : SIGNAL_EXIT_BASE + number;
}

/** Describes how a job ended, as in "failed with exit code 2". The first word is the state, which scripts read. */
export function describeEnd({ state, exitCode, signal, reason }: EndOfJob): string {
  const why = reason === null ? '' : `: ${reason}`;
  if (state === 'timedOut') return `${state}${why}`;
  if (state === 'cancelled' && reason?.startsWith('cancelled by ')) return reason;
  if (state === 'failed' && reason?.startsWith(OUT_OF_MEMORY))
    return `failed for lack of memory${reason.slice(OUT_OF_MEMORY.length)}`;
  if (signal !== null) return `${state} by ${signal}${why}`;
  if (exitCode === null || state === 'succeeded') return `${state}${why}`;
  if (exitCode === 0) return `${state} after its command had succeeded${why}`;
  return `${state} with exit code ${exitCode}${why}`;
}
