import { z } from 'zod';
import { Rejection } from '../base/errors.ts';
import type { JobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import { jobReference, textWithoutNul } from '../base/fields.ts';
import { expectInputsFit, inputsSchema, outputsOfFields } from './files.ts';
import { expectIsolationFits } from './isolation.ts';
import { dependencyOn, type JobSpec, jobSpecSchema } from './spec.ts';

/**
 * A name that the client gives to a line. Later lines of the batch depend on it by this name, before its job id is
 * known.
 */
const lineName = textWithoutNul.min(1).max(LIMITS.batchRefLength);

/** Refers to a job by its id, or to an earlier line by its `ref`. Exactly one of the two is set. */
export const namedJobSchema = z.strictObject({ job: jobReference.optional(), ref: lineName.optional() });
const namesOne = ({ job, ref }: { readonly job?: string | undefined; readonly ref?: string | undefined }): boolean =>
  (job === undefined) !== (ref === undefined);
const NAMES_ONE = 'must name either a job by its id, or an earlier line of the batch by its ref';

const lineDependencySchema = namedJobSchema.extend({ on: dependencyOn }).refine(namesOne, NAMES_ONE);
const lineInputsSchema = inputsSchema.extend({
  outputsOf: z
    .array(namedJobSchema.extend(outputsOfFields).refine(namesOne, NAMES_ONE))
    .max(LIMITS.dependencies)
    .optional(),
});

/** One line of a batch: a job spec that may have a `ref`, and may refer to earlier lines by theirs. */
export const batchLineSchema = jobSpecSchema
  .extend({
    ref: lineName
      .optional()
      .describe(`A name for the job within the batch, of at most ${LIMITS.batchRefLength} characters.`),
    dependsOn: z.array(lineDependencySchema).max(LIMITS.dependencies).optional(),
    inputs: lineInputsSchema.optional(),
  })
  .meta({ title: 'BatchJobSpec' });

export type BatchLineSpec = z.infer<typeof batchLineSchema>;

/**
 * Returns the `ref` of a line whose spec may be invalid, so that lines which refer to an invalid line can be refused
 * for that reason.
 */
export function refOfLine(input: unknown): string | null {
  if (typeof input !== 'object' || input === null || !('ref' in input)) return null;
  const checked = lineName.safeParse(input.ref);
  return checked.success ? checked.data : null;
}

/** Returns the `ref`s in `dependsOn`, each with its position there. */
export function refsIn({ dependsOn = [] }: BatchLineSpec): readonly { readonly name: string; readonly at: number }[] {
  return dependsOn.flatMap(({ ref }, at) => (ref === undefined ? [] : [{ name: ref, at }]));
}

/**
 * Returns the job spec of a line, with job ids in place of `ref`s.
 * @throws Rejection `invalidRequest` when the line names a job twice, or takes the outputs of a job that it does not
 *   depend on
 */
export function resolveLine(
  { ref: _, dependsOn, inputs, ...rest }: BatchLineSpec,
  idOf: (name: string) => JobId,
): JobSpec {
  const waitsFor = dependsOn?.map(({ job, ref, on }) => ({ job: job ?? idOf(ref as string), on }));
  if (waitsFor !== undefined && new Set(waitsFor.map(({ job }) => job)).size < waitsFor.length) {
    throw new Rejection('invalidRequest', 'dependsOn: must not list a job twice', { field: 'dependsOn' });
  }
  const waited = new Set(dependsOn?.flatMap(({ ref }) => ref ?? []));
  const spec = {
    ...rest,
    ...(waitsFor && { dependsOn: waitsFor.map(({ job, on }) => ({ job, ...(on === undefined ? {} : { on }) })) }),
    ...(inputs && { inputs: inputsOfLine(inputs, (name) => (waited.has(name) ? idOf(name) : null)) }),
  };
  expectInputsFit(spec);
  expectIsolationFits(spec);
  return spec;
}

/** @param idOf returns the job id for a `ref`, or null if the `ref` is not in the line's `dependsOn` */
function inputsOfLine(
  { outputsOf, ...rest }: z.infer<typeof lineInputsSchema>,
  idOf: (name: string) => JobId | null,
): NonNullable<JobSpec['inputs']> {
  return {
    ...rest,
    ...(outputsOf && {
      // An unresolved `ref` is kept as the job id: `expectInputsFit` then refuses it.
      outputsOf: outputsOf.map(({ job, ref, ...place }) => ({
        job: job ?? idOf(ref as string) ?? (ref as JobId),
        ...place,
      })),
    }),
  };
}
