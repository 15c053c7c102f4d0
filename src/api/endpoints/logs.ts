import { z } from 'zod';
import { textWithoutNul } from '../../base/fields.ts';
import { jobParams, numberIn } from '../fields/fields.ts';
import { logLinesView, logMatchesView, logOutlineView } from '../views/log-view.ts';
import { endpoint } from './endpoint.ts';

const TAIL_MAX_LINES = 1_000_000;
const RANGE_MAX_LINES = 500;
const MATCHES_MAX = 1000;
const SEARCH_TEXT_MAX = 256;

const attempt = numberIn(z.int().min(1)).optional().describe('The number of the attempt. Default: the last one.');
const firstLine = numberIn(z.int().refine((line) => line !== 0, 'must not be 0: the first line is 1'));

const flag = z
  .enum(['', 'true', '1', 'false', '0'])
  .default('false')
  .transform((value) => value !== 'false' && value !== '0');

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
    attempt,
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

export const readLogLines = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/logs/lines',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Read lines of the output of a job by their numbers',
  params: jobParams,
  query: z.strictObject({
    attempt,
    from: firstLine.default(1).describe('The first line. Negative numbers count from the end: -1 is the last line.'),
    limit: numberIn(z.int().min(1).max(RANGE_MAX_LINES)).default(RANGE_MAX_LINES),
  }),
  responses: { 200: { description: 'The lines that exist in this range.', schema: logLinesView } },
});

export const readLogOutline = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/logs/outline',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Get the number of lines, the sections and the first error of the output of a job',
  params: jobParams,
  query: z.strictObject({ attempt }),
  responses: { 200: { description: 'The outline.', schema: logOutlineView } },
});

export const searchLog = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/logs/search',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Find the lines of the output of a job that contain a text',
  params: jobParams,
  query: z.strictObject({
    attempt,
    text: textWithoutNul.min(1).max(SEARCH_TEXT_MAX).describe('The plain text to find. Case and colours are ignored.'),
    direction: z.enum(['forward', 'backward']).default('forward'),
    from: firstLine.optional().describe('The first line to search. Default: 1, or -1 when searching backward.'),
    limit: numberIn(z.int().min(1).max(MATCHES_MAX)).default(MATCHES_MAX),
  }),
  responses: {
    200: {
      description: 'The matches in one part of the log. There may be none even if `next` is set.',
      schema: logMatchesView,
    },
  },
});
