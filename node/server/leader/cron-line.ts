import { Cron } from 'croner';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { createLru } from '../../platform/lru.ts';

/**
 * A parsed cron expression in a time zone. It is not part of the replicated state, because time zone rules come with
 * the program and differ between its versions.
 */
export interface CronLine {
  /** Returns the first time later than `after`, or null if there is none. */
  next(after: Timestamp): Timestamp | null;
  /** Returns the last time at or before `until`, or null if there is none. */
  last(until: Timestamp): Timestamp | null;
}

const CACHED_LINES = 1000;
const NICKNAME = /^@[a-z]+$/i;
const FIELDS_MIN = 5;
const FIELDS_MAX = 7;

/** Parses cron lines, and caches the most recently used ones. */
export class CronLines {
  readonly #cache = createLru<string, CronLine>(CACHED_LINES);

  /** @throws Rejection `invalidCron`, `unknownTimeZone` */
  read(cron: string, timeZone: string): CronLine {
    const key = `${timeZone} ${cron}`;
    const line = this.#cache.get(key) ?? readLine(cron, timeZone);
    this.#cache.set(key, line);
    return line;
  }

  /** @throws Rejection as `read` does, and `cronNeverFires` */
  expectToFire(cron: string, timeZone: string, after: Timestamp): void {
    if (this.read(cron, timeZone).next(after) !== null) return;
    throw new Rejection('cronNeverFires', `cron: ${JSON.stringify(cron)} matches no future time`, {
      field: 'cron',
    });
  }
}

function readLine(cron: string, timeZone: string): CronLine {
  expectTimeZone(timeZone);
  const line = parse(cron, timeZone);
  let cached: { readonly after: Timestamp; readonly next: Timestamp | null } | null = null;
  return {
    next(after) {
      // The last result is cached, because many schedules with one line are due at once.
      if (cached?.after !== after) cached = { after, next: line.nextRun(new Date(after))?.getTime() ?? null };
      return cached.next;
    },
    last: (until) =>
      line
        .previousRuns(1, new Date(until + 1))
        .at(0)
        ?.getTime() ?? null,
  };
}

function parse(cron: string, timezone: string): Cron {
  if (cron.length > LIMITS.cronLength) {
    throw new Rejection('invalidCron', `cron: at most ${LIMITS.cronLength} characters`, {
      field: 'cron',
      limit: { name: 'cronLength', value: LIMITS.cronLength },
    });
  }
  // Check the number of fields first, because the parser would also accept a date, for a single run.
  const fields = cron.trim().split(/\s+/);
  const isLine = fields.length >= FIELDS_MIN && fields.length <= FIELDS_MAX;
  if (!isLine && !NICKNAME.test(cron.trim())) throw invalid(cron, 'expected five, six or seven fields');
  try {
    return new Cron(cron.trim(), { timezone, domAndDow: daysMustBothMatch(fields) });
  } catch (error) {
    throw invalid(cron, error instanceof Error ? error.message.replace(/^CronPattern: /, '') : 'it cannot be parsed');
  }
}

/**
 * Returns whether a day must match both the day of the month and the day of the week. This is the rule of Vixie cron:
 * the two fields are alternatives only if both are restricted, and a field that begins with a star counts as not
 * restricted, even with a step. The parser by itself applies that only to a lone star.
 */
function daysMustBothMatch(fields: readonly string[]): boolean {
  const seconds = fields.length === FIELDS_MIN ? 0 : 1;
  return [fields[seconds + 2], fields[seconds + 4]].some((days) => days?.startsWith('*') === true);
}

function invalid(cron: string, why: string): Rejection {
  return new Rejection('invalidCron', `cron: ${JSON.stringify(cron)} is not a valid cron expression: ${why}`, {
    field: 'cron',
  });
}

/** Requires a name, because a fixed offset is wrong for half of the year in most places. */
function expectTimeZone(timeZone: string): void {
  if (/^[A-Za-z]/.test(timeZone) && isKnown(timeZone)) return;
  throw new Rejection(
    'unknownTimeZone',
    `timeZone: there is no time zone ${JSON.stringify(timeZone)}; use a name such as "Europe/Stockholm" or "UTC"`,
    { field: 'timeZone' },
  );
}

function isKnown(timeZone: string): boolean {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone !== '';
  } catch {
    // The constructor throws for a time zone that it does not know.
    return false;
  }
}
