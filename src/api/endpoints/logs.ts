import { z } from 'zod';
import { endpoint } from './endpoint.ts';
import { jobParams, numberIn } from '../fields/fields.ts';

const TAIL_MAX_LINES = 1_000_000;

const flag = z
  .enum(['', 'true', '1', 'false', '0'])
  .default('false')
  .transform((text) => text !== 'false' && text !== '0');

export const readLogs = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/logs',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Read or follow the output of a job',
  params: jobParams,
  query: z.strictObject({
    stream: z.enum(['stdout', 'stderr', 'both']).default('both'),
    follow: flag.describe('Keep streaming until the job is final.'),
    tail: numberIn(z.int().min(0).max(TAIL_MAX_LINES))
      .optional()
      .describe('Return only this number of lines from the end.'),
    attempt: numberIn(z.int().min(1)).optional().describe('The number of the attempt. Default: the last one.'),
  }),
  headers: z.object({
    accept: z
      .string()
      .optional()
      .describe(
        '`text/event-stream` returns events with stream, time and text. With `; encoding=base64`, they have the ' +
          'bytes in `base64` instead of the text in `data`.',
      ),
    'last-event-id': z.string().optional().describe('Resume after this event, on any node.'),
  }),
  responses: { 200: { description: 'The output as it was written.', mediaType: 'text/plain' } },
});
