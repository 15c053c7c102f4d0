import { z } from 'zod';
import { LIMITS } from '../../base/limits.ts';
import { count } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { problemSchema } from './problem.ts';

const affectedView = z.object({
  kind: z.string().describe('`job`, `schedule`, or the space of a name, such as `image` or `cache`.'),
  project: z.string(),
  name: z.string().describe('The id of the job, or the name.'),
  part: z
    .string()
    .describe(
      'What is incomplete: `inputs`, `outputs` or `log` of a job, the `inputs` of a schedule, or the `content` of a name.',
    ),
});

export const verificationView = z
  .object({
    objects: count.describe('The number of objects with content that the catalog refers to.'),
    blobs: count,
    recoveredBlobs: count.describe(
      'The blobs that the catalog lacked or counted as damaged, and the bucket has intact.',
    ),
    blobsOnDisks: count.describe('The blobs that the bucket has lost, and that a member uploads again.'),
    lostBlobs: count.describe('The blobs that the bucket has lost, and of which there is no other copy.'),
    unlistedObjects: count.describe(
      'The objects that can be read although the bucket does not list them, as in a replica that forwards reads.',
    ),
    affected: z
      .array(affectedView)
      .describe(`The jobs and names that lack a blob; at most ${LIMITS.bucketAffectedOwners}.`),
    affectedCount: count,
    isMoving: z.boolean().describe('Whether a move had not ended, so that the previous bucket is still needed.'),
    hasSecondWriter: z
      .boolean()
      .describe('Whether the bucket has a journal that this cluster did not write, so that nothing is deleted.'),
    awaitsContent: z
      .boolean()
      .describe('Whether a rebuilt catalog lacks content, so that nothing is deleted until that is back or given up.'),
    awaitsSpace: z
      .boolean()
      .describe(
        "Whether a rebuilt catalog exceeds the bucket's space, so that nothing is deleted until that is decided.",
      ),
  })
  .meta({ id: 'BucketVerification' });
export type VerificationView = Wire<typeof verificationView>;

export const verificationLine = z
  .union([
    z.object({ running: z.literal(true) }),
    z.object({ result: verificationView }),
    z.object({ error: problemSchema }),
  ])
  .meta({ title: 'BucketVerificationLine' });
export type VerificationLine = Wire<typeof verificationLine>;
