import { projectsOfGroup } from '../access/projects.ts';
import type { GroupId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { findGroup, permitOwnGroup } from '../jobs/groups.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface CancelGroupCommand {
  readonly kind: 'cancelGroup';
  readonly id: GroupId;
}

export const cancelGroup: CommandDefinition<CancelGroupCommand> = {
  kind: 'cancelGroup',
  isValid: fieldsOf<CancelGroupCommand>({ id: isId }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: ({ id }) => ({ action: 'cancelGroup', kind: 'group', objects: [id] }),
  apply(changes, { id }, { id: by }) {
    const group = findGroup(changes.state, id);
    if ('code' in group) return group;
    if (group.state === 'finished') return refuse('alreadyFinal', 'the group has already finished');
    changes.cancelGroup(group, by);
    return DONE;
  },
};
