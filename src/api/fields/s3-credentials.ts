import { z } from 'zod';
import { shortText } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';

const word = shortText.regex(/^[!-~]+$/, 'must be one word of ASCII');

/** A permanent key for S3, which the cluster stores encrypted. */
export const s3Credentials = z.strictObject({
  accessKeyId: word,
  secretAccessKey: word,
  region: word.optional(),
  endpoint: word.optional().describe('The URL of an S3-compatible service other than AWS.'),
  caBundle: z
    .string()
    .max(LIMITS.s3CaBundleLength)
    .regex(/^-----BEGIN CERTIFICATE-----[ -~\r\n]+$/, 'must be certificates in PEM')
    .optional()
    .describe('The certificates of authorities that members trust for this service besides their own, in PEM.'),
});
