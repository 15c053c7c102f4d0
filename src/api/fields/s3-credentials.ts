import { z } from 'zod';
import { shortText } from '../../base/fields.ts';

const word = shortText.regex(/^[!-~]+$/, 'must be one word of ASCII');

/** A permanent key for S3, which the cluster stores encrypted. */
export const s3Credentials = z.strictObject({
  accessKeyId: word,
  secretAccessKey: word,
  region: word.optional(),
  endpoint: word.optional().describe('The URL of an S3-compatible service other than AWS.'),
});
