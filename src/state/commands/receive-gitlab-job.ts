import { type GitlabJob, gitlabJobKey } from '../../gitlab/connection.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { isCount, isKeyPart, isNewJobId, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, which got the job from a GitLab server. It is submitted once its inputs are there. */
export interface ReceiveGitlabJobCommand extends Pick<GitlabJob, 'connection' | 'id' | 'job' | 'sealed'> {
  readonly kind: 'receiveGitlabJob';
}

export const receiveGitlabJob: CommandDefinition<ReceiveGitlabJobCommand> = {
  kind: 'receiveGitlabJob',
  feature: 'gitlabConnections',
  isValid: fieldsOf<ReceiveGitlabJobCommand>({
    connection: isKeyPart,
    id: isCount,
    job: isNewJobId,
    sealed: textOf(2 * LIMITS.gitlabJobBytes),
  }),
  scope: null,
  system: 'may',
  apply(changes, { connection, id, job, sealed }) {
    const { gitlab } = changes.state;
    if (!gitlab.connections.has(connection))
      return refuse('notFound', `there is no connection ${connection} to GitLab`);
    const key = gitlabJobKey({ connection, id });
    if (gitlab.jobs.has(key)) return { ok: true, existed: true };
    const receivedAt = changes.now.at;
    changes.put(gitlab, key, { connection, id, job, project: null, secrets: [], sealed, receivedAt });
    return DONE;
  },
};
