import { z } from 'zod';
import { text } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { inputsSchema, relativePathUpTo } from './files.ts';
import { jobSpecSchema } from './spec.ts';

const { command, env, workdir, inputs, outputs, constraints } = jobSpecSchema.shape;
const path = relativePathUpTo(LIMITS.treePathBytes);
/** What an operating system accepts. */
const variableName = text.regex(/^[^=]+$/, 'must be the name of a variable, without "="');

function replacing<Schema extends z.ZodType>({ description = '' }: z.ZodType, schema: Schema) {
  return schema.optional().describe(description);
}

/**
 * The job spec without the limits that only the HTTP API sets for its lists, paths and names of variables. The state
 * machine and the runners of all versions accept it. Actions of remote execution have such specs, so any job that the
 * API returns may have one. The caller limits its size.
 */
export const largeSpecSchema = jobSpecSchema.extend({
  command: z.array(text).describe(command.description ?? ''),
  env: replacing(env, z.record(variableName, text)),
  workdir: replacing(workdir, path),
  inputs: replacing(inputs, inputsSchema.extend({ folders: replacing(inputsSchema.shape.folders, z.array(path)) })),
  outputs: replacing(outputs, z.array(path)),
  constraints: replacing(constraints, z.array(constraints.unwrap().element)),
});
