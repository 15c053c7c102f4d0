import { isName } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Deletes what is set for a project; its jobs stay. */
export interface DeleteProjectCommand {
  readonly kind: 'deleteProject';
  readonly name: string;
}

export const deleteProject: CommandDefinition<DeleteProjectCommand> = {
  kind: 'deleteProject',
  feature: 'projectSettings',
  isValid: fieldsOf<DeleteProjectCommand>({ name: isName }),
  scope: 'cluster:write',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'deleteProject', kind: 'project', objects: [name] }),
  apply(changes, { name }) {
    if (changes.state.projects.has(name)) changes.putProject(name, null);
    return DONE;
  },
};
