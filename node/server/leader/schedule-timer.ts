import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { Rejection, type RejectionCode } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { ScopedName } from '../../../src/projects/project-names.ts';
import { nameOfSchedule, type Schedule } from '../../../src/schedules/schedule.ts';
import { type Command, nameAtLevel } from '../../../src/state/index.ts';
import { schedulesDue } from '../../../src/state/member.ts';
import { newId } from '../../platform/new-id.ts';
import type { Member } from '../member/member.ts';
import type { CronLine, CronLines } from './cron-line.ts';
import { DueTimer } from './due-timer.ts';
import { LEADER_TIMES } from './limits.ts';

export interface ScheduleTimerDependencies {
  readonly lines: CronLines;
  /** Throws a Fault while a node has no memory for more jobs. */
  readonly room: { expectRoom(): void };
}

export interface ScheduleTimerOptions {
  /** The number of schedules in one proposal. */
  readonly firingsPerRound: number;
  /** The number of missed times that one round counts. */
  readonly missedPerRound: number;
}

interface Round {
  readonly now: Timestamp;
  /** How many missed times of schedules may still be counted in this round. */
  readonly budget: { left: number };
  /** Lets the event loop run when this round has used up its time slice. */
  readonly yieldToEventLoop: () => Promise<void>;
}

interface PassedTimes {
  readonly latest: Timestamp;
  readonly next: Timestamp | null;
  readonly missed: Extract<Command, { kind: 'fireSchedule' }>['missed'];
}

const PAUSES_MS = { failed: LEADER_TIMES.retryPauseMs, noRoom: LEADER_TIMES.roomPauseMs } as const;

/**
 * Proposes to fire the schedules that are due, and computes the next time of each. Only one round runs at a time. A
 * firing is applied only if its time is still the due one, so a firing that two leaders propose happens once.
 */
export function createScheduleTimer(
  member: Member,
  dependencies: ScheduleTimerDependencies,
  options: ScheduleTimerOptions,
): DueTimer {
  const { replica, clock, logger } = member;
  async function run(stopped: AbortSignal): Promise<void> {
    const outcome = await fireDue(member, dependencies, options, stopped).catch((error: unknown) => {
      if (!stopped.aborted) logger.warn({ err: error }, 'could not fire due schedules; trying again');
      return 'failed' as const;
    });
    if (outcome !== 'done') await sleep(PAUSES_MS[outcome]);
  }
  return new DueTimer({ clock, nextDue: () => replica.state.schedulesDue.first()?.at ?? null, run });
}

/**
 * Proposes one round of firings. Returns `failed` if a command was refused, because a clock went back or another leader
 * was faster.
 */
async function fireDue(
  { replica, clock, logger }: Member,
  { lines, room }: ScheduleTimerDependencies,
  { firingsPerRound, missedPerRound }: ScheduleTimerOptions,
  stopped: AbortSignal,
): Promise<'done' | 'failed' | 'noRoom'> {
  const now = clock.now();
  const round = { now, budget: { left: missedPerRound }, yieldToEventLoop: yieldBySlice() };
  const commands: Command[] = [];
  for (const schedule of schedulesDue(replica.state, now, firingsPerRound)) {
    const name = nameAtLevel(replica.state, nameOfSchedule(schedule));
    const command = await proposalFor({ ...schedule, ...name }, lines, round);
    if (command !== null) commands.push(command);
    await round.yieldToEventLoop();
  }
  if (stopped.aborted || commands.length === 0) return 'done';
  try {
    if (commands.some(({ kind }) => kind === 'fireSchedule')) room.expectRoom();
  } catch (error) {
    // The delayed schedules count as late when they fire.
    logger.warn({ err: error }, 'due schedules are delayed: a node has no memory for their jobs');
    return 'noRoom';
  }
  const results = await replica.propose(SYSTEM, commands);
  return results.every(({ ok }) => ok) ? 'done' : 'failed';
}

/**
 * Returns a function that lets the event loop run once a time slice is used up, because evaluating cron lines takes
 * time.
 */
function yieldBySlice(): () => Promise<void> {
  let begunAt = performance.now();
  return async () => {
    if (performance.now() - begunAt < LEADER_TIMES.cronSliceMs) return;
    await new Promise((resolve) => setImmediate(resolve));
    begunAt = performance.now();
  };
}

/** Returns the command to propose for a schedule, or null when nothing is due. */
async function proposalFor(schedule: Schedule & ScopedName, lines: CronLines, round: Round): Promise<Command | null> {
  const { timing, cron, timeZone } = schedule;
  let line: CronLine;
  try {
    line = lines.read(cron, timeZone);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    return planUnreadable(schedule, error.code, error.message);
  }
  if (timing.state === 'unplanned') {
    const { after } = timing;
    return { kind: 'planSchedule', ...nameAndRevision(schedule), after, next: line.next(after), problem: null };
  }
  if (timing.state !== 'planned' || timing.at > round.now) return null;
  const { latest, next, missed } = await countPassedTimes(line, timing.at, round);
  const job = newId() as JobId;
  return { kind: 'fireSchedule', ...nameAndRevision(schedule), due: timing.at, latest, next, missed, job };
}

/**
 * Returns the command that records the problem of a schedule whose cron line cannot be read. The version that accepted
 * the line may have known other time zones than this version. The schedule does not fire until it is set again.
 */
function planUnreadable(schedule: Schedule & ScopedName, code: RejectionCode, message: string): Command | null {
  const { timing } = schedule;
  if (timing.state !== 'unplanned' && timing.state !== 'planned') return null;
  const after = timing.state === 'unplanned' ? timing.after : timing.at;
  return { kind: 'planSchedule', ...nameAndRevision(schedule), after, next: null, problem: { code, message } };
}

function nameAndRevision({ name, project, revision }: Schedule & ScopedName) {
  return { name, ...(project !== undefined && { project }), revision };
}

/**
 * Returns the last time of a cron line from `due` until now, the number of times before it, and the next one after it.
 */
async function countPassedTimes(
  line: CronLine,
  due: Timestamp,
  { now, budget, yieldToEventLoop }: Round,
): Promise<PassedTimes> {
  let latest = due;
  let count = 0;
  let next = line.next(due);
  while (next !== null && next <= now && budget.left > 0) {
    budget.left -= 1;
    latest = next;
    count += 1;
    next = line.next(latest);
    await yieldToEventLoop();
  }
  if (next === null || next > now) return { latest, next, missed: { count, of: 'exact' } };
  const last = Math.max(line.last(now) ?? next, next);
  return { latest: last, next: line.next(last), missed: { count: count + 1, of: 'atLeast' } };
}
