import { z } from 'zod';
import { Rejection } from './errors.ts';
import { fieldPath } from './fields.ts';

/**
 * For `checkInput`: reports an unknown field before any other fault, which it may have caused, and names the field that
 * was probably meant.
 */
export function misspeltField(schema: z.ZodType, issues: readonly z.core.$ZodIssue[]): Rejection | null {
  const issue = issues.find((one) => one.code === 'unrecognized_keys');
  if (issue === undefined) return null;
  const [given = ''] = issue.keys;
  const field = fieldPath([...issue.path, given]);
  const known = fieldsAt(schema, issue.path);
  // A field of another member of a union is spelt correctly.
  const meant = known.includes(given) ? undefined : known.find((name) => areSimilar(name, given));
  return new Rejection(
    'unknownField',
    `there is no field ${field}${meant === undefined ? '' : `; did you mean ${meant}?`}`,
    { field },
  );
}

function fieldsAt(schema: z.core.$ZodType | undefined, path: readonly PropertyKey[]): string[] {
  const [first, ...rest] = path;
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault) return fieldsAt(schema.unwrap(), path);
  if (schema instanceof z.ZodUnion) return schema.options.flatMap((option) => fieldsAt(option, path));
  if (schema instanceof z.ZodArray) return fieldsAt(schema.element, rest);
  if (!(schema instanceof z.ZodObject)) return [];
  const shape: z.core.$ZodShape = schema.shape;
  return first === undefined ? Object.keys(shape) : fieldsAt(shape[String(first)], rest);
}

/** Apart from case and separators, they differ in one short run of letters. */
function areSimilar(known: string, given: string): boolean {
  const [a, b] = [plain(known), plain(given)];
  const shorter = Math.min(a.length, b.length);
  let same = 0;
  while (same < shorter && a[same] === b[same]) same += 1;
  for (let back = 1; same < shorter && a.at(-back) === b.at(-back); back += 1) same += 1;
  return Math.max(a.length, b.length) - same <= (shorter <= 3 ? 1 : Math.max(2, Math.floor(shorter / 2.5)));
}

function plain(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}
