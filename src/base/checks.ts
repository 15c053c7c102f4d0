import { type GroupId, type Incarnation, isGroupId, isJobId, type JobId, type NodeId, type TokenId } from './ids.ts';
import { LIMITS } from './limits.ts';

/**
 * A type guard for a value from the log or from another process. The value's static type is derived from its check.
 * Unlike the schemas of the API, a check neither copies the value nor says what is wrong with it.
 *
 * Commands are checked although the API has validated them: their bytes come from disks and other members, and `apply`
 * must handle any input. Every replica has to refuse the same commands, so what an existing check accepts must never
 * change.
 *
 * Without `& object`, TypeScript infers the checks of a definition only after the callbacks that need their types.
 */
export type Check<Value = unknown> = ((value: unknown) => value is Value) & object;
/** The type of the values that a check accepts. */
export type Checked<One> = One extends Check<infer Value> ? Value : never;

/** The checks of an object's fields, by their names. */
export type Fields = Readonly<Record<string, Check>>;
/**
 * The type of an object whose fields pass these checks. Each field keeps the doc comment of its check, and is optional
 * if the check accepts `undefined`.
 */
export type Shape<All extends Fields> = Flat<
  { [Name in keyof All as undefined extends Checked<All[Name]> ? never : Name]: Checked<All[Name]> } & {
    [Name in keyof All as undefined extends Checked<All[Name]> ? Name : never]?: Exclude<Checked<All[Name]>, undefined>;
  }
>;
type Flat<Value> = { readonly [Name in keyof Value]: Value[Name] };
/** One check for each field of a type that is declared elsewhere, so that no field is forgotten. */
export type ChecksOf<Value> = { readonly [Name in keyof Value]-?: Check<Value[Name]> };

/** The last moment that a Date can represent. */
const MAX_TIMESTAMP = 8.64e15;
const MAX_ID_LENGTH = 128;

export const isBoolean = (value: unknown): value is boolean => typeof value === 'boolean';
export const isAmount = (value: unknown): value is number => Number.isFinite(value);
export const isInteger = (value: unknown): value is number => Number.isSafeInteger(value);
export const isCount = (value: unknown): value is number => isInteger(value) && value >= 0;
export const isPositive = (value: unknown): value is number => isInteger(value) && value > 0;
export const isTime = (value: unknown): value is number => isAmount(value) && value >= 0 && value <= MAX_TIMESTAMP;

export const isString = (value: unknown): value is string => typeof value === 'string';
export const isName = textUpTo(LIMITS.nameLength);
export const isId = (value: unknown): value is string =>
  isString(value) && value.length <= MAX_ID_LENGTH && value !== '';
/** Checks a part of a record's key. Keys join their parts with blanks, so a part must contain none. */
export const isKeyPart = where(isId, (id) => !id.includes(' '));

export const isNodeId = isId as Check<NodeId>;
export const isIncarnation = isId as Check<Incarnation>;
export const isTokenId = isId as Check<TokenId>;
/** Accepts a job id of any form, which is enough for an id that is only looked up. */
export const isAnyJobId = isId as Check<JobId>;
export const isAnyGroupId = isId as Check<GroupId>;
/** Accepts only a well-formed job id, which is required if a record will be stored under the id. */
export const isNewJobId = (value: unknown): value is JobId => isString(value) && isJobId(value);
export const isNewGroupId = (value: unknown): value is GroupId => isString(value) && isGroupId(value);

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns a check for values that pass `check` and also meet a condition. */
export function where<Value>(check: Check<Value>, condition: (value: Value) => boolean): Check<Value> {
  return (value): value is Value => check(value) && condition(value);
}

export function positiveUpTo(max: number): Check<number> {
  return (value): value is number => isPositive(value) && value <= max;
}

export function textUpTo(maxLength: number): Check<string> {
  return (value): value is string => isString(value) && value.length <= maxLength;
}

export function matching(pattern: RegExp): Check<string> {
  return (value): value is string => isString(value) && pattern.test(value);
}

/** Returns a check that accepts only these constants. */
export function oneOf<const Values extends readonly unknown[]>(...values: Values): Check<Values[number]> {
  const known = new Set(values);
  return (value): value is Values[number] => known.has(value);
}

/** Returns a check for values that pass at least one of the checks. */
export function anyOf<All extends readonly Check[]>(...checks: All): Check<Checked<All[number]>> {
  return (value): value is Checked<All[number]> => checks.some((check) => check(value));
}

export function orNull<Value>(check: Check<Value>): Check<Value | null> {
  return (value): value is Value | null => value === null || check(value);
}

export function optional<Value>(check: Check<Value>): Check<Value | undefined> {
  return (value): value is Value | undefined => value === undefined || check(value);
}

export function listOf<Item>(maxLength: number, check: Check<Item>): Check<readonly Item[]> {
  return (value): value is readonly Item[] =>
    Array.isArray(value) && value.length <= maxLength && value.every((item) => check(item));
}

/** Returns a check for objects with any field names, whose values all pass `check`. */
export function recordOf<Part>(check: Check<Part>): Check<Readonly<Record<string, Part>>> {
  return (value): value is Record<string, Part> => isObject(value) && Object.values(value).every((part) => check(part));
}

/** Returns a check for objects whose named fields pass their checks. Further fields are ignored. */
export function shape<All extends Fields>(fields: All): Check<Shape<All>> {
  const entries = Object.entries(fields);
  return (value): value is Shape<All> => {
    if (!isObject(value)) return false;
    for (const [name, check] of entries) if (!check(value[name])) return false;
    return true;
  };
}

/** Returns fields with these names that all have the same check. */
export function eachOf<Name extends string, One extends Check>(names: readonly Name[], check: One): Record<Name, One> {
  return Object.fromEntries(names.map((name) => [name, check])) as Record<Name, One>;
}

/** Returns a check for objects that have only the named fields, any of which may be absent. */
export function partialShape<All extends Fields>(fields: All): Check<Partial<Shape<All>>> {
  return (value): value is Partial<Shape<All>> =>
    isObject(value) &&
    Object.entries(value).every(([name, part]) => Object.hasOwn(fields, name) && fields[name]?.(part) === true);
}

/** The member of a tagged union that has this `kind` and these fields. */
export type Variant<Kind, All extends Fields> = Flat<{ kind: Kind } & Shape<All>>;
type Variants<Kinds extends Readonly<Record<string, Fields>>> = {
  [Kind in keyof Kinds]: Variant<Kind, Kinds[Kind]>;
}[keyof Kinds];

/** Returns a check for a tagged union: an object whose `kind` says which other fields it has. */
export function variants<Kinds extends Readonly<Record<string, Fields>>>(kinds: Kinds): Check<Variants<Kinds>> {
  const checks = new Map<unknown, Check>(Object.entries(kinds).map(([kind, fields]) => [kind, shape(fields)]));
  return (value): value is Variants<Kinds> => isObject(value) && checks.get(value['kind'])?.(value) === true;
}
