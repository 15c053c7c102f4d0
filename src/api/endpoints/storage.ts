import { z } from 'zod';
import { identifier } from '../../base/fields.ts';
import { readQuery } from '../fields/fields.ts';
import { limitUsesView, storageView } from '../views/storage-view.ts';
import { endpoint } from './endpoint.ts';

export const getStorage = endpoint({
  method: 'GET',
  path: '/v1/storage',
  scope: 'jobs:read',
  project: 'each',
  summary: 'Ask all members what the projects of the caller store, by kind, and how full the limits are',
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
