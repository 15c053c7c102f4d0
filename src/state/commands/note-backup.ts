import { BACKUP_ERROR_LENGTH, type BackupAttempt } from '../../backups/backups.ts';
import { isId, isName, oneOf, orNull, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { expectsCompleteBackups, recordFailure, recordSuccess } from '../cluster/backups.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** How a backup has ended that a client made. With an id and an error, it is complete but earlier ones were not removed. */
export interface NoteBackupCommand extends BackupAttempt {
  readonly kind: 'noteBackup';
  readonly id: string | null;
  readonly error: string | null;
}

export const noteBackup: CommandDefinition<NoteBackupCommand> = {
  kind: 'noteBackup',
  feature: 'backups',
  isValid: fieldsOf<NoteBackupCommand>({
    scope: oneOf('full', 'state'),
    target: isName,
    id: orNull(isId),
    error: orNull(textOf(BACKUP_ERROR_LENGTH)),
  }),
  scope: 'admin',
  system: 'mayNot',
  audit: ({ id }) => ({ action: 'noteBackup', kind: 'cluster', objects: id === null ? [] : [id] }),
  apply(changes, { id, error, ...attempt }) {
    if (attempt.scope === 'state' && expectsCompleteBackups(changes)) return DONE;
    if (id !== null || error === null) recordSuccess(changes, attempt, id);
    if (error !== null) recordFailure(changes, attempt, error);
    return DONE;
  },
};
