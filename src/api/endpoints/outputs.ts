import { z } from 'zod';
import { LIMITS } from '../../base/limits.ts';
import { endpoint } from './endpoint.ts';
import { anyId, consistency, jobId, jobParams, numberIn } from '../fields/fields.ts';
import { outputsView } from '../views/outputs-view.ts';

const attempt = numberIn(z.int().min(1)).optional().meta({ description: 'The last one when left out.' });

export const listOutputs = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/outputs',
  scope: 'jobs:read',
  own: 'job',
  summary: 'List what a job left, or read all of it',
  params: jobParams,
  query: z.strictObject({
    attempt,
    path: z.string().min(1).max(LIMITS.treePathBytes).optional().meta({ description: 'This file alone.' }),
    format: z.enum(['json', 'tar']).default('json').meta({ description: '`tar`: all of them in one archive.' }),
    limit: numberIn(z.int().min(1).max(LIMITS.listMax)).default(LIMITS.listMax),
    cursor: numberIn(z.int().nonnegative()).default(0).meta({ description: '`nextCursor` of the page before.' }),
    consistency,
  }),
  responses: { 200: { description: 'Each folder before what it holds.', schema: outputsView } },
});

export const readOutput = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/outputs/*',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Read one file of what a job left, all or one range',
  params: z.strictObject({ id: anyId.transform(jobId), '*': z.string().min(1).max(LIMITS.treePathBytes) }),
  query: z.strictObject({ attempt, consistency }),
  headers: z.object({ range: z.string().optional() }),
  responses: {
    200: { description: 'The bytes.', mediaType: 'application/octet-stream' },
    206: { description: 'The range.', mediaType: 'application/octet-stream' },
  },
});
