import type { EndedAttempt } from '../jobs/job.ts';

/** What the kept jobs of a project and of everything below it have stored. */
export interface ProjectStoredBytes {
  /** The size of the jobs' output files. */
  readonly files: number;
  readonly logs: number;
}

export const NOTHING_STORED: ProjectStoredBytes = { files: 0, logs: 0 };

export function addStoredBytes(a: ProjectStoredBytes, b: ProjectStoredBytes): ProjectStoredBytes {
  return { files: a.files + b.files, logs: a.logs + b.logs };
}

/**
 * Returns what these attempts have stored. Attempts that ended before the cluster counted bytes have no `logBytes`, and
 * are neither added nor subtracted.
 */
export function storedBy(attempts: readonly EndedAttempt[]): ProjectStoredBytes {
  let files = 0;
  let logs = 0;
  for (const { outputs, outputsLost, logBytes } of attempts) {
    if (logBytes === undefined) continue;
    if (outputsLost !== true) files += outputs?.bytes ?? 0;
    logs += logBytes;
  }
  return { files, logs };
}
