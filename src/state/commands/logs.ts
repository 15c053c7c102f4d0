import {
  isCount,
  isName,
  isNewJobId,
  isPositive,
  isString,
  listOf,
  oneOf,
  optional,
  shape,
  type Shape,
} from '../../base/checks.ts';
import { DONE } from '../tables/change-set.ts';
import { copiedLogKey, logKey } from '../tables/records.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

/** The maximum number of logs in one blob, so that no entry takes long. */
export const LOGS_PER_ARCHIVE = 1000;

/**
 * The fields that describe the log of one attempt. `times`, `stdout` and `stderr` are the sizes in bytes of its
 * timestamps and of its two outputs.
 */
const LOG_FIELDS = {
  job: isNewJobId,
  attempt: isPositive,
  times: isCount,
  stdout: isCount,
  stderr: isCount,
};
export type ArchivedLog = Shape<typeof LOG_FIELDS>;

/** Records that a blob contains these logs of ended attempts, one after the other. */
export const archiveLogs = defineLogCommand({
  kind: 'archiveLogs',
  fields: {
    blob: isName,
    logs: listOf(LOGS_PER_ARCHIVE, shape(LOG_FIELDS)),
    /**
     * Whether the logs are copies that another machine had. A copy is read only while there is no log from the
     * attempt's own machine.
     */
    copied: optional(oneOf(true)),
  },
  scope: null,
  system: 'may',
  /**
   * Records the logs without checking that their jobs exist, because final jobs are not in memory. The database drops
   * the records of logs whose job is purged, and removes the others with their job.
   */
  apply(changes, { blob, logs, copied }) {
    const toKey = copied === true ? copiedLogKey : logKey;
    let at = 0;
    for (const { job, attempt, times, stdout, stderr } of logs) {
      changes.putLog(toKey(job, attempt), { blob, at, times, stdout, stderr });
      at += times + stdout + stderr;
    }
    return DONE;
  },
});
export type ArchiveLogsCommand = CommandOf<typeof archiveLogs>;

/** Stores a short log in the entry that ends its attempt, where it needs no further sync. */
export const keepLog = defineLogCommand({
  kind: 'keepLog',
  fields: {
    ...LOG_FIELDS,
    /** What an archive with only this log would contain, in base64. */
    bytes: isString,
  },
  feature: 'keptLogs',
  scope: null,
  system: 'may',
  apply(changes, { job, attempt, bytes, times, stdout, stderr }) {
    changes.putLog(logKey(job, attempt), { bytes, at: 0, times, stdout, stderr });
    return DONE;
  },
});
export type KeepLogCommand = CommandOf<typeof keepLog>;
