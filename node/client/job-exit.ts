import { constants } from 'node:os';
import type { JobView } from '../../src/api/views/views.ts';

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

/** Describes how a job ended, as in "failed with exit code 2". */
export function describeEnd(job: JobView): string {
  const reason = job.reason === null ? '' : `: ${job.reason}`;
  if (job.signal !== null) return `${job.state} by ${job.signal}${reason}`;
  if (job.exitCode !== null && job.state !== 'succeeded') return `${job.state} with exit code ${job.exitCode}${reason}`;
  return `${job.state}${reason}`;
}
