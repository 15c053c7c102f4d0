import { limitJob } from '../admission/limited-jobs.ts';
import { refuseLogin } from '../access/login-tokens.ts';
import { projectOfSpec, projectsOfSchedule } from '../access/projects.ts';
import { levelOfSpec } from '../../jobs/spec-level.ts';
import { changeSchedule, type ScheduleSettings } from '../../schedules/schedule.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { isId, partialShape } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { findSchedule, ownerOf, scheduleSettings } from '../jobs/schedules.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Changes settings of a schedule; those left out stay as they are. */
export interface SetScheduleCommand {
  readonly kind: 'setSchedule';
  readonly name: string;
  readonly change: Partial<ScheduleSettings>;
}

export const setSchedule: CommandDefinition<SetScheduleCommand> = {
  kind: 'setSchedule',
  levelOfFields: ({ change: { spec } }) => (spec === undefined ? 1 : levelOfSpec(spec)),
  isValid: fieldsOf<SetScheduleCommand>({ name: isId, change: partialShape(scheduleSettings) }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (state, { name, change: { spec } }) => [
    ...projectsOfSchedule(state, { name }),
    ...(spec === undefined ? [] : [projectOfSpec(spec)]),
  ],
  audit: ({ name }) => ({ action: 'setSchedule', kind: 'schedule', objects: [name] }),
  apply(changes, { name, change }, caller) {
    const schedule = findSchedule(changes.state, name);
    if ('code' in schedule) return schedule;
    const limited = limitJob(caller, change.spec ?? schedule.spec);
    if ('code' in limited) return limited;
    const refusal = refuseLogin(changes.state, caller);
    // Everyone may pause a schedule or change its times. It continues as that of its owner.
    if (refusal !== null && change.spec !== undefined) return refusal;
    const [from, to] = [projectOfSpec(schedule.spec), projectOfSpec(change.spec ?? schedule.spec)];
    const full = refuseOverShare(changes.state, 'schedules', [from, -1], [to, 1]);
    if (full !== null) return full;
    const owner = refusal === null ? ownerOf(caller) : schedule.owner;
    changes.putSchedule(name, changeSchedule(schedule, change, owner, changes.now));
    return DONE;
  },
};
