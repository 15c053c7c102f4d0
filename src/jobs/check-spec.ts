import { z } from 'zod';
import { checkInput, misspeltField } from '../base/check-input.ts';
import { Rejection } from '../base/errors.ts';
import { fieldPath, textWithoutNul } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { omitNullLists } from '../base/omit-null-lists.ts';
import { type BatchLineSpec, batchLineSchema } from './batch-line.ts';
import { expectInputsFit, inputsSchema, relativePathUpTo } from './files.ts';
import { expectIsolationFits } from './isolation.ts';
import { type JobSpec, jobSpecSchema, resourcesSchema } from './spec.ts';

const { command, env, workdir, inputs, outputs, constraints } = jobSpecSchema.shape;
const path = relativePathUpTo(LIMITS.treePathBytes);
/** Any name of a variable that an operating system accepts. */
const variableName = textWithoutNul.regex(/^[^=]+$/, 'must be the name of a variable, without "="');

/**
 * The job spec without the limits that only the HTTP API sets for its lists, paths and names of variables. The state
 * machine and the runners of all versions accept it. Actions of remote execution have such specs, so any job that the
 * API returns may have one. The caller limits its size.
 */
export const largeSpecSchema = jobSpecSchema
  .extend({
    command: z.array(textWithoutNul).describe(command.description ?? ''),
    env: replacing(env, z.record(variableName, textWithoutNul)),
    workdir: replacing(workdir, path),
    inputs: replacing(inputs, inputsSchema.extend({ folders: replacing(inputsSchema.shape.folders, z.array(path)) })),
    outputs: replacing(outputs, z.array(path)),
    constraints: replacing(constraints, z.array(constraints.unwrap().element)),
  })
  .meta({ title: 'SubmittedJobSpec' });

/**
 * Validates a job spec that a client sent, and reports the first error only.
 * @throws Rejection `invalidRequest` or `unknownField`, each with the path of the field
 */
export function checkJobSpec(input: unknown): JobSpec {
  const spec = checkInput(jobSpecSchema, input, explain);
  expectInputsFit(spec);
  expectIsolationFits(spec);
  return spec;
}

/** Validates a line of a batch, which may have a `ref` and refer to earlier lines. */
export function checkBatchLine(input: unknown): BatchLineSpec {
  omitNullLists(batchLineSchema, input);
  return checkInput(batchLineSchema, input, explain);
}

function explain(issues: readonly z.core.$ZodIssue[]): Rejection | null {
  for (const issue of issues) {
    if (issue.code !== 'unrecognized_keys' || !issue.keys.includes('ref')) continue;
    // Report the misplaced `ref`, which helps more than reporting that the job id is missing.
    const field = fieldPath([...issue.path, 'ref']);
    const message = `${field}: only lines of a batch can be named by ref; use the id of a job`;
    return new Rejection('unknownField', message, { field });
  }
  const [first] = issues;
  if (first?.code === 'invalid_type' && fieldPath(first.path) === 'command') {
    const message = `command: ${first.message}, as in ["sh", "-c", "make test"]`;
    return new Rejection('invalidRequest', message, { field: 'command' });
  }
  if (first?.code === 'unrecognized_keys') return misplacedResource(first) ?? misspeltField(jobSpecSchema, issues);
  if (first?.path.length !== 0) return null;
  return new Rejection('invalidRequest', `the job spec: ${first.message}`);
}

function misplacedResource(issue: z.core.$ZodIssueUnrecognizedKeys): Rejection | null {
  const [field = ''] = issue.keys;
  if (issue.path.length > 0 || !Object.hasOwn(resourcesSchema.shape, field)) return null;
  return new Rejection('unknownField', `there is no field ${field}; did you mean resources.${field}?`, { field });
}

function replacing<Schema extends z.ZodType>({ description = '' }: z.ZodType, schema: Schema) {
  return schema.optional().describe(description);
}
