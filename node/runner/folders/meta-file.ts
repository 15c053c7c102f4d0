import { readFileSync, writeFileSync } from 'node:fs';
import type { Logger } from 'pino';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import { identifyProcess, type ProcessIdentity } from '../processes/process-identity.ts';

/** Identifies the first process of a job, so that it can be killed after a crash of the runner process. */
export interface JobProcessRecord extends ProcessIdentity {
  readonly incarnation: Incarnation;
}

/**
 * Most short jobs end before this delay and need no file. If the runner dies within it, `recover` finds the job's
 * processes by their environment. That works only on Linux; elsewhere the file is written at once. Without the delay,
 * up to 8 % fewer `true` jobs run per second.
 */
const META_DELAY_MS = process.platform === 'linux' ? 20 : 0;

/**
 * Records the process of a job after `META_DELAY_MS`.
 * @returns the timer, which must be cleared when the job ends; null if the file was written at once
 */
export function scheduleMeta(
  { logger }: { readonly logger: Logger },
  layout: AttemptLayout,
  job: { readonly pid: number; readonly incarnation: Incarnation },
): NodeJS.Timeout | null {
  const write = () => {
    const identity = identifyProcess(job.pid);
    if (identity === null) return;
    try {
      writeFileSync(layout.meta, JSON.stringify({ ...identity, incarnation: job.incarnation }), { mode: 0o600 });
    } catch (err) {
      logger.warn({ err, path: layout.meta }, 'the process id of a job could not be recorded');
    }
  };
  if (META_DELAY_MS > 0) return setTimeout(write, META_DELAY_MS).unref();
  write();
  return null;
}

export function readMeta(layout: AttemptLayout): JobProcessRecord | null {
  try {
    const meta = JSON.parse(readFileSync(layout.meta, 'utf8')) as JobProcessRecord;
    return Number.isSafeInteger(meta.pid) && meta.pid > 1 ? meta : null;
  } catch {
    // A short job has no such file, and a crash may have left an incomplete one.
    return null;
  }
}
