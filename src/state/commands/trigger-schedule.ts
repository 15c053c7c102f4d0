import type { JobId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { NO_PROJECT } from '../../base/shares.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import type { Caller } from '../access/permissions.ts';
import { projectsOfSchedule } from '../access/projects.ts';
import { isNewJobId, optional, orNull } from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import {
  type Idempotency,
  isIdempotency,
  knownRequest,
  noteRequest,
  refuseKey,
  repeatedRequest,
} from '../jobs/idempotency.ts';
import { findSchedule, ownerOf, scheduleName } from '../jobs/schedules.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { featuresOfName } from '../tables/project-table.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { startFiring } from './schedule-firings.ts';

/** Fires a schedule at once, on behalf of the principal that proposes it. */
export interface TriggerScheduleCommand extends ScopedName {
  readonly kind: 'triggerSchedule';
  /** The id for the new job. */
  readonly job: JobId;
  /** Absent: none. */
  readonly idempotency?: Idempotency | null;
}

export const triggerSchedule: CommandDefinition<TriggerScheduleCommand> = {
  kind: 'triggerSchedule',
  featuresOfFields: featuresOfName,
  isValid: fieldsOf<TriggerScheduleCommand>({
    ...scheduleName,
    job: isNewJobId,
    idempotency: optional(orNull(isIdempotency)),
  }),
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfSchedule,
  audit: ({ name }) => ({ action: 'triggerSchedule', kind: 'schedule', objects: [name], effect: 'createOnly' }),
  apply: trigger,
  repeat: (state, { job, idempotency = null }, by) => repeatedRequest(state, idempotency, by, { job }),
};

/** The reason why it cannot fire is returned and not recorded in the schedule. */
function trigger(changes: ChangeSet, command: TriggerScheduleCommand, caller: Caller): CommandResult {
  const { name, job, idempotency = null } = command;
  const known = knownRequest(changes.state, idempotency, caller, 'job');
  const [project = NO_PROJECT] = projectsOfSchedule(changes.state, command);
  const refusal = known ?? refuseKey(changes.state, idempotency, project);
  if (refusal !== null) return refusal;
  const schedule = findSchedule(changes.state, command);
  if ('code' in schedule) return schedule;
  if (schedule.mode === 'paused') return refuse('schedulePaused', `the schedule ${name} is paused`);
  const fired = startFiring(changes, schedule, { due: null, job, by: ownerOf(caller) });
  const last = fired.firings.at(-1);
  if (last?.outcome === 'refused') return refuse(last.code, last.message);
  if (last?.outcome === 'skipped') {
    return refuse('scheduleBusy', `a job of ${name} is not final yet, and its overlap is ${schedule.overlap}`);
  }
  changes.putSchedule(fired);
  return noteRequest(changes, idempotency, caller, { job }, project) ?? { ok: true, job };
}
