import type { GroupId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { isFinished } from '../../pipelines/pipeline.ts';
import { projectsOfGroup } from '../access/projects.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { permitOwnGroup } from '../jobs/groups.ts';
import { findPipeline } from '../pipelines/pipelines.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Ends a pipeline and cancels its jobs. It needs no controller. */
export interface CancelPipelineCommand {
  readonly kind: 'cancelPipeline';
  readonly id: GroupId;
}

export const cancelPipeline: CommandDefinition<CancelPipelineCommand> = {
  kind: 'cancelPipeline',
  feature: 'pipelines',
  isValid: fieldsOf<CancelPipelineCommand>({ id: isId }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfGroup,
  permitJob: (state, caller, { id }) => permitOwnGroup(state, caller, id),
  audit: ({ id }) => ({ action: 'cancelPipeline', kind: 'pipeline', objects: [id] }),
  apply(changes, { id }, { id: by }) {
    const found = findPipeline(changes.state, id);
    if ('code' in found) return found;
    const { pipeline, group } = found;
    if (!isFinished(pipeline) || group.state !== 'finished') changes.cancelGroup(group, by);
    else if (group.cancelled === null) return refuse('alreadyFinal', `the pipeline has ended: ${pipeline.status}`);
    return DONE;
  },
};
