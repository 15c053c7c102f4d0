import { z } from 'zod';
import { identifier, shortText } from '../../base/fields.ts';
import { resourcesSchema } from '../../jobs/spec.ts';
import { readQuery } from '../fields/fields.ts';
import { s3Credentials } from '../fields/s3-credentials.ts';
import { bucketView } from '../views/bucket-view.ts';
import { limitUsesView, storageView } from '../views/storage-view.ts';
import { verificationLine } from '../views/verification-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

const size = resourcesSchema.shape.memory.unwrap();

export const getStorage = endpoint({
  method: 'GET',
  path: '/v1/storage',
  scope: 'jobs:read',
  project: 'each',
  summary: 'Get what the projects of the caller store on all members, by kind, and how full the limits are',
  query: z.strictObject({
    ...readQuery.shape,
    project: identifier
      .optional()
      .describe('Only this project and those below it, with the limits that apply to them.'),
  }),
  responses: { 200: { description: 'The use of the space and of the limits.', schema: storageView } },
});

export const getStorageWarnings = endpoint({
  method: 'GET',
  path: '/v1/storage/warnings',
  scope: 'jobs:read',
  project: 'each',
  summary: 'Get the limits on storage that the projects of the caller have nearly used up, without counting again',
  query: readQuery,
  responses: { 200: { description: 'The limits with a warning.', schema: limitUsesView } },
});

export const setBucket = endpoint({
  method: 'PUT',
  path: '/v1/storage/bucket',
  scope: 'admin',
  summary: 'Keep the content of the cluster in a bucket, or change the credentials, options or space of that bucket',
  body: jsonBody(
    z.strictObject({
      address: shortText
        .regex(/^s3:\/\//, 'must be s3://BUCKET/PREFIX')
        .describe(
          'The address of the bucket, as `s3://BUCKET/PREFIX`, with the same options as a backup target. Another bucket or prefix needs `move`.',
        ),
      space: size
        .optional()
        .describe(
          'The maximum size of the content in the bucket. Default: the current value, which is initially 10 TiB.',
        ),
      move: z
        .boolean()
        .optional()
        .describe(
          'Copy the content to this bucket or endpoint in the background, while the cluster works. Default: false.',
        ),
      credentials: s3Credentials
        .optional()
        .describe(
          'The credentials for the bucket. Default: the credentials, region and endpoint that each member finds on its machine.',
        ),
    }),
  ),
  responses: { 200: { description: 'The bucket.', schema: bucketView } },
});

export const verifyBucket = endpoint({
  method: 'POST',
  path: '/v1/storage/bucket/verify',
  scope: 'admin',
  summary: 'Compare the catalog with the bucket, repair what can be repaired, and name what lacks content',
  body: jsonBody(
    z.strictObject({
      read: z.boolean().optional().describe('Read every byte, instead of comparing sizes. Default: false.'),
      takeOver: z
        .boolean()
        .optional()
        .describe('Declare that a second cluster which has written to the bucket is gone. Default: false.'),
      acceptLoss: z
        .boolean()
        .optional()
        .describe('Give up what is missing: what a move cannot copy, and what the catalog lacks. Default: false.'),
    }),
  ),
  responses: {
    200: {
      description:
        'A line every few seconds, and then one with the result or an error. Closing the connection stops the work.',
      mediaType: 'application/x-ndjson',
      schema: verificationLine,
    },
  },
});
