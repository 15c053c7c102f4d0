import { RE2JS } from 're2js';
import { z } from 'zod';

// Every scalar arrives as text, because Marathon also accepts numbers and booleans in quotes.

export const text = z.string('must be text');

export const flag = z.stringbool({
  truthy: ['true', 'yes', 'on'],
  falsy: ['false', 'no', 'off'],
  error: 'must be true or false',
});

/** Returns the schema of a whole number written as text, such as `1_000`. Both bounds are inclusive. */
export function integerSchema(min: number, max = Infinity): z.ZodType<number> {
  return numberLike(/^\d[\d_]*$/, 'a whole number', min, max);
}

export function decimalSchema(min: number, max: number): z.ZodType<number> {
  return numberLike(/^\d*\.?\d+$/, 'a number', min, max);
}

function numberLike(form: RegExp, what: string, min: number, max: number): z.ZodType<number> {
  const message = `must be ${what} ${max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`}`;
  return z
    .string(message)
    .regex(form, message)
    .transform((digits) => Number(digits.replaceAll('_', '')))
    .pipe(z.number().min(min, message).max(max, message));
}

/**
 * Returns the schema of a time in the past, written as an instant or as a negative duration from `now`. It yields
 * milliseconds since 1970, and 0 if the field is absent.
 */
export function pastTimeSchema(now: number): z.ZodType<number> {
  const message = 'must be in the past: an instant as 2026-03-14T09:00:00Z, or a negative duration as -PT1H or -P30D';
  const parse = (value: string): number =>
    /^[+-]?P/i.test(value)
      ? now + Temporal.Duration.from(value).total('milliseconds')
      : Temporal.Instant.from(value).epochMilliseconds;
  return parsedBy(parse, message).pipe(z.number().max(now, message)).default(0);
}

/**
 * The schema of a regular expression of Java, which yields a function that tests a whole name. RE2 understands Java's
 * `(?i)` and `\Q` but no lookarounds, so a pattern that RE2 rejects is compiled as JavaScript.
 */
export const regex = parsedBy((source): ((name: string) => boolean) => {
  try {
    const pattern = RE2JS.compile(source);
    return (name) => pattern.matches(name);
  } catch {
    const pattern = new RegExp(`^(?:${source})$`, 'u');
    return (name) => pattern.test(name);
  }
}, 'must be a regular expression of RE2 or JavaScript');

function parsedBy<Value>(parse: (value: string) => Value, message: string): z.ZodType<Value> {
  return z.string(message).transform((value, context) => {
    try {
      return parse(value);
    } catch {
      context.addIssue(message);
      return z.NEVER;
    }
  });
}

/** Returns the schema of one alternative of a union, which is selected by its `type`. */
export function kind<const Type extends string, Shape extends z.ZodRawShape>(
  type: Type | readonly Type[],
  shape: Shape,
) {
  return z.strictObject({ type: z.literal([type].flat() as Type[]), ...shape });
}
