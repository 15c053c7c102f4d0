import { isString } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { logKey } from '../tables/log-key.ts';
import { ARCHIVED_LOG_CHECKS, type ArchivedLog } from './archive-logs.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** A short log in the entry that ends its attempt, where it needs no further sync. */
export interface KeepLogCommand extends ArchivedLog {
  readonly kind: 'keepLog';
  /** What an archive with only this log would contain, in base64. */
  readonly bytes: string;
}

export const keepLog: CommandDefinition<KeepLogCommand> = {
  kind: 'keepLog',
  feature: 'keptLogs',
  isValid: fieldsOf<KeepLogCommand>({ ...ARCHIVED_LOG_CHECKS, bytes: isString }),
  scope: null,
  system: 'may',
  apply(changes, { job, attempt, bytes, times, stdout, stderr }) {
    changes.putLog(logKey(job, attempt), { bytes, at: 0, times, stdout, stderr });
    return DONE;
  },
};
