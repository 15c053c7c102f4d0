import { wokenPipeline } from '../../pipelines/pipeline.ts';
import { projectsOfGroup } from '../access/projects.ts';
import type { GroupId } from '../../base/ids.ts';
import { closeGroup as close } from '../../jobs/group.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { findGroup, permitOwnGroup } from '../jobs/groups.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface CloseGroupCommand {
  readonly kind: 'closeGroup';
  readonly id: GroupId;
}

export const closeGroup: CommandDefinition<CloseGroupCommand> = {
  kind: 'closeGroup',
  isValid: fieldsOf<CloseGroupCommand>({ id: isId }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: ({ id }) => ({ action: 'closeGroup', kind: 'group', objects: [id] }),
  apply(changes, { id }) {
    const group = findGroup(changes.state, id);
    if ('code' in group) return group;
    const closed = close(group, changes.now);
    if (closed !== group) changes.putGroup(closed);
    // Its jobs can no longer be played, so the controller must compute another status.
    const pipeline = changes.state.pipelines.get(id);
    if (pipeline?.status === 'manual') changes.putPipeline(wokenPipeline(pipeline));
    return DONE;
  },
};
