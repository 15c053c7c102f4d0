import { isGroupId, isJobId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';

/**
 * Checks of the form of values from the log. The edge has validated all of them before, but the bytes come from disks
 * and from other members, and apply must be total: every replica has to refuse the same commands.
 */
export type Check = (value: unknown) => boolean;
type Fields = Readonly<Record<string, unknown>>;
/** One check for each field, so that none is forgotten. */
export type ChecksOf<Value> = { readonly [Name in keyof Value]-?: Check };

/** The last moment that a Date can represent. */
const MAX_TIMESTAMP = 8.64e15;
const MAX_ID_LENGTH = 128;

export const isTime = (value: unknown): value is number =>
  typeof value === 'number' && value >= 0 && value <= MAX_TIMESTAMP;
export const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
export const isPositive: Check = (value) => Number.isSafeInteger(value) && (value as number) > 0;
export const isInteger: Check = (value) => Number.isSafeInteger(value);
export const isAmount: Check = (value) => typeof value === 'number' && Number.isFinite(value);
export const isString: Check = (value) => typeof value === 'string';
export const isId: Check = (value) => typeof value === 'string' && value.length <= MAX_ID_LENGTH && value !== '';
export const isName = textOf(LIMITS.nameLength);
/** Keys of records join several of these with a blank. */
export const isKeyPart: Check = (value) => isId(value) && !(value as string).includes(' ');
/** A command that creates a job or a group chooses its id, which must have the form of one. */
export const isNewJobId: Check = (value) => typeof value === 'string' && isJobId(value);
export const isNewGroupId: Check = (value) => typeof value === 'string' && isGroupId(value);

/** A positive number up to a limit. */
export function positiveUpTo(max: number): Check {
  return (value) => isPositive(value) && (value as number) <= max;
}

export function textOf(maxLength: number): Check {
  return (value) => typeof value === 'string' && value.length <= maxLength;
}

export function oneOf(...values: readonly unknown[]): Check {
  const known = new Set(values);
  return (value) => known.has(value);
}

export function orNull(check: Check): Check {
  return (value) => value === null || check(value);
}

export function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

export function listOf(maxLength: number, check: Check): Check {
  return (value) => Array.isArray(value) && value.length <= maxLength && value.every((part) => check(part));
}

/** An object with any names. */
export function recordOf(check: Check): Check {
  return (value) => isObject(value) && Object.values(value).every((part) => check(part));
}

/** An object whose named fields pass; further fields are ignored. */
export function shape(checks: Readonly<Record<string, Check>>): Check {
  const fields = Object.entries(checks);
  return (value) => {
    if (!isObject(value)) return false;
    for (const [name, check] of fields) if (!check(value[name])) return false;
    return true;
  };
}

/** An object that has only named fields, any of which may be absent. */
export function partialShape(checks: Readonly<Record<string, Check>>): Check {
  return (value) =>
    isObject(value) &&
    Object.entries(value).every(([name, part]) => Object.hasOwn(checks, name) && checks[name]?.(part) === true);
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
