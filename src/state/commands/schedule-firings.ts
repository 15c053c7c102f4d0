import {
  type Check,
  isCount,
  isName,
  isNewJobId,
  isTime,
  oneOf,
  optional,
  orNull,
  shape,
  textUpTo,
} from '../../base/checks.ts';
import { type RejectionCode, unreachable } from '../../base/errors.ts';
import type { JobId } from '../../base/ids.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import { NO_PROJECT } from '../../base/shares.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import { type BufferedFiring, failToPlan, recordFiring, planNext, type Schedule } from '../../schedules/schedule.ts';
import { toPrincipal } from '../access/delegation.ts';
import { type Caller, identify, permit } from '../access/permissions.ts';
import { projectsOfSchedule } from '../access/projects.ts';
import { limitStoredJob } from '../admission/limited-jobs.ts';
import { isIdempotency, knownRequest, noteRequest, refuseKey, repeatedRequest } from '../jobs/idempotency.ts';
import { storedText } from '../jobs/stored-text.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import { featuresOfName } from '../tables/project-table.ts';
import type { ClusterState } from '../tables/state.ts';
import { defineLogCommand } from './definition.ts';
import { countUnfinished, findSchedule, jobsKeyOf, SCHEDULE_NAME_FIELDS } from './schedules.ts';
import { submit, submitAs } from './submit.ts';

const MAX_MESSAGE_LENGTH = 4096;

/**
 * Stores when a schedule fires next. The leader proposes this, because it evaluates cron expressions and time zones.
 */
export const planSchedule = defineLogCommand({
  kind: 'planSchedule',
  fields: {
    ...SCHEDULE_NAME_FIELDS,
    revision: isCount,
    after: isTime,
    /** The first firing time after `after`, or null if there is none. */
    next: orNull(isTime),
    /** Why the cron expression cannot be read, or null if it can. */
    problem: orNull(shape({ code: isName as Check<RejectionCode>, message: textUpTo(MAX_MESSAGE_LENGTH) })),
  },
  featuresOfFields: featuresOfName,
  scope: null,
  system: 'may',
  apply(changes, command) {
    const { now } = changes;
    const { after, next, problem } = command;
    const schedule = findUnchanged(changes.state, command);
    if (isRefusal(schedule)) return schedule;
    const { timing } = schedule;
    const isUnplanned = timing.state === 'unplanned' && timing.after === after;
    // The cron expression may turn out to be unreadable only when the schedule is due, so a problem is accepted then
    // too.
    const isDue = timing.state === 'planned' && timing.at === after && problem !== null;
    if (!isUnplanned && !isDue) return refuse('wrongState', 'the schedule is not waiting to be planned from that time');
    if (next !== null && next <= after) return refuse('invalidRequest', 'the next time must be after the previous one');
    changes.putSchedule(
      problem === null ? planNext(schedule, next, now) : failToPlan(schedule, problem.code, problem.message, now),
    );
    return DONE;
  },
});

/**
 * Fires a schedule. The leader proposes this when the time `due` has come. If several firing times have passed, only
 * the last one, `latest`, is fired.
 */
export const fireSchedule = defineLogCommand({
  kind: 'fireSchedule',
  fields: {
    ...SCHEDULE_NAME_FIELDS,
    revision: isCount,
    due: isTime,
    latest: isTime,
    /** The first firing time after `latest`, or null if there is none. */
    next: orNull(isTime),
    /** The number of firing times from `due` up to but excluding `latest`. */
    missed: shape({ count: isCount, of: oneOf('exact', 'atLeast') }),
    job: isNewJobId,
  },
  featuresOfFields: featuresOfName,
  scope: null,
  system: 'may',
  /** Fires once for each due time: a second command for it finds that another time is due. */
  apply(changes, command) {
    const { now } = changes;
    const { due, latest, next, missed, job } = command;
    const schedule = findUnchanged(changes.state, command);
    if (isRefusal(schedule)) return schedule;
    const { timing } = schedule;
    if (timing.state !== 'planned' || timing.at !== due)
      return refuse('wrongState', 'the schedule is not due at that time');
    if (latest > now.at) return refuse('wrongState', 'the schedule is not due yet');
    const hasSkippedTimes = latest > due;
    const hasMissedTimes = missed.count > 0;
    const isSound = latest >= due && hasSkippedTimes === hasMissedTimes && (next === null || next > latest);
    if (!isSound) return refuse('invalidRequest', 'the times of the firing contradict each other');
    const isTooLate = now.at - latest > schedule.catchUpMs;
    const count = missed.count + (isTooLate ? 1 : 0);
    let fired = planNext(schedule, next, now);
    if (count > 0) {
      const missing = { ...fired, missed: missed.of === 'atLeast' ? missed.of : fired.missed };
      fired = recordFiring(missing, { due, at: now.at, outcome: 'missed', count }, now);
    }
    const isOver = isTooLate || schedule.firedEarly?.includes(latest) === true;
    changes.putSchedule(isOver ? fired : startFiring(changes, fired, { due: latest, job, by: schedule.owner }));
    return DONE;
  },
});

/** Fires a schedule at once, on behalf of the principal that proposes it. */
export const triggerSchedule = defineLogCommand({
  kind: 'triggerSchedule',
  fields: {
    ...SCHEDULE_NAME_FIELDS,
    /** The id for the new job. */
    job: isNewJobId,
    idempotency: optional(orNull(isIdempotency)),
  },
  featuresOfFields: featuresOfName,
  scope: 'jobs:write',
  system: 'mayNot',
  projectsOf: projectsOfSchedule,
  audit: ({ name }) => ({ action: 'triggerSchedule', kind: 'schedule', objects: [name], effect: 'createOnly' }),
  /** Fires the schedule. If it cannot fire, the reason is returned and not recorded in the schedule. */
  apply(changes, command, caller) {
    const { name, job, idempotency = null } = command;
    const known = knownRequest(changes.state, idempotency, caller, 'job');
    const [project = NO_PROJECT] = projectsOfSchedule(changes.state, command);
    const refusal = known ?? refuseKey(changes.state, idempotency, project);
    if (refusal !== null) return refusal;
    const schedule = findSchedule(changes.state, command);
    if (isRefusal(schedule)) return schedule;
    if (schedule.mode === 'paused') return refuse('schedulePaused', `the schedule ${name} is paused`);
    const fired = startFiring(changes, schedule, { due: null, job, by: toPrincipal(caller) });
    const last = fired.firings.at(-1);
    if (last?.outcome === 'refused') return refuse(last.code, last.message);
    if (last?.outcome === 'skipped') {
      return refuse('scheduleBusy', `a job of ${name} is not final yet, and its overlap is ${schedule.overlap}`);
    }
    changes.putSchedule(fired);
    return noteRequest(changes, idempotency, caller, { job }, project) ?? { ok: true, job };
  },
  repeat: (state, { job, idempotency = null }, by) => repeatedRequest(state, idempotency, by, { job }),
});

/** Returns the schedule, or a refusal if it was changed since the leader read it. */
function findUnchanged(state: ClusterState, command: ScopedName & { readonly revision: number }): Schedule | Refusal {
  const schedule = findSchedule(state, command);
  if (isRefusal(schedule) || schedule.revision === command.revision) return schedule;
  return refuse('wrongState', 'the schedule was changed meanwhile');
}

/**
 * Submits the job of a firing, or does what the overlap of the schedule says while an earlier job of it is not final.
 *
 * @returns the schedule with the firing in its history, which the caller puts into the state
 */
function startFiring(changes: ChangeSet, schedule: Schedule, firing: BufferedFiring): Schedule {
  const { now, state } = changes;
  const { overlap, buffered } = schedule;
  if (overlap === 'allowAll' || countUnfinished(state, schedule) === 0) {
    return submitNow(changes, schedule, firing);
  }
  const when = { due: firing.due, at: now.at };
  switch (overlap) {
    case 'skip':
      return recordFiring(schedule, { ...when, outcome: 'skipped' }, now);
    case 'bufferOne':
      if (buffered !== null) return recordFiring(schedule, { ...when, outcome: 'skipped' }, now);
      return recordFiring({ ...schedule, buffered: firing }, { ...when, outcome: 'buffered', job: firing.job }, now);
    case 'cancelOther': {
      cancelJobs(changes, schedule);
      const freed =
        buffered === null
          ? schedule
          : recordFiring(schedule, { due: buffered.due, at: now.at, outcome: 'skipped' }, now);
      return recordFiring({ ...freed, buffered: firing }, { ...when, outcome: 'buffered', job: firing.job }, now);
    }
    default:
      return unreachable(overlap);
  }
}

/** Submits the jobs of firings that waited for jobs which this entry ended. */
export function startBuffered(changes: ChangeSet): void {
  const { state } = changes;
  for (let ended = changes.takeEndedSchedules(); ended.length > 0; ended = changes.takeEndedSchedules()) {
    // Schedules of this name are looked up in all projects, because one may have moved since it submitted the job.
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
  const result = isRefusal(caller) ? caller : submitFor(changes, schedule, caller, { due, job });
  const when = { due, at: now.at };
  if (result.ok) return recordFiring(schedule, { ...when, outcome: 'fired', job }, now);
  changes.noteRefusedFiring(schedule);
  return recordFiring(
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
  if (isRefusal(limited)) return limited;
  if (changes.state.jobs.has(job)) return refuse('conflict', 'the id is already in use');
  const { spec: own, ...origin } = limited;
  return submitAs(changes, { ...command, spec: own }, caller, { ...origin, schedule: { name, due } });
}
