import type { JobId } from '../../base/ids.ts';

/** The key of the record that says where the log of an attempt lies. */
export function logKey(job: JobId, attempt: number): string {
  return `${job}/${attempt}`;
}

/**
 * The same of what another machine had copied of it, which may lack the end: both records stay, whichever comes first.
 */
export function copiedLogKey(job: JobId, attempt: number): string {
  return `${logKey(job, attempt)}/copy`;
}
