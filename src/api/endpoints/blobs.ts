import { z } from 'zod';
import { LIMITS } from '../../base/limits.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import type { Wire } from '../fields/wire.ts';

const path = '/v1/blobs/sha256/:hash';
const hashParams = z.strictObject({
  hash: z.string().regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 in 64 digits of lower-case hex'),
});

export const blobView = z
  .object({
    hash: z.string(),
    size: z.int(),
    copies: z.int().meta({ description: 'On how many nodes it is durable.' }),
  })
  .meta({ id: 'Blob' });
export type BlobView = Wire<typeof blobView>;

export const putBlob = endpoint({
  method: 'PUT',
  path,
  scope: 'blobs:write',
  project: 'each',
  summary: 'Keep bytes under their hash',
  params: hashParams,
  body: { kind: 'stream', types: null, content: null },
  responses: {
    201: { description: 'They are kept.', schema: blobView },
    200: { description: 'They were here already.', schema: blobView },
  },
});

export const putBlobs = endpoint({
  method: 'POST',
  path: '/v1/blobs',
  scope: 'blobs:write',
  project: 'each',
  summary: 'Keep many small blobs: each after its length as an unsigned integer of 32 bits in big endian',
  body: { kind: 'stream', types: ['application/octet-stream'], content: null },
  responses: {
    200: {
      description: 'All are kept. Their names, as `sha256:…`, in their order.',
      schema: z.object({ names: z.array(z.string()) }),
    },
  },
});

export const findMissingBlobs = endpoint({
  method: 'POST',
  path: '/v1/blobs/missing',
  scope: 'blobs:read',
  project: 'each',
  summary: 'Which of these blobs are nowhere; the others stay for a while longer',
  body: jsonBody(
    z.strictObject({
      names: z.array(z.string().max(LIMITS.nameLength)).max(LIMITS.blobNames).meta({ description: 'As `sha256:…`.' }),
    }),
    { types: 'orUntyped' },
  ),
  responses: {
    200: { description: 'Those that are to be put.', schema: z.object({ missing: z.array(z.string()) }) },
  },
});

export const readBlob = endpoint({
  method: 'GET',
  path,
  scope: 'blobs:read',
  project: 'each',
  summary: 'Read bytes by their hash, all or one range',
  params: hashParams,
  headers: z.object({ range: z.string().optional() }),
  responses: {
    200: { description: 'The bytes.', mediaType: 'application/octet-stream' },
    206: { description: 'The range.', mediaType: 'application/octet-stream' },
  },
});

export const findBlob = endpoint({
  method: 'HEAD',
  path,
  scope: 'blobs:read',
  project: 'each',
  summary: 'Whether the bytes are here, and how many',
  params: hashParams,
  responses: { 200: { description: 'They are.' } },
});
