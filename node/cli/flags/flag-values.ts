import { normalizeTime } from '../../../src/base/normalize-time.ts';
import { parseDuration } from '../../../src/base/units.ts';
import { UsageError } from '../../client/usage-error.ts';

/**
 * Parses the value of a flag as a duration, and returns milliseconds.
 * @throws UsageError
 */
export function readDurationFlag(flag: string, text: string): number {
  try {
    return parseDuration(text);
  } catch {
    throw new UsageError(`${flag} must be a duration such as 90s, 10m or 1h, not ${text}`);
  }
}

type Defined<Fields> = { [Name in keyof Fields]?: Exclude<Fields[Name], undefined> };

/** Drops the fields whose flags were not given, so that the defaults of the node apply. */
export function omitUndefined<Fields extends object>(fields: Fields): Defined<Fields> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Defined<Fields>;
}

/**
 * Parses a time, or a duration before `now`, and returns the time in RFC 3339.
 * @throws UsageError
 */
export function readTimeFlag(flag: string, text: string | undefined, now: number): string | undefined {
  if (text === undefined) return undefined;
  const at = /^\d{4}-/.test(text) ? Date.parse(normalizeTime(text)) : now - readDurationFlag(flag, text);
  if (!Number.isFinite(at)) throw new UsageError(`${flag} must be a time such as 2030-01-31T08:00:00Z, or a duration`);
  return new Date(at).toISOString();
}
