import { z } from 'zod';
import { identifier, shortText } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { numberIn } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';

const path = '/v1/blobs/sha256/:hash';
const hashParams = z.strictObject({
  hash: z.string().regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 hash of 64 lower-case hexadecimal digits'),
});

export const blobView = z
  .object({
    hash: z.string(),
    size: z.int(),
    copies: z.int().describe('The number of nodes that have stored the blob durably.'),
  })
  .meta({ id: 'Blob' });
export type BlobView = Wire<typeof blobView>;

export const uploadedTree = z
  .object({ rootDigest: z.string().describe('The root digest of the tree, for `inputs.rootDigest` of a job.') })
  .meta({ id: 'UploadedTree' });
export type UploadedTree = Wire<typeof uploadedTree>;

export const putBlob = endpoint({
  method: 'PUT',
  path,
  scope: 'blobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Upload a blob under its hash',
  params: hashParams,
  body: { kind: 'stream', types: null, content: null },
  responses: {
    201: { description: 'The blob was stored.', schema: blobView },
    200: { description: 'The blob already existed.', schema: blobView },
  },
});

export const partQuery = z.strictObject({
  size: numberIn(z.int().min(1).max(LIMITS.blobBytes)).describe('The size of the whole blob in bytes.'),
  upload: shortText
    .optional()
    .describe(
      'The `upload` of the previous response. Without it, a new upload begins and the bytes of this request are not kept.',
    ),
  offset: numberIn(z.int().nonnegative())
    .default(0)
    .describe('The position in the blob at which the body begins, in bytes.'),
});

export const putBlobPart = endpoint({
  method: 'POST',
  path: '/v1/blobs/sha256/:hash/parts',
  scope: 'blobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Upload a part of a blob; it is safe to repeat, at any node',
  params: hashParams,
  query: partQuery,
  body: { kind: 'stream', types: null, content: null },
  responses: {
    200: {
      description:
        'The upload and the offset with which to continue. After the last byte, send empty parts until the blob is stored.',
      schema: z.object({ upload: z.string(), offset: z.int(), stored: z.boolean() }),
    },
  },
});

export const putBlobs = endpoint({
  method: 'POST',
  path: '/v1/blobs',
  scope: 'blobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Upload many small blobs, each prefixed with its length as a big-endian unsigned 32-bit integer',
  body: { kind: 'stream', types: ['application/octet-stream'], content: null },
  responses: {
    200: {
      description: 'All blobs were stored. Contains their names (`sha256:…`) in the order of the request.',
      schema: z.object({ names: z.array(z.string()) }),
    },
  },
});

export const uploadTree = endpoint({
  method: 'POST',
  path: '/v1/trees',
  scope: 'blobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Upload a tar archive, plain or with gzip, as a tree of input files',
  query: z.strictObject({
    project: identifier
      .optional()
      .describe('The project whose share of the space the tree uses. Default: the project of the token.'),
  }),
  body: { kind: 'stream', types: null, content: null },
  responses: {
    200: {
      description: 'All files were stored.',
      schema: uploadedTree,
    },
  },
});

export const findMissingBlobs = endpoint({
  method: 'POST',
  path: '/v1/blobs/missing',
  scope: 'blobs:read',
  own: 'project',
  forReusableJobs: true,
  summary: 'Find out which blobs are missing; the others count as recently used',
  body: jsonBody(
    z.strictObject({
      names: z.array(shortText).max(LIMITS.blobNames).describe('Names of blobs, as `sha256:…`.'),
    }),
    { types: 'orUntyped' },
  ),
  responses: {
    200: {
      description: 'The names of the blobs that must be uploaded.',
      schema: z.object({ missing: z.array(z.string()) }),
    },
  },
});

export const readBlob = endpoint({
  method: 'GET',
  path,
  scope: 'blobs:read',
  own: 'project',
  forReusableJobs: true,
  summary: 'Download a blob, or a range of it',
  params: hashParams,
  headers: z.object({ range: z.string().optional() }),
  responses: {
    200: { description: 'The content of the blob.', mediaType: 'application/octet-stream' },
    206: { description: 'The requested range.', mediaType: 'application/octet-stream' },
  },
});

export const findBlob = endpoint({
  method: 'HEAD',
  path,
  scope: 'blobs:read',
  own: 'project',
  forReusableJobs: true,
  summary: 'Check whether a blob exists, and get its size',
  params: hashParams,
  responses: { 200: { description: 'The blob exists.' } },
});
