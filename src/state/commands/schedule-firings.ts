import { unreachable } from '../../base/errors.ts';
import type { JobId } from '../../base/ids.ts';
import { refuse } from '../../base/refusal.ts';
import { type BufferedFiring, note, type Schedule } from '../../schedules/schedule.ts';
import { countUnfinished, jobsKeyOf } from '../jobs/schedules.ts';
import { storedText } from '../jobs/stored-text.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { submit, submitAs } from './submit.ts';
import { limitStoredJob } from '../admission/limited-jobs.ts';
import { type Caller, identify, permit } from '../access/permissions.ts';

/**
 * Submits the job of a firing, or does what the overlap of the schedule says while an earlier job of it is not final.
 *
 * @returns the schedule with the firing in its history, which the caller puts into the state
 */
export function startFiring(changes: ChangeSet, schedule: Schedule, firing: BufferedFiring): Schedule {
  const { now, state } = changes;
  const { overlap, buffered } = schedule;
  if (overlap === 'allowAll' || countUnfinished(state, schedule) === 0) {
    return submitNow(changes, schedule, firing);
  }
  const when = { due: firing.due, at: now.at };
  switch (overlap) {
    case 'skip':
      return note(schedule, { ...when, outcome: 'skipped' }, now);
    case 'bufferOne':
      if (buffered !== null) return note(schedule, { ...when, outcome: 'skipped' }, now);
      return note({ ...schedule, buffered: firing }, { ...when, outcome: 'buffered', job: firing.job }, now);
    case 'cancelOther': {
      cancelJobs(changes, schedule);
      const freed =
        buffered === null ? schedule : note(schedule, { due: buffered.due, at: now.at, outcome: 'skipped' }, now);
      return note({ ...freed, buffered: firing }, { ...when, outcome: 'buffered', job: firing.job }, now);
    }
    default:
      return unreachable(overlap);
  }
}

/** Submits the jobs of firings that waited for jobs which this entry ended. */
export function startBuffered(changes: ChangeSet): void {
  const { state } = changes;
  for (let ended = changes.takeEndedSchedules(); ended.length > 0; ended = changes.takeEndedSchedules()) {
    // In all projects, because a schedule may have moved to another one since it submitted the job.
    for (const schedule of ended.flatMap((name) => state.schedules.named(name))) {
      if (schedule.buffered === null || countUnfinished(state, schedule) > 0) continue;
      changes.putSchedule(submitNow(changes, { ...schedule, buffered: null }, schedule.buffered));
    }
  }
}

/** Cancels the jobs of a schedule, in this entry and those that follow. */
function cancelJobs(changes: ChangeSet, schedule: Schedule): void {
  const upTo = changes.state.cluster?.submissions ?? 0;
  const by = `a firing of its schedule ${schedule.name}`;
  const key = jobsKeyOf(changes.state, schedule);
  changes.putFollowUp({ kind: 'scheduled', schedule: key, by, after: 0, upTo, at: changes.now.at });
}

/**
 * Submits as the principal that owns the schedule or triggered it, if that principal may still submit.
 *
 * The message of a refusal becomes part of the state, so rewording one needs an entry in stored-text.ts.
 */
function submitNow(changes: ChangeSet, schedule: Schedule, { due, job, by }: BufferedFiring): Schedule {
  const { state, now } = changes;
  const caller = identify(state, by, now.at);
  const result = 'code' in caller ? caller : submitFor(changes, schedule, caller, { due, job });
  const when = { due, at: now.at };
  if (result.ok) return note(schedule, { ...when, outcome: 'fired', job }, now);
  return note(
    schedule,
    { ...when, outcome: 'refused', code: result.code, message: storedText(state, result.message) },
    now,
  );
}

function submitFor(
  changes: ChangeSet,
  { name, spec, limits }: Schedule,
  caller: Caller,
  { due, job }: { readonly due: number | null; readonly job: JobId },
): CommandResult {
  const command = { kind: 'submit', id: job, spec, placement: null, idempotency: null } as const;
  const forbidden = permit(changes.state, caller, submit, command, 'founded');
  if (forbidden !== null) return forbidden;
  const limited = limitStoredJob(caller, spec, limits);
  if ('code' in limited) return limited;
  if (changes.state.jobs.has(job)) return refuse('conflict', 'the id is already in use');
  const { spec: own, ...origin } = limited;
  return submitAs(changes, { ...command, spec: own }, caller, { ...origin, schedule: { name, due } });
}
