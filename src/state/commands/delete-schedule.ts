import type { ScopedName } from '../../projects/project-names.ts';
import { projectsOfSchedule } from '../access/projects.ts';
import { DONE } from '../checks/command-result.ts';
import { findSchedule, scheduleName } from '../jobs/schedules.ts';
import { featuresOfName } from '../tables/project-table.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Deletes a schedule; its jobs stay. */
export interface DeleteScheduleCommand extends ScopedName {
  readonly kind: 'deleteSchedule';
}

export const deleteSchedule: CommandDefinition<DeleteScheduleCommand> = {
  kind: 'deleteSchedule',
  featuresOfFields: featuresOfName,
  isValid: fieldsOf<DeleteScheduleCommand>({ ...scheduleName }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfSchedule,
  audit: ({ name }) => ({ action: 'deleteSchedule', kind: 'schedule', objects: [name] }),
  apply(changes, name) {
    const schedule = findSchedule(changes.state, name);
    if ('code' in schedule) return schedule;
    changes.removeSchedule(schedule);
    return DONE;
  },
};
