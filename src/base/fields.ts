import { z } from 'zod';
import { Rejection } from './errors.ts';
import { isGroupId, isJobId } from './ids.ts';
import { LIMITS } from './limits.ts';
import { normalizeTime } from './normalize-time.ts';

/** Schemas for the fields of a job spec, which all other kinds of input reuse for the same kinds of values. */

/**
 * Returns the schema of a string that is validated by a parser, whose error message is reported.
 * @param fault checks the parsed value further, and returns a message or null
 */
export function stringParsedBy<Value>(
  read: (text: string) => Value,
  fault: (value: Value) => string | null = () => null,
) {
  return z.string().superRefine((written, context) => {
    try {
      const message = fault(read(written));
      if (message !== null) context.addIssue({ code: 'custom', message });
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      context.addIssue({ code: 'custom', message: error.message });
    }
  });
}

/**
 * A string that can be encoded as UTF-8. An unpaired surrogate cannot, and would silently become another character.
 */
export const wellFormed = z.string().refine((value) => value.isWellFormed(), 'must not contain an unpaired surrogate');
export const textWithoutNul = wellFormed.refine((value) => !value.includes('\0'), 'must not contain NUL');

/** A name for display, or a short value of any form. */
export const shortText = textWithoutNul.max(LIMITS.nameLength);
export const labelValue = wellFormed.max(LIMITS.nameLength);
/** A program and its arguments. */
export const commandWords = z.array(textWithoutNul).max(LIMITS.commandArguments);

/**
 * The name of an environment variable, as Kubernetes allows it. Names such as `discovery.type` are valid, because
 * some programs read them although shells cannot.
 */
export const variableName = z
  .string()
  .regex(/^[ -<>-~]+$/, 'must be the name of a variable: printable ASCII characters without "="');

export const envVariablesSchema = z
  .record(variableName, textWithoutNul)
  .refine((env) => Object.keys(env).length <= LIMITS.envVariables, `at most ${LIMITS.envVariables} variables`);

/** A name that may be part of keys and labels. */
export const identifier = z
  .string()
  .regex(/^[A-Za-z0-9][A-Za-z0-9._/-]{0,127}$/, 'must be a name of letters, digits and ._/-');

const NOT_A_TIME = 'must be a valid time with an offset, such as 2030-01-31T08:00:00Z or "2030-01-31 09:00 +0100"';

/** A time that a person may have typed. The result has the form of RFC 3339, so every version can read it. */
export const givenTime = z
  .string()
  .overwrite(normalizeTime)
  .check(z.iso.datetime({ offset: true, error: NOT_A_TIME }));

export const jobReference = z.string().refine(isJobId, 'must be the id of a job: a UUID in lower case');
export const groupReference = z.string().refine(isGroupId, 'must be the id of a group: a UUID in lower case');

/** Formats the path of a field, for example `resources.memory` or `command[0]`. */
export function fieldPath(path: readonly PropertyKey[]): string {
  let text = '';
  for (const part of path) {
    if (typeof part === 'number') text += `[${part}]`;
    else text += text === '' ? String(part) : `.${String(part)}`;
  }
  return text;
}

const PORT_MAX = 65_535;

export const tcpPort = z.int().min(1).max(PORT_MAX);
