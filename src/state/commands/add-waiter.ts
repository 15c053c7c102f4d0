import { projectsOfJob } from '../access/projects.ts';
import type { JobId } from '../../base/ids.ts';
import { isId } from '../checks/checks.ts';
import { changeWaiters, permitWaiter } from '../jobs/shared-jobs.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Adds a submission that waits for a shared job. */
export interface AddWaiterCommand {
  readonly kind: 'addWaiter';
  readonly job: JobId;
}

export const addWaiter: CommandDefinition<AddWaiterCommand> = {
  kind: 'addWaiter',
  isValid: fieldsOf<AddWaiterCommand>({ job: isId }),
  scope: 'jobs:write',
  system: 'mayNot',
  permitJob: permitWaiter,
  projectsOf: projectsOfJob,
  apply: (changes, { job }, { id: by }) => changeWaiters(changes, job, 'add', by),
};
