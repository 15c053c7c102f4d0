import type { z } from 'zod';
import { Rejection } from '../base/errors.ts';
import { fieldPath } from '../base/fields.ts';

/**
 * Checks input from outside against a schema.
 * @throws Rejection `invalidRequest` or `unknownField` with the field at fault; only the first fault is reported
 */
export function checkInput<Schema extends z.ZodType>(schema: Schema, value: unknown): z.output<Schema> {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  if (issue === undefined) throw new Rejection('invalidRequest', 'the request is not valid');
  const path = fieldPath(issue.path);
  if (issue.code === 'unrecognized_keys') {
    const field = fieldPath([...issue.path, issue.keys[0] ?? '']);
    throw new Rejection('unknownField', `there is no field ${field}`, { field });
  }
  const message = path === '' ? issue.message : `${path}: ${issue.message}`;
  throw new Rejection('invalidRequest', message, path === '' ? {} : { field: path });
}
