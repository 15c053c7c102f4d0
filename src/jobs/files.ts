import { z } from 'zod';
import { parseFileBlobName } from '../content/cas/digest.ts';
import { Rejection } from '../base/errors.ts';
import { LIMITS } from '../base/limits.ts';
import { jobReference, stringParsedBy, textWithoutNul } from '../base/fields.ts';
import { expandBraces, pathPattern } from './path-pattern.ts';

/** The files of a job: what its work folder contains when it starts, and what is kept of it when it has ended. */

const utf8 = new TextEncoder();
const isInside = (path: string): boolean => !path.startsWith('/') && !path.split('/').includes('..');

/**
 * A path below the job's work folder. It is checked again where it is used, because the log may contain specs that were
 * not validated here.
 */
export const relativePath = relativePathUpTo(LIMITS.workdirBytes);

export function relativePathUpTo(maxBytes: number) {
  return textWithoutNul
    .min(1)
    .refine(isInside, 'must be a relative path without ..')
    .refine(
      (path) => path.split('/').every((part) => utf8.encode(part).length <= LIMITS.workdirPartBytes),
      `must have at most ${LIMITS.workdirPartBytes} bytes between slashes`,
    )
    .refine((path) => utf8.encode(path).length <= maxBytes, `must have at most ${maxBytes} bytes`);
}

/** @throws Rejection `invalidRequest` for a path that leaves its folder */
export function expectInside(path: string): void {
  if (!isInside(path)) throw new Rejection('invalidRequest', `the path ${path} leaves the job's folder`);
}

const patternsSchema = z
  .array(
    relativePath.refine(
      (pattern) => pathPattern(pattern) !== null,
      `the braces of a pattern must expand to at most ${LIMITS.patternAlternatives} patterns`,
    ),
  )
  .max(LIMITS.outputPatterns);

/** The fields that say which outputs of another job are used, and where. */
export const outputsOfFields = { at: relativePath.optional(), path: relativePath.optional() };

export const inputsSchema = z.strictObject({
  rootDigest: stringParsedBy(parseFileBlobName)
    .optional()
    .describe('The root digest of the tree of input files, as `sha256:…`.'),
  subtree: z
    .strictObject({ path: relativePath, at: relativePath })
    .optional()
    .describe('Uses only the folder `path` of the tree `rootDigest`, and puts its contents in the folder `at`.'),
  only: patternsSchema
    .min(1)
    .refine((patterns) => patterns.every((pattern) => isInside(pattern.replace(/^!/, ''))), 'must be relative paths')
    .refine(
      (patterns) => patterns.flatMap((pattern) => expandBraces(pattern) ?? []).length <= LIMITS.outputPatterns,
      `the braces must expand to at most ${LIMITS.outputPatterns} patterns in all`,
    )
    .optional()
    .describe(
      'Paths and patterns that select files of `rootDigest`, or of its `subtree`. A folder includes its contents, `!` leaves files out, and the last match decides. The job has the digest of the selected files as its `rootDigest`.',
    ),
  outputsOf: z
    .array(z.strictObject({ job: jobReference, ...outputsOfFields }))
    .max(LIMITS.dependencies)
    .optional()
    .describe(
      'Jobs that this job depends on and whose outputs it gets, each in the folder `at`, or else at the root. With `path`, it gets only the contents of that folder of the outputs, if there is one.',
    ),
  folders: z
    .array(relativePath)
    .max(LIMITS.outputPatterns)
    .optional()
    .describe('Folders that must exist when the job starts. They are created unless the trees contain them.'),
  writable: z.boolean().optional().describe('Gives the job its own writable copies of the files. Default: read-only.'),
});

/** Paths or patterns of the files that are kept from the work folder. Files in `QUORATE_OUTPUTS` are always kept. */
export const outputsSchema = patternsSchema;

interface WithFiles {
  readonly inputs?: z.infer<typeof inputsSchema> | undefined;
  readonly dependsOn?: readonly { readonly job: string }[] | undefined;
}

/** @throws Rejection `invalidRequest` for a part of a tree without the tree, or for outputs of a job that is no dependency */
export function expectInputsFit({ inputs, dependsOn = [] }: WithFiles): void {
  for (const part of ['subtree', 'only'] as const) {
    if (inputs?.[part] === undefined || inputs.rootDigest !== undefined) continue;
    throw new Rejection('invalidRequest', `inputs.${part}: needs inputs.rootDigest`, { field: `inputs.${part}` });
  }
  const waitsFor = new Set(dependsOn.map(({ job }) => job));
  for (const [at, { job }] of (inputs?.outputsOf ?? []).entries()) {
    if (waitsFor.has(job)) continue;
    const field = `inputs.outputsOf[${at}].job`;
    throw new Rejection(
      'invalidRequest',
      `${field}: must also be in dependsOn, because its outputs exist only after it has ended`,
      {
        field,
      },
    );
  }
}
