import { refuse } from '../../base/refusal.ts';
import { featuresOfSpec } from '../../jobs/spec-level.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import { changeSchedule, nameOfSchedule, type Schedule, type ScheduleSettings } from '../../schedules/schedule.ts';
import { refuseLogin } from '../access/login-tokens.ts';
import { identify } from '../access/permissions.ts';
import { projectOfSpec, projectsOfSchedule } from '../access/projects.ts';
import { limitStoredJob } from '../admission/limited-jobs.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { partialShape } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import {
  findSchedule,
  ownerOf,
  scheduleSettings,
  scheduleName,
  refuseMalformedProject,
  withLimits,
} from '../jobs/schedules.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { featuresOfName } from '../tables/project-table.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Changes settings of a schedule; those left out stay as they are. */
export interface SetScheduleCommand extends ScopedName {
  readonly kind: 'setSchedule';
  readonly change: Partial<ScheduleSettings>;
}

export const setSchedule: CommandDefinition<SetScheduleCommand> = {
  kind: 'setSchedule',
  featuresOfFields: ({ change: { spec }, ...name }) => [
    ...featuresOfName(name),
    ...(spec === undefined ? [] : featuresOfSpec(spec)),
  ],
  isValid: fieldsOf<SetScheduleCommand>({ ...scheduleName, change: partialShape(scheduleSettings) }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: (state, { change: { spec }, ...name }) => [
    ...projectsOfSchedule(state, name),
    ...(spec === undefined ? [] : [projectOfSpec(spec)]),
  ],
  audit: ({ name }) => ({ action: 'setSchedule', kind: 'schedule', objects: [name] }),
  apply(changes, { change, ...name }, caller) {
    const schedule = findSchedule(changes.state, name);
    if ('code' in schedule) return schedule;
    const isTakeover = takesOver(changes, schedule, change);
    const kept = change.spec === undefined ? schedule.limits : undefined;
    const limited = limitStoredJob(caller, change.spec ?? schedule.spec, isTakeover ? kept : undefined);
    if ('code' in limited) return limited;
    const refusal = refuseLogin(changes.state, caller);
    // Everyone may pause a schedule or change its times. It continues as that of its owner.
    if (refusal !== null && change.spec !== undefined) return refusal;
    const [from, to] = [projectOfSpec(schedule.spec), projectOfSpec(change.spec ?? schedule.spec)];
    const full = refuseOverShare(changes.state, 'schedules', [from, -1], [to, 1]);
    if (full !== null) return full;
    const owner = isTakeover && refusal === null ? ownerOf(caller) : schedule.owner;
    const changed = changeSchedule(schedule, change, owner, changes.now);
    const limits = change.spec === undefined ? kept : limited.limits;
    return replace(changes, schedule, withLimits(changes.state, changed, limits));
  },
};

/** An owner whose token is valid stays, unless the caller replaces the job or asks for a takeover by changing nothing. */
function takesOver({ state, now }: ChangeSet, { owner }: Schedule, change: Partial<ScheduleSettings>): boolean {
  if (!clusterHas(state, 'keptJobLimits') || change.spec !== undefined || Object.keys(change).length === 0) return true;
  return 'code' in identify(state, owner, now.at);
}

/** A spec with another project moves the schedule there. */
function replace(changes: ChangeSet, before: Schedule, after: Schedule): CommandResult {
  const malformed = refuseMalformedProject(changes.state, after.spec);
  if (malformed !== null) return malformed;
  const { name, project } = nameOfSchedule(after);
  if (project !== nameOfSchedule(before).project) {
    if (changes.state.schedules.find({ name, project }) !== undefined) {
      return refuse('conflict', `the project ${project} already has a schedule named ${name}`, 'spec.project');
    }
    changes.removeSchedule(before);
  }
  changes.putSchedule(after);
  return DONE;
}
