import { projectsOfJob } from '../access/projects.ts';
import type { JobId } from '../../base/ids.ts';
import { isId } from '../checks/checks.ts';
import { changeWaiters, permitWaiter } from '../jobs/shared-jobs.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Removes a submission that waited for a shared job. The job is cancelled when none is left. */
export interface RemoveWaiterCommand {
  readonly kind: 'removeWaiter';
  readonly job: JobId;
}

export const removeWaiter: CommandDefinition<RemoveWaiterCommand> = {
  kind: 'removeWaiter',
  isValid: fieldsOf<RemoveWaiterCommand>({ job: isId }),
  scope: 'jobs:write',
  system: 'mayNot',
  permitJob: permitWaiter,
  projectsOf: projectsOfJob,
  apply: (changes, { job }, { id: by }) => changeWaiters(changes, job, 'remove', by),
};
