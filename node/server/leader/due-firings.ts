import { Rejection, type RejectionCode } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { ScopedName } from '../../../src/projects/project-names.ts';
import type { Schedule } from '../../../src/schedules/schedule.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { newId } from '../../platform/new-id.ts';
import type { CronLine, CronLines } from '../cron/cron-line.ts';

/** How many missed times of schedules may still be counted in this round. */
export interface CountingBudget {
  left: number;
}

export interface Moment {
  readonly now: Timestamp;
  readonly budget: CountingBudget;
  /** Lets the event loop run when this round has used up its time slice. */
  readonly yieldToEventLoop: () => Promise<void>;
}

/** Returns the command to propose for a schedule, or null when nothing is due. */
export async function proposalFor(
  schedule: Schedule & ScopedName,
  lines: CronLines,
  moment: Moment,
): Promise<Command | null> {
  const { timing, cron, timeZone } = schedule;
  let line: CronLine;
  try {
    line = lines.read(cron, timeZone);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    return unreadable(schedule, error.code, error.message);
  }
  if (timing.state === 'unplanned') {
    const { after } = timing;
    return { kind: 'planSchedule', ...identityOf(schedule), after, next: line.next(after), problem: null };
  }
  if (timing.state !== 'planned' || timing.at > moment.now) return null;
  const { latest, next, missed } = await passed(line, timing.at, moment);
  const job = newId() as JobId;
  return { kind: 'fireSchedule', ...identityOf(schedule), due: timing.at, latest, next, missed, job };
}

/**
 * The cron line was valid for the program that accepted it, but not for this one, which may know other time zones. The
 * schedule does not fire until it is set again.
 */
function unreadable(schedule: Schedule & ScopedName, code: RejectionCode, message: string): Command | null {
  const { timing } = schedule;
  if (timing.state !== 'unplanned' && timing.state !== 'planned') return null;
  const after = timing.state === 'unplanned' ? timing.after : timing.at;
  return { kind: 'planSchedule', ...identityOf(schedule), after, next: null, problem: { code, message } };
}

function identityOf({ name, project, revision }: Schedule & ScopedName) {
  return { name, ...(project !== undefined && { project }), revision };
}

interface Passed {
  readonly latest: Timestamp;
  readonly next: Timestamp | null;
  readonly missed: Extract<Command, { kind: 'fireSchedule' }>['missed'];
}

/**
 * Returns the last time of a cron line from `due` until now, the number of times before it, and the next one after it.
 */
async function passed(line: CronLine, due: Timestamp, { now, budget, yieldToEventLoop }: Moment): Promise<Passed> {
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
