import { z } from 'zod';
import { textWithoutNul, variableName } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import type { Timestamp } from '../base/time.ts';

/** A value that jobs of one project get as an environment variable with this name. */
export interface Secret {
  readonly project: string;
  readonly name: string;
  /**
   * The value, encrypted by the node that received it. Null: it was encrypted with a key that this cluster does not
   * have, so it must be set again.
   */
  readonly sealed: string | null;
  /**
   * Set if the secret holds private variables of one pipeline, or a variable of the pipeline settings. The secret then
   * changes only together with that pipeline or those settings.
   */
  readonly partOf?: 'pipeline' | 'settings';
  /**
   * Set if an administrator created the secret in the project of pools. Only administrators can change it, and no job
   * gets it.
   */
  readonly forPools?: true;
  readonly createdAt: Timestamp;
  readonly changedAt: Timestamp;
}

/**
 * The minimum length of a masked value. A shorter one would often occur in logs by chance, so masking it would hide
 * unrelated text and reveal the value.
 */
export const MASKED_BYTES_MIN = 8;

export const secretName = variableName
  // The name is used in paths and lists, so it allows fewer characters than other variable names.
  .regex(/^[A-Za-z_][A-Za-z0-9_.-]*$/, 'must be a name of letters, digits and ._-')
  .max(LIMITS.secretNameLength)
  .refine(
    (name) => name !== '__proto__' && !name.startsWith('QUORATE_'),
    'must not be a reserved name: __proto__ or QUORATE_…',
  );

export const secretNames = z
  .array(secretName)
  .max(LIMITS.jobSecrets)
  .refine((names) => new Set(names).size === names.length, 'must not list a secret twice');

/** The value of a secret that need not be masked. */
export const unmaskedSecretValue = textWithoutNul.refine(
  (value) => bytesOf(value) <= LIMITS.secretBytes,
  `must have at most ${LIMITS.secretBytes} bytes (secretBytes)`,
);

export const secretValue = unmaskedSecretValue.refine(
  (value) => maskedLines(value).length > 0,
  `must have a line of at least ${MASKED_BYTES_MIN} bytes: a shorter one cannot be masked in logs`,
);

/** Returns the lines of a value that are masked wherever they occur in a log. */
export function maskedLines(value: string): readonly string[] {
  return value.split(/[\r\n]+/).filter((line) => bytesOf(line) >= MASKED_BYTES_MIN);
}

/** Returns the key of a secret. Keys are unique, because neither part contains a space. */
export function secretKey({ project, name }: Pick<Secret, 'project' | 'name'>): string {
  return `${project} ${name}`;
}

function bytesOf(value: string): number {
  return new TextEncoder().encode(value).length;
}

/** Whether the name is reserved for a private variable in the pipeline settings of a project. */
export function isSecretOfVariable(name: string): boolean {
  return /^PIPELINE_(?:PROTECTED|VARIABLE)_/.test(name);
}

export function isSecretOfProtectedVariable(name: string): boolean {
  return name.startsWith('PIPELINE_PROTECTED_');
}
