import { z } from 'zod';
import { LIMITS } from '../../base/limits.ts';
import { parseSize } from '../../base/units.ts';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import { STRATEGIES } from '../../jobs/queue-settings.ts';
import { resourcesSchema } from '../../jobs/spec.ts';
import {
  changeQuery,
  limitsBody,
  nameParams,
  namesQuery,
  pageSchema,
  paginateNames,
  readQuery,
  toLimits,
} from '../fields/fields.ts';
import { queueNames, queueView, toQueueView } from '../views/queue-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

const queue = { 200: { description: 'The queue.', schema: queueView } };

/** The body that changes the settings of a queue. Omitted fields are unchanged. */
export const queueBody = z.strictObject({
  weight: z
    .int()
    .min(1)
    .max(LIMITS.queueWeightMax)
    .optional()
    .describe(
      'The relative share of the queue: at equal priority, a queue with twice the weight gets twice the resources.',
    ),
  paused: z
    .boolean()
    .optional()
    .describe('Whether the queue is paused: its queued jobs are not started, and its running jobs continue.'),
  strategy: z.enum(STRATEGIES).optional(),
  preemption: z
    .enum(['off', 'requeue'])
    .optional()
    .describe(
      'With `requeue`, jobs of the queue may be stopped, and queued again, to make room for jobs of higher priority.',
    ),
  limits: limitsBody
    .optional()
    .describe('Limits for all running jobs of the queue together. A value of null means no limit.'),
  projectLimits: limitsBody
    .optional()
    .describe('Limits like `limits`, which apply to each project in the queue separately.'),
  memory: z
    .enum(['enforce', 'reserve'])
    .optional()
    .describe(
      'With `enforce`, the memory that a job requests is also its limit. With `reserve`, that memory is only kept free for the job.',
    ),
  retryMemory: resourcesSchema.shape.memory
    .unwrap()
    .nullable()
    .optional()
    .describe(
      'The `retry.maxMemory` of the jobs that name none. With null, they are not retried with more memory. Needs cluster level 6.',
    ),
  isolation: z
    .array(z.enum(ISOLATIONS))
    .refine(
      (isolations) => isolations.some((isolation) => isolation !== 'image'),
      'must contain process or sandbox, for jobs without an image',
    )
    .refine((isolations) => new Set(isolations).size === isolations.length, 'must not contain duplicates')
    .nullable()
    .optional()
    .describe(
      'The isolation modes that jobs of the queue may use. Whichever of `process` and `sandbox` is listed first is the default. With null, all are allowed, and the machine chooses the default.',
    ),
});

export const listQueues = endpoint({
  method: 'GET',
  path: '/v1/queues',
  scope: 'jobs:read',
  summary: 'List the queues that have settings, or queued or running jobs, by name',
  query: namesQuery,
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(queueView) } },
  answer: (state, { query }) => paginateNames(queueNames(state), query, (name) => toQueueView(state, name)),
});

export const getQueue = endpoint({
  method: 'GET',
  path: '/v1/queues/:name',
  scope: 'jobs:read',
  summary: 'Get a queue; one that was never configured has the default settings',
  params: nameParams,
  query: readQuery,
  responses: queue,
  answer: (state, { params }) => toQueueView(state, params.name),
});

export const setQueue = endpoint({
  method: 'PUT',
  path: '/v1/queues/:name',
  scope: 'cluster:write',
  summary: 'Change the settings of a queue; omitted fields are unchanged',
  params: nameParams,
  query: changeQuery,
  body: jsonBody(queueBody),
  responses: queue,
  command({
    params,
    query: { ifIndex },
    body: { weight, paused, strategy, preemption, limits, projectLimits, memory, retryMemory, isolation },
  }) {
    const change = {
      ...(weight === undefined ? {} : { weight }),
      ...(paused === undefined ? {} : { state: paused ? ('paused' as const) : ('open' as const) }),
      ...(strategy === undefined ? {} : { strategy }),
      ...(preemption === undefined ? {} : { preemption }),
      ...(limits === undefined ? {} : { limits: toLimits(limits) }),
      ...(projectLimits === undefined ? {} : { projectLimits: toLimits(projectLimits) }),
      ...(memory === undefined ? {} : { memory }),
      ...(retryMemory === undefined ? {} : { retryMemoryBytes: retryMemory === null ? null : parseSize(retryMemory) }),
      ...(isolation === undefined ? {} : { isolation }),
    };
    return { kind: 'setQueue', name: params.name, change, ...(ifIndex !== undefined && { ifIndex }) };
  },
  answer: (state, { params }) => toQueueView(state, params.name),
});

export const resetQueue = endpoint({
  method: 'DELETE',
  path: '/v1/queues/:name',
  scope: 'cluster:write',
  summary: 'Reset a queue to the default settings; its jobs are kept',
  params: nameParams,
  responses: queue,
  command: ({ params }) => ({ kind: 'resetQueue', name: params.name }),
  answer: (state, { params }) => toQueueView(state, params.name),
});
