import type { JobId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import { note, planNext, type Schedule } from '../../schedules/schedule.ts';
import { isCount, isNewJobId, isTime, oneOf, orNull, shape } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { findUnchanged, scheduleName } from '../jobs/schedules.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { featuresOfName } from '../tables/project-table.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { startFiring } from './schedule-firings.ts';

/**
 * From the leader, when the time `due` of a schedule has come. Of all its times that have come since, only the last
 * one, `latest`, is fired.
 */
export interface FireScheduleCommand extends ScopedName {
  readonly kind: 'fireSchedule';
  readonly revision: number;
  readonly due: Timestamp;
  readonly latest: Timestamp;
  /** The first time after `latest`; null: there is none. */
  readonly next: Timestamp | null;
  /** The times from `due` to before `latest`. */
  readonly missed: { readonly count: number; readonly of: Schedule['missed'] };
  readonly job: JobId;
}

export const fireSchedule: CommandDefinition<FireScheduleCommand> = {
  kind: 'fireSchedule',
  featuresOfFields: featuresOfName,
  isValid: fieldsOf<FireScheduleCommand>({
    ...scheduleName,
    revision: isCount,
    due: isTime,
    latest: isTime,
    next: orNull(isTime),
    missed: shape({ count: isCount, of: oneOf('exact', 'atLeast') }),
    job: isNewJobId,
  }),
  scope: null,
  system: 'may',
  apply: fire,
};

/** Fires once for each due time: a second command for it finds that another time is due. */
function fire(changes: ChangeSet, command: FireScheduleCommand): CommandResult {
  const { now } = changes;
  const { due, latest, next, missed, job } = command;
  const schedule = findUnchanged(changes.state, command);
  if ('code' in schedule) return schedule;
  const { timing } = schedule;
  if (timing.state !== 'planned' || timing.at !== due)
    return refuse('wrongState', 'the schedule is not due at that time');
  if (latest > now.at) return refuse('wrongState', 'the schedule is not due yet');
  const isSound = latest >= due && latest > due === missed.count > 0 && (next === null || next > latest);
  if (!isSound) return refuse('invalidRequest', 'the times of the firing contradict each other');
  const isTooLate = now.at - latest > schedule.catchUpMs;
  const count = missed.count + (isTooLate ? 1 : 0);
  let fired = planNext(schedule, next, now);
  if (count > 0) {
    const missing = { ...fired, missed: missed.of === 'atLeast' ? missed.of : fired.missed };
    fired = note(missing, { due, at: now.at, outcome: 'missed', count }, now);
  }
  const isOver = isTooLate || schedule.firedEarly?.includes(latest) === true;
  changes.putSchedule(isOver ? fired : startFiring(changes, fired, { due: latest, job, by: schedule.owner }));
  return DONE;
}
