import { projectsOfSchedule } from '../access/projects.ts';
import { isId } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { findSchedule } from '../jobs/schedules.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Deletes a schedule; its jobs stay. */
export interface DeleteScheduleCommand {
  readonly kind: 'deleteSchedule';
  readonly name: string;
}

export const deleteSchedule: CommandDefinition<DeleteScheduleCommand> = {
  kind: 'deleteSchedule',
  isValid: fieldsOf<DeleteScheduleCommand>({ name: isId }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfSchedule,
  audit: ({ name }) => ({ action: 'deleteSchedule', kind: 'schedule', objects: [name] }),
  apply(changes, { name }) {
    const schedule = findSchedule(changes.state, name);
    if ('code' in schedule) return schedule;
    changes.putSchedule(name, null);
    return DONE;
  },
};
