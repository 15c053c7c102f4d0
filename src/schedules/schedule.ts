import type { Timestamp, Moment } from '../base/time.ts';
import type { Principal } from '../access/auth.ts';
import type { JobLimits } from '../access/grants.ts';
import type { RejectionCode } from '../base/errors.ts';
import type { JobId } from '../base/ids.ts';
import { DEFAULT_NAME } from '../jobs/plan.ts';
import type { JobSpec } from '../jobs/spec.ts';

/**
 * A schedule fires at the times of its cron expression. Each firing submits a job, or records why it did not. The
 * leader computes the times and sends them in commands; this code does not interpret cron expressions.
 */

/** What a firing does while the job of an earlier firing is not final. The names follow Temporal's overlap policies. */
export const OVERLAPS = ['skip', 'bufferOne', 'cancelOther', 'allowAll'] as const;
export type Overlap = (typeof OVERLAPS)[number];

/** The settings that a client controls. */
export interface ScheduleSettings {
  readonly cron: string;
  /** An IANA time zone name. */
  readonly timeZone: string;
  readonly spec: JobSpec;
  readonly overlap: Overlap;
  /** How late a missed firing may still happen. */
  readonly catchUpMs: number;
  readonly mode: 'active' | 'paused';
}

/** When a schedule fires next. */
export type Timing =
  | { readonly state: 'paused' }
  /** The leader still has to compute the first firing time that follows `after`. */
  | { readonly state: 'unplanned'; readonly after: Timestamp }
  | { readonly state: 'planned'; readonly at: Timestamp }
  /** The cron expression has no further time, or is no longer valid. */
  | { readonly state: 'over' };

interface FiringBase {
  /** The time that the cron expression gives, or null if the firing was triggered manually. */
  readonly due: Timestamp | null;
  readonly at: Timestamp;
}

export type Firing = FiringBase &
  /** `buffered`: it waits until the earlier jobs are final, and is then recorded once more. */
  (
    | { readonly outcome: 'fired' | 'buffered'; readonly job: JobId }
    /** Skipped because of the `overlap` setting. */
    | { readonly outcome: 'skipped' }
    /** This many firings from `due` on were missed, because there was no leader. */
    | { readonly outcome: 'missed'; readonly count: number }
    | { readonly outcome: 'refused'; readonly code: RejectionCode; readonly message: string }
  );

/** A firing that waits until the earlier jobs are final. */
export interface BufferedFiring {
  readonly due: Timestamp | null;
  /** The id that its job will have. */
  readonly job: JobId;
  /** The principal that submits the job. */
  readonly by: Principal;
}

export interface FiringCounts {
  readonly fired: number;
  readonly skipped: number;
  readonly missed: number;
  readonly refused: number;
}

export interface Schedule extends ScheduleSettings {
  readonly name: string;
  readonly timing: Timing;
  /** A number that changes each time a client changes the schedule, and also when it is deleted and created again. */
  readonly revision: number;
  /** The principal that set its spec or took it over. Its jobs are submitted in the name of this principal. */
  readonly owner: Principal;
  /**
   * The limits of the token that set its spec; they apply to every firing. Absent if the token had no limits, or if the
   * cluster was below level 3.
   */
  readonly limits?: JobLimits;
  readonly createdAt: Timestamp;
  readonly changedAt: Timestamp;
  readonly counts: FiringCounts;
  /** Whether `counts.missed` is exact, or a lower bound because not all could be counted. */
  readonly missed: 'exact' | 'atLeast';
  /** The latest firings, the newest last. */
  readonly firings: readonly Firing[];
  /**
   * The due times that have already fired, but lie in the future again because the cluster's clock was set back. They
   * are not fired a second time.
   */
  readonly firedEarly?: readonly Timestamp[];
  readonly lastError: { readonly at: Timestamp; readonly code: RejectionCode; readonly message: string } | null;
  readonly buffered: BufferedFiring | null;
  /** The log index of the entry that last changed it. */
  readonly index: number;
}

/** Returns the name of a schedule together with its project, which is that of its jobs. */
export function nameOfSchedule({ name, spec: { project = DEFAULT_NAME } }: Pick<Schedule, 'name' | 'spec'>) {
  return { name, project };
}

/** The number of firings that a schedule keeps. */
export const KEPT_FIRINGS = 10;

export function createSchedule(name: string, settings: ScheduleSettings, owner: Principal, now: Moment): Schedule {
  return {
    ...settings,
    name,
    timing: timingOf(settings, now),
    revision: now.index,
    owner,
    createdAt: now.at,
    changedAt: now.at,
    counts: { fired: 0, skipped: 0, missed: 0, refused: 0 },
    missed: 'exact',
    firings: [],
    lastError: null,
    buffered: null,
    index: now.index,
  };
}

/** Applies a client's change. A new cron expression, time zone or mode restarts the schedule from now on. */
export function changeSchedule(
  schedule: Schedule,
  change: Partial<ScheduleSettings>,
  owner: Principal,
  now: Moment,
): Schedule {
  const changed = { ...schedule, ...change, owner, revision: now.index, changedAt: now.at, index: now.index };
  const isSameLine = changed.cron === schedule.cron && changed.timeZone === schedule.timeZone;
  const keepsTimes = isSameLine && changed.mode === schedule.mode && schedule.timing.state !== 'over';
  const timing = keepsTimes ? schedule.timing : timingOf(changed, now);
  if (changed.mode === 'active' || changed.buffered === null) return { ...changed, timing };
  const { due } = changed.buffered;
  return recordFiring({ ...changed, timing, buffered: null }, { due, at: now.at, outcome: 'skipped' }, now);
}

function timingOf({ mode }: Pick<ScheduleSettings, 'mode'>, now: Moment): Timing {
  return mode === 'paused' ? { state: 'paused' } : { state: 'unplanned', after: now.at };
}

/**
 * Sets the time of the next firing.
 * @param next null if the cron expression has no further time
 */
export function planNext(schedule: Schedule, next: Timestamp | null, now: Moment): Schedule {
  const timing: Timing = next === null ? { state: 'over' } : { state: 'planned', at: next };
  return { ...schedule, timing, index: now.index };
}

/** Records why the next time cannot be computed, and stops the schedule by setting its timing to `over`. */
export function failToPlan(schedule: Schedule, code: RejectionCode, message: string, now: Moment): Schedule {
  return { ...planNext(schedule, null, now), lastError: { at: now.at, code, message } };
}

/** Records and counts a firing. */
export function recordFiring(schedule: Schedule, firing: Firing, now: Moment): Schedule {
  return {
    ...schedule,
    counts: count(schedule.counts, firing),
    firings: [...schedule.firings, firing].slice(-KEPT_FIRINGS),
    lastError:
      firing.outcome === 'refused' ? { at: firing.at, code: firing.code, message: firing.message } : schedule.lastError,
    index: now.index,
  };
}

/** Returns the due times after `at` that have already fired, oldest first. Only the last `KEPT_FIRINGS` count. */
export function dueTimesAlreadyFired({ firings, firedEarly = [] }: Schedule, at: Timestamp): readonly Timestamp[] {
  const times = new Set(firedEarly);
  for (const { due, outcome } of firings) {
    if (due !== null && (outcome === 'fired' || outcome === 'buffered')) times.add(due);
  }
  return [...times]
    .filter((time) => time > at)
    .toSorted((a, b) => a - b)
    .slice(-KEPT_FIRINGS);
}

function count(counts: FiringCounts, firing: Firing): FiringCounts {
  switch (firing.outcome) {
    case 'buffered':
      return counts;
    case 'missed':
      return { ...counts, missed: counts.missed + firing.count };
    default:
      return { ...counts, [firing.outcome]: counts[firing.outcome] + 1 };
  }
}

/** Returns when the leader has to act on the schedule, or null for never. */
export function dueOf({ timing }: Schedule): Timestamp | null {
  switch (timing.state) {
    case 'unplanned':
      return 0;
    case 'planned':
      return timing.at;
    default:
      return null;
  }
}
