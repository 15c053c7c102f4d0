import { z } from 'zod';
import { JOB_STATES } from '../../jobs/job.ts';
import { LIMITS } from '../../base/limits.ts';
import { endpoint } from './endpoint.ts';
import { EVENT_KINDS } from '../views/event-view.ts';
import { groupId, jobId, labelsWanted, several } from '../fields/fields.ts';
import { parsePosition } from '../views/to-event-view.ts';

const name = z.string().max(LIMITS.nameLength).optional();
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
    kind: several(z.enum(EVENT_KINDS)).optional().meta({ description: 'All that the token may read when left out.' }),
    state: several(z.enum(JOB_STATES)).optional().meta({ description: 'Jobs that came to one of these.' }),
    job: z.string().transform(jobId).optional(),
    project: name,
    queue: name,
    group: z.string().transform(groupId).optional(),
    parent: z.string().transform(jobId).optional(),
    label: labelsWanted,
    after: position.meta({
      description: 'As `Last-Event-ID`, for clients that cannot set it; an index of `Quorate-Index`.',
    }),
  }),
  headers: z.object({
    'last-event-id': z.string().optional().meta({ description: 'Goes on after it, at any node.' }),
  }),
  responses: {
    200: {
      description:
        'Server-sent events named `event`; `alive` says up to which id nothing is left, `gap` that what lies ' +
        'between two ids has to be read again.',
      mediaType: 'text/event-stream',
    },
  },
});
