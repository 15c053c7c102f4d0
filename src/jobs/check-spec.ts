import type { z } from 'zod';
import { Rejection } from '../base/errors.ts';
import { fieldPath } from '../base/fields.ts';
import { type BatchLineSpec, batchLineSchema } from './batch-line.ts';
import { expectWaitsForInputs } from './files.ts';
import { expectIsolationFits } from './isolation.ts';
import { jobSpecSchema, type JobSpec } from './spec.ts';

/**
 * Validates a job spec that a client sent, and reports the first error only.
 * @throws Rejection `invalidRequest` or `unknownField`, each with the path of the field
 */
export function checkJobSpec(input: unknown): JobSpec {
  const spec = checkSpec(jobSpecSchema, input);
  expectWaitsForInputs(spec);
  expectIsolationFits(spec);
  return spec;
}

/** Validates a line of a batch, which may have a `ref` and refer to earlier lines. */
export function checkBatchLine(input: unknown): BatchLineSpec {
  return checkSpec(batchLineSchema, input);
}

function checkSpec<Schema extends z.ZodType>(schema: Schema, input: unknown): z.output<Schema> {
  refuseProto(input);
  const result = schema.safeParse(input);
  if (result.success) return result.data;
  const [first] = result.error.issues;
  if (first === undefined) throw new Rejection('invalidRequest', 'the job spec is not valid');
  refuseNames(result.error.issues);
  const issue = withinUnion(first);
  if (issue.code === 'unrecognized_keys') throw unknownField([...issue.path, issue.keys[0] ?? '']);
  const field = fieldPath(issue.path);
  if (issue.code === 'invalid_key') {
    throw new Rejection('invalidRequest', `${field}: the key ${issue.issues[0]?.message ?? 'is not valid'}`, { field });
  }
  if (field === '') throw new Rejection('invalidRequest', `the job spec: ${issue.message}`);
  throw new Rejection('invalidRequest', `${field}: ${issue.message}`, { field });
}

/** Only lines of a batch may use `ref`. Saying so helps more than reporting that the job id is missing. */
function refuseNames(issues: readonly z.core.$ZodIssue[]): void {
  for (const issue of issues) {
    if (issue.code !== 'unrecognized_keys' || !issue.keys.includes('ref')) continue;
    const field = fieldPath([...issue.path, 'ref']);
    throw new Rejection('unknownField', `${field}: only lines of a batch can be named by ref; use the id of a job`, {
      field,
    });
  }
}

/** Returns the error inside the union member that the client meant: it says more than "no member matches". */
function withinUnion(issue: z.core.$ZodIssue): z.core.$ZodIssue {
  if (issue.code !== 'invalid_union') return issue;
  const inside = issue.errors.flat().find(({ code, path }) => path.length > 0 || code === 'unrecognized_keys');
  return inside === undefined ? issue : withinUnion({ ...inside, path: [...issue.path, ...inside.path] });
}

function unknownField(path: readonly PropertyKey[]): Rejection {
  const field = fieldPath(path);
  return new Rejection('unknownField', `there is no field ${field}`, { field });
}

/** JSON.parse treats `__proto__` as an ordinary field, and the schema would drop it silently. */
function refuseProto(input: unknown, path: readonly string[] = []): void {
  if (typeof input !== 'object' || input === null) return;
  if (Object.hasOwn(input, '__proto__')) throw unknownField([...path, '__proto__']);
  if (path.length > 0) return;
  const { env, labels, resources } = input as Readonly<Record<string, unknown>>;
  refuseProto(env, ['env']);
  refuseProto(labels, ['labels']);
  refuseProto(resources, ['resources']);
  if (typeof resources === 'object' && resources !== null && 'custom' in resources) {
    refuseProto(resources.custom, ['resources', 'custom']);
  }
}
