import { z } from 'zod';
import { identifier } from '../../base/fields.ts';
import { JOB_STATES } from '../../jobs/job.ts';
import { endpoint } from './endpoint.ts';
import { EVENT_KINDS } from '../views/event-view.ts';
import { anyId, groupId, jobId, labelsWanted, several } from '../fields/fields.ts';
import { parsePosition } from '../views/to-event-view.ts';

const position = z
  .string()
  .refine((text) => parsePosition(text) !== null, 'must be the id of an event, or an index')
  .transform(parsePosition)
  .optional();

export const followEvents = endpoint({
  method: 'GET',
  path: '/v1/events',
  scope: 'jobs:read',
  own: 'handler',
  project: 'each',
  summary: 'Follow the changes of jobs and of the cluster',
  query: z.strictObject({
    kind: several(z.enum(EVENT_KINDS))
      .optional()
      .describe(
        'The kinds of events to send. Default: all that the token may read, except `pipeline`, `testRun`, `pool` and `machine`.',
      ),
    state: several(z.enum(JOB_STATES)).optional().describe('Only jobs that changed to one of these states.'),
    job: z.string().transform(jobId).optional(),
    project: identifier.optional(),
    queue: identifier.optional(),
    group: z.string().transform(groupId).optional().describe('Only events of this group or pipeline, and of its jobs.'),
    parent: z.string().transform(jobId).optional(),
    testRun: anyId.optional(),
    label: labelsWanted,
    after: position.describe(
      'Resume after this event, like `Last-Event-ID`, for clients that cannot set headers. Also accepts an index from `Quorate-Index`.',
    ),
  }),
  headers: z.object({
    'last-event-id': z.string().optional().describe('Resume after this event, on any node.'),
  }),
  responses: {
    200: {
      description:
        'Server-sent events named `event`. `alive` confirms that all events up to its id were sent. `gap` means that ' +
        'the events between two ids are unavailable, so the current state must be read again.',
      mediaType: 'text/event-stream',
    },
  },
});
