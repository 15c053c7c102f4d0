// Anyone who may read a job can read its spec, so private variables reach it in secrets, each on lines of its own.
import type { CiVariable } from './variables.ts';

/**
 * The prefix of a secret's line that must not be masked in logs. The masker then looks for the line with this prefix,
 * and never finds it, because the job's script strips the prefix from the value.
 */
export const UNMASKED_LINE = '\u0001';

/** Where a private value is stored. `lines` is null if the value is the whole secret. Lines count from 0. */
export interface SecretLocation {
  readonly secret: string;
  readonly lines: { readonly first: number; readonly count: number } | null;
}

/** Returns the variable with its value replaced by a reference to a secret: `SECRET` or `SECRET:FIRST:COUNT`. */
export function storedAt(variable: CiVariable, { secret, lines }: SecretLocation): CiVariable {
  const value = lines === null ? secret : `${secret}:${lines.first}:${lines.count}`;
  return { ...variable, private: true, stored: true, value };
}

/** Parses the reference that `storedAt` has put into the value of a variable. */
export function secretLocationOf({ value }: CiVariable): SecretLocation {
  const [secret = '', first, count] = value.split(':');
  return { secret, lines: first === undefined ? null : { first: Number(first), count: Number(count) } };
}
