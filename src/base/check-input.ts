import { z } from 'zod';
import { areSimilar } from './are-similar.ts';
import { Rejection } from './errors.ts';
import { fieldPath } from './fields.ts';

type Issue = z.core.$ZodIssue;

/** No schema has more levels, so what is deeper is refused or ignored anyway. */
const DEPTH_MAX = 16;

const TYPE_NAMES: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  int: 'an integer',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
  record: 'an object',
};

/**
 * Checks input from outside against a schema.
 * @param explain returns a better error than the general one, or null
 * @throws Rejection `invalidRequest` or `unknownField` with the field at fault; only the first fault is reported
 */
export function checkInput<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  explain?: (issues: readonly Issue[]) => Rejection | null,
): z.output<Schema> {
  const proto = findProto(value, DEPTH_MAX);
  if (proto !== null) throw unknownField(proto);
  const result = schema.safeParse(value, { error: describeWrongType });
  if (result.success) return result.data;
  const { issues } = result.error;
  throw explain?.(issues) ?? toRejection(issues[0]);
}

/** Applies where the schema has no message of its own. Undefined keeps the library's message. */
function describeWrongType(issue: z.core.$ZodRawIssue): string | undefined {
  if ((issue.path ?? []).length === 0) return undefined;
  if (issue.input === undefined) return 'is required';
  const type = issue.code === 'invalid_type' ? TYPE_NAMES[issue.expected] : undefined;
  return type === undefined ? undefined : `must be ${type}`;
}

function toRejection(first: Issue | undefined): Rejection {
  if (first === undefined) return new Rejection('invalidRequest', 'the request is not valid');
  const issue = withinUnion(first);
  if (issue.code === 'unrecognized_keys') return unknownField([...issue.path, issue.keys[0] ?? '']);
  const field = fieldPath(issue.path);
  const message =
    issue.code === 'invalid_key' ? `the key ${issue.issues[0]?.message ?? 'is not valid'}` : issue.message;
  if (field === '') return new Rejection('invalidRequest', message);
  return new Rejection('invalidRequest', `${field}: ${message}`, { field });
}

/** Returns the error inside the union member that the client meant: it says more than "no member matches". */
function withinUnion(issue: Issue): Issue {
  if (issue.code !== 'invalid_union') return issue;
  const inside = issue.errors.flat().find(({ code, path }) => path.length > 0 || code === 'unrecognized_keys');
  return inside === undefined ? issue : withinUnion({ ...inside, path: [...issue.path, ...inside.path] });
}

function unknownField(path: readonly PropertyKey[]): Rejection {
  const field = fieldPath(path);
  return new Rejection('unknownField', `there is no field ${field}`, { field });
}

/** The path of a field `__proto__`, which JSON.parse treats as any other and a schema would drop silently. */
function findProto(value: unknown, depthLeft: number): readonly PropertyKey[] | null {
  if (typeof value !== 'object' || value === null || depthLeft === 0) return null;
  if (Object.hasOwn(value, '__proto__')) return ['__proto__'];
  const fields = value as Readonly<Record<PropertyKey, unknown>>;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const below = findProto(fields[key], depthLeft - 1);
    if (below !== null) return [key, ...below];
  }
  return null;
}

/**
 * For `checkInput`: reports an unknown field before any other fault, which it may have caused, and names the field that
 * was probably meant.
 */
export function misspeltField(schema: z.ZodType, issues: readonly Issue[]): Rejection | null {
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
