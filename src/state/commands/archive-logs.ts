import type { JobId } from '../../base/ids.ts';
import {
  type ChecksOf,
  isCount,
  isName,
  isNewJobId,
  isPositive,
  listOf,
  oneOf,
  optional,
  shape,
} from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { copiedLogKey, logKey } from '../tables/log-key.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Logs of attempts that have ended lie in this blob now, one after the other. */
export interface ArchiveLogsCommand {
  readonly kind: 'archiveLogs';
  readonly blob: string;
  readonly logs: readonly ArchivedLog[];
  /** The logs are copies that another machine had. They are read only while there are none of the attempts' machine. */
  readonly copied?: true;
}

/** Bytes of the log of one attempt: when its parts were written, and both outputs. */
export interface ArchivedLog {
  readonly job: JobId;
  readonly attempt: number;
  readonly times: number;
  readonly stdout: number;
  readonly stderr: number;
}

/** Logs in one blob, so that no entry takes long. */
export const LOGS_PER_ARCHIVE = 1000;

export const ARCHIVED_LOG_CHECKS = {
  job: isNewJobId,
  attempt: isPositive,
  times: isCount,
  stdout: isCount,
  stderr: isCount,
} satisfies ChecksOf<ArchivedLog>;

export const archiveLogs: CommandDefinition<ArchiveLogsCommand> = {
  kind: 'archiveLogs',
  isValid: fieldsOf<ArchiveLogsCommand>({
    blob: isName,
    logs: listOf(LOGS_PER_ARCHIVE, shape(ARCHIVED_LOG_CHECKS)),
    copied: optional(oneOf(true)),
  }),
  scope: null,
  system: 'may',
  /**
   * Final jobs are not in memory, so that nothing here checks whether they exist: the database drops records of logs
   * whose job is purged, and removes them with their job.
   */
  apply(changes, { blob, logs, copied }) {
    const keyOf = copied === true ? copiedLogKey : logKey;
    let at = 0;
    for (const { job, attempt, times, stdout, stderr } of logs) {
      changes.putLog(keyOf(job, attempt), { blob, at, times, stdout, stderr });
      at += times + stdout + stderr;
    }
    return DONE;
  },
};
