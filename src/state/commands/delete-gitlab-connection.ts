import { refuse } from '../../base/refusal.ts';
import { isKeyPart } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** No further jobs are requested from the server. The connection ends when GitLab knows how its last job ended. */
export interface DeleteGitlabConnectionCommand {
  readonly kind: 'deleteGitlabConnection';
  readonly name: string;
}

export const deleteGitlabConnection: CommandDefinition<DeleteGitlabConnectionCommand> = {
  kind: 'deleteGitlabConnection',
  feature: 'gitlabConnections',
  isValid: fieldsOf<DeleteGitlabConnectionCommand>({ name: isKeyPart }),
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'deleteGitlabConnection', kind: 'gitlabConnection', objects: [name] }),
  apply(changes, { name }) {
    const { gitlab } = changes.state;
    const known = gitlab.connections.get(name);
    if (known === undefined) return refuse('notFound', `there is no connection ${name} to GitLab`, 'name');
    const hasJobs = gitlab.jobsOf(name).length > 0;
    changes.put(gitlab, name, hasJobs ? { ...known, closing: true } : null);
    return DONE;
  },
};
