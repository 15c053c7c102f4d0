import { limitJob } from '../admission/limited-jobs.ts';
import { refuseLogin } from '../access/login-tokens.ts';
import { mayIn } from '../access/permissions.ts';
import { projectOfSpec } from '../access/projects.ts';
import { featuresOfSpec } from '../../jobs/spec-level.ts';
import { refuse } from '../../base/refusal.ts';
import { createSchedule as newSchedule, type ScheduleSettings } from '../../schedules/schedule.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { isId, shape } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { ownerOf, scheduleSettings, refuseMalformedProject, withLimits } from '../jobs/schedules.ts';
import { nameAtLevel } from '../tables/project-table.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface CreateScheduleCommand {
  readonly kind: 'createSchedule';
  readonly name: string;
  readonly settings: ScheduleSettings;
}

export const createSchedule: CommandDefinition<CreateScheduleCommand> = {
  kind: 'createSchedule',
  featuresOfFields: ({ settings }) => featuresOfSpec(settings.spec),
  isValid: fieldsOf<CreateScheduleCommand>({ name: isId, settings: shape(scheduleSettings) }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (_, { settings }) => [projectOfSpec(settings.spec)],
  audit: ({ name }) => ({ action: 'createSchedule', kind: 'schedule', objects: [name], effect: 'createOnly' }),
  /** To create the same schedule again changes nothing. */
  apply(changes, { name, settings }, caller) {
    const { state, now } = changes;
    const limited = limitJob(caller, settings.spec);
    if ('code' in limited) return limited;
    const malformed = refuseMalformedProject(state, settings.spec);
    if (malformed !== null) return malformed;
    const known = state.schedules.find(nameAtLevel(state, { name, project: projectOfSpec(settings.spec) }));
    if (known !== undefined) {
      // The settings of a schedule must not be revealed to other projects.
      const mayKnow = mayIn(caller, 'jobs:write', projectOfSpec(known.spec));
      const isSame = mayKnow && JSON.stringify(settingsOf(known)) === JSON.stringify(settingsOf(settings));
      return isSame
        ? { ok: true, existed: true }
        : refuse('conflict', `a different schedule named ${name} already exists`, 'name');
    }
    const refusal =
      refuseLogin(state, caller) ?? refuseOverShare(state, 'schedules', [projectOfSpec(settings.spec), 1]);
    if (refusal !== null) return refusal;
    const schedule = newSchedule(name, settingsOf(settings), ownerOf(caller), now);
    changes.putSchedule(withLimits(state, schedule, limited.limits));
    return DONE;
  },
};

/** Only the settings, and always in this order, so that two of them can be compared as text. */
function settingsOf({ cron, timeZone, spec, overlap, catchUpMs, mode }: ScheduleSettings): ScheduleSettings {
  return { cron, timeZone, spec, overlap, catchUpMs, mode };
}
