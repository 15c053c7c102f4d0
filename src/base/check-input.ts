import { z } from 'zod';
import { areSimilar } from './are-similar.ts';
import { Rejection } from './errors.ts';
import { fieldPath } from './fields.ts';

type Issue = z.core.$ZodIssue;

/**
 * The depth to which input is searched for `__proto__`. No schema is deeper, so deeper fields are refused or ignored.
 */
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

/** Returns the message for an issue that has none from its schema, or undefined to keep the library's message. */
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

/**
 * Returns the path of a field named `__proto__`, or null. JSON.parse accepts such a field like any other, and a schema
 * would drop it silently.
 */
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
 * Returns the rejection for an unknown field, with the name that was probably meant, or null if all fields are known.
 * As the `explain` of `checkInput`, it reports an unknown field before other faults, which that field may have caused.
 */
export function misspeltField(schema: z.ZodType, issues: readonly Issue[]): Rejection | null {
  const issue = issues.find((other) => other.code === 'unrecognized_keys');
  if (issue === undefined) return null;
  const [given = ''] = issue.keys;
  const field = fieldPath([...issue.path, given]);
  const known = fieldsAt(schema, issue.path);
  // A field that belongs to another member of a union is spelt correctly, so it gets no suggestion.
  const meant = known.includes(given) ? undefined : known.find((name) => areSimilar(name, given));
  const suggestion = meant === undefined ? '' : `; did you mean ${meant}?`;
  return new Rejection('unknownField', `there is no field ${field}${suggestion}`, { field });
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
