import { z } from 'zod';
import type { Timestamp } from '../../base/time.ts';
import { jobSpecSchema } from '../../jobs/spec.ts';
import { type Firing, nameOfSchedule, OVERLAPS, type Schedule } from '../../schedules/schedule.ts';
import { formatDuration } from '../../base/units.ts';
import { count, time } from '../fields/fields.ts';
import { toTime } from './job-view.ts';
import type { Wire } from '../fields/wire.ts';

const error = z.object({ code: z.string(), message: z.string() });
const due = time
  .nullable()
  .describe(
    'The scheduled time of the firing, or of the first of several missed firings. Null if the schedule was triggered manually.',
  );

export const firingView = z
  .object({
    due,
    at: time,
    outcome: z.enum(['fired', 'skipped', 'buffered', 'missed', 'refused']),
    job: z
      .string()
      .nullable()
      .describe(
        'The id of the job, if the firing submitted one or will do so when the previous jobs have ended; otherwise null.',
      ),
    count: count.describe('The number of firings that this entry represents: more than one if several were missed.'),
    error: error.nullable().describe('Why the job was refused, or null if it was not.'),
  })
  .meta({ id: 'Firing' });
/** A firing, or a number of times that were missed. */
export type FiringView = Wire<typeof firingView>;

export const scheduleView = z
  .object({
    name: z.string(),
    project: z
      .string()
      .describe('The project of the schedule and its jobs. Other projects may have a schedule of the same name.'),
    cron: z.string(),
    timeZone: z.string(),
    spec: jobSpecSchema,
    overlap: z.enum(OVERLAPS),
    catchUp: z.string().describe('A duration: how late a missed firing may still run.'),
    paused: z.boolean(),
    state: z
      .enum(['active', 'paused', 'over'])
      .describe(
        'The state of the schedule. `over` means that the cron expression has no further times, or is no longer valid.',
      ),
    next: z
      .array(time)
      .describe('The next times at which the schedule fires. A list of schedules has only the first of them.'),
    unfinished: count.describe('The number of jobs of the schedule that are not final.'),
    buffered: z
      .object({ due, job: z.string() })
      .nullable()
      .describe('The firing that waits until the unfinished jobs have ended, or null if there is none.'),
    fired: count,
    skipped: count,
    missed: count,
    missedCount: z
      .enum(['exact', 'atLeast'])
      .describe('Whether `missed` is exact. `atLeast` means that more firings were missed than were counted.'),
    refused: count,
    firings: z.array(firingView).describe('The last firings, newest first.'),
    lastError: z.object({ at: time, ...error.shape }).nullable(),
    owner: z.string().describe('The principal that submits the jobs of the schedule.'),
    createdAt: time,
    changedAt: time,
    index: z
      .int()
      .describe(
        'A number that increases with each edit and firing. From cluster level 5, it stays valid as `ifIndex` until the next edit.',
      ),
  })
  .meta({ id: 'Schedule' });
export type ScheduleView = Wire<typeof scheduleView>;

/**
 * Returns the view of a schedule.
 * @param next the next times to show
 * @param unfinished the number of its jobs that are not final
 */
export function toScheduleView(schedule: Schedule, next: readonly Timestamp[], unfinished: number): ScheduleView {
  const { cron, timeZone, spec, overlap, mode, timing, counts, buffered, lastError } = schedule;
  return {
    ...nameOfSchedule(schedule),
    cron,
    timeZone,
    spec,
    overlap,
    catchUp: formatDuration(schedule.catchUpMs),
    paused: mode === 'paused',
    state: timing.state === 'paused' || timing.state === 'over' ? timing.state : 'active',
    next: next.map(toTime),
    unfinished,
    buffered: buffered === null ? null : { due: dueView(buffered.due), job: buffered.job },
    ...counts,
    missedCount: schedule.missed,
    firings: schedule.firings.map(toFiringView).toReversed(),
    lastError: lastError === null ? null : { ...lastError, at: toTime(lastError.at) },
    owner: schedule.owner.id,
    createdAt: toTime(schedule.createdAt),
    changedAt: toTime(schedule.changedAt),
    index: schedule.index,
  };
}

export function toFiringView(firing: Firing): FiringView {
  const { due, at, outcome } = firing;
  return {
    due: dueView(due),
    at: toTime(at),
    outcome,
    job: 'job' in firing ? firing.job : null,
    count: firing.outcome === 'missed' ? firing.count : 1,
    error: firing.outcome === 'refused' ? { code: firing.code, message: firing.message } : null,
  };
}

function dueView(due: Timestamp | null): string | null {
  return due === null ? null : toTime(due);
}
