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
    follow: flag.meta({ description: 'Goes on until the job is final.' }),
    tail: numberIn(z.int().min(0).max(TAIL_MAX_LINES)).optional().meta({ description: 'Only the last lines.' }),
    attempt: numberIn(z.int().min(1)).optional().meta({ description: 'The last one when left out.' }),
  }),
  headers: z.object({
    accept: z
      .string()
      .optional()
      .meta({
        description:
          '`text/event-stream` gives events with stream, time and text; with `; encoding=base64` the bytes in ' +
          '`base64` in place of the text in `data`.',
      }),
    'last-event-id': z.string().optional().meta({ description: 'Goes on after that event, at whichever node.' }),
  }),
  responses: { 200: { description: 'The output as it was written.', mediaType: 'text/plain' } },
});
