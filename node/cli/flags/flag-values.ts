import { parseDuration } from '../../../src/base/units.ts';
import { UsageError } from '../../client/usage-error.ts';

/** In milliseconds. @throws UsageError */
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
