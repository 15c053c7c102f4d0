import { z } from 'zod';
import { textWithoutNul } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { endpoint } from './endpoint.ts';
import { anyId, consistency, jobId, jobParams, numberIn } from '../fields/fields.ts';
import { outputsView } from '../views/outputs-view.ts';

const filePath = textWithoutNul.min(1).max(LIMITS.treePathBytes);
const attempt = numberIn(z.int().min(1)).optional().describe('The number of the attempt. Default: the last one.');

export const listOutputs = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/outputs',
  scope: 'jobs:read',
  own: 'job',
  summary: 'List the output files of a job, or download them as an archive',
  params: jobParams,
  query: z
    .strictObject({
      attempt,
      path: filePath.optional().describe('Only the file with this path.'),
      format: z
        .enum(['json', 'tar'])
        .default('json')
        .describe('The format of the response: `json` lists the files, and `tar` returns them all in one archive.'),
      folder: filePath.optional().describe('With `format=tar`: only the contents of this folder, without its path.'),
      limit: numberIn(z.int().min(1).max(LIMITS.listMax)).default(LIMITS.listMax),
      cursor: numberIn(z.int().nonnegative()).default(0).describe('The `nextCursor` of the previous page.'),
      consistency,
    })
    .refine(({ path, format }) => path === undefined || format === 'json', {
      path: ['path'],
      message: 'cannot be combined with format=tar',
    })
    .refine(({ folder, format }) => folder === undefined || format === 'tar', {
      path: ['folder'],
      message: 'needs format=tar',
    }),
  responses: {
    200: {
      description:
        'The output files, each folder before its contents. The list of an unfinished job may be empty, and its archive is refused with `wrongState`. Outputs that were not kept are `gone`.',
      schema: outputsView,
      otherMediaType: 'application/x-tar',
    },
  },
});

export const readOutput = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/outputs/*',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Download an output file of a job, or a range of it',
  params: z.strictObject({ id: anyId.transform(jobId), '*': filePath }),
  query: z.strictObject({ attempt, consistency }),
  headers: z.object({ range: z.string().optional() }),
  responses: {
    200: { description: 'The content of the file.', mediaType: 'application/octet-stream' },
    206: { description: 'The requested range.', mediaType: 'application/octet-stream' },
  },
});
