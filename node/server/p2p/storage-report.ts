import { z } from 'zod';
import { count, text } from '../../platform/messages/declarations.ts';

/** The maximum number of entries in `usage.parts`. A member reports only the largest ones. */
export const REPORTED_PARTS_MAX = 10_000;
/** The maximum number of characters in the message of a bucket failure. */
export const REPORTED_FAILURE_LENGTH = 1000;

/** What only a member itself knows about its space and limits. A later version may add kinds and limits. */
export const storageReport = z.object({
  /** The member's `SpaceUsage`, or null until it has finished counting. */
  usage: z
    .object({
      capacityBytes: count,
      bytes: count,
      countedAt: count,
      parts: z
        .array(z.object({ project: text, kind: text, bytes: count }))
        .max(REPORTED_PARTS_MAX)
        .readonly(),
    })
    .nullable(),
  /** The fields of the member's `BucketStatus`. Absent if the member knows of no bucket. */
  bucket: z
    .object({
      uploadedUntil: count.nullable(),
      failure: z.object({ since: count, message: z.string().max(REPORTED_FAILURE_LENGTH) }).nullable(),
    })
    .optional(),
  limits: z.array(z.object({ limit: text, used: count, max: count })).readonly(),
});
export type StorageReport = z.output<typeof storageReport>;
