import type { RejectionCode } from '../../base/errors.ts';
import { refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import { failToPlan, planNext } from '../../schedules/schedule.ts';
import { isCount, isName, isTime, orNull, shape, textOf } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { findUnchanged, scheduleName } from '../jobs/schedules.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { featuresOfName } from '../tables/project-table.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader, which knows cron lines and time zones: when a schedule fires next. */
export interface PlanScheduleCommand extends ScopedName {
  readonly kind: 'planSchedule';
  readonly revision: number;
  readonly after: Timestamp;
  /** The first time after `after`; null: there is none. */
  readonly next: Timestamp | null;
  /** Why its line cannot be read; null: it can. */
  readonly problem: { readonly code: RejectionCode; readonly message: string } | null;
}

const MAX_MESSAGE_LENGTH = 4096;

export const planSchedule: CommandDefinition<PlanScheduleCommand> = {
  kind: 'planSchedule',
  featuresOfFields: featuresOfName,
  isValid: fieldsOf<PlanScheduleCommand>({
    ...scheduleName,
    revision: isCount,
    after: isTime,
    next: orNull(isTime),
    problem: orNull(shape({ code: isName, message: textOf(MAX_MESSAGE_LENGTH) })),
  }),
  scope: null,
  system: 'may',
  apply: plan,
};

function plan(changes: ChangeSet, command: PlanScheduleCommand): CommandResult {
  const { now } = changes;
  const { after, next, problem } = command;
  const schedule = findUnchanged(changes.state, command);
  if ('code' in schedule) return schedule;
  const { timing } = schedule;
  const isUnplanned = timing.state === 'unplanned' && timing.after === after;
  // Its line may turn out to be unreadable when its time has come.
  const isDue = timing.state === 'planned' && timing.at === after && problem !== null;
  if (!isUnplanned && !isDue) return refuse('wrongState', 'the schedule is not waiting to be planned from that time');
  if (next !== null && next <= after) return refuse('invalidRequest', 'the next time must be after the previous one');
  changes.putSchedule(
    problem === null ? planNext(schedule, next, now) : failToPlan(schedule, problem.code, problem.message, now),
  );
  return DONE;
}
