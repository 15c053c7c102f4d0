import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { isKeyPart, orNull, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader: why a GitLab server gives it no jobs, or that it does so again. */
export interface NoteGitlabProblemCommand {
  readonly kind: 'noteGitlabProblem';
  readonly name: string;
  readonly problem: string | null;
}

export const noteGitlabProblem: CommandDefinition<NoteGitlabProblemCommand> = {
  kind: 'noteGitlabProblem',
  feature: 'gitlabConnections',
  isValid: fieldsOf<NoteGitlabProblemCommand>({ name: isKeyPart, problem: orNull(textOf(LIMITS.nameLength)) }),
  scope: null,
  system: 'may',
  apply(changes, { name, problem }) {
    const { gitlab } = changes.state;
    const known = gitlab.connections.get(name);
    if (known === undefined) return refuse('notFound', `there is no connection ${name} to GitLab`);
    if (known.problem !== problem) changes.put(gitlab, name, { ...known, problem });
    return DONE;
  },
};
