import { type GitlabJob, gitlabJobKey, type LogStart } from '../../gitlab/connection.ts';
import { refuse } from '../../base/refusal.ts';
import { isCount, isKeyPart, isPositive } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, before it sends the log of another attempt: the next leader must know where that began. */
export interface NoteGitlabLogCommand extends Pick<GitlabJob, 'connection' | 'id'>, LogStart {
  readonly kind: 'noteGitlabLog';
}

export const noteGitlabLog: CommandDefinition<NoteGitlabLogCommand> = {
  kind: 'noteGitlabLog',
  feature: 'gitlabConnections',
  isValid: fieldsOf<NoteGitlabLogCommand>({ connection: isKeyPart, id: isCount, attempt: isPositive, start: isCount }),
  scope: null,
  system: 'may',
  apply(changes, { connection, id, attempt, start }) {
    const { gitlab } = changes.state;
    const key = gitlabJobKey({ connection, id });
    const known = gitlab.jobs.get(key);
    if (known === undefined) return refuse('notFound', `the cluster has no job ${id} of ${connection}`);
    changes.put(gitlab, key, { ...known, log: { attempt, start } });
    return DONE;
  },
};
