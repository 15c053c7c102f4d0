import { z } from 'zod';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import { STRATEGIES } from '../../jobs/queue-settings.ts';
import { LIMITS } from '../../base/limits.ts';
import { endpoint, jsonBody } from './endpoint.ts';
import { nameParams, namesQuery, pageOf, pageOfNames, readQuery } from '../fields/fields.ts';
import { limitsBody, toLimits } from '../fields/limits-body.ts';
import { queueNames, queueView, toQueueView } from '../views/queue-view.ts';

const queue = { 200: { description: 'The queue.', schema: queueView } };

/** What is left out stays. */
export const queueBody = z.strictObject({
  weight: z.int().min(1).max(LIMITS.queueWeightMax).optional().meta({
    description: 'Of two queues with jobs of one priority, one with twice the weight comes to run twice as much.',
  }),
  paused: z.boolean().optional().meta({ description: 'What is queued in it stays so; what runs goes on.' }),
  strategy: z.enum(STRATEGIES).optional(),
  preemption: z.enum(['off', 'requeue']).optional().meta({
    description: '`requeue`: its jobs may be stopped, and queued again, to make room for jobs of higher priority.',
  }),
  limits: limitsBody.optional().meta({ description: 'The most of it that runs at once; null: no limit.' }),
  projectLimits: limitsBody.optional().meta({ description: 'The same for each project in it.' }),
  memory: z.enum(['enforce', 'reserve']).optional().meta({
    description:
      '`enforce`: the memory that a job requests is also its limit. `reserve`: it is only kept free for the job.',
  }),
  isolation: z
    .array(z.enum(ISOLATIONS))
    .refine((ways) => ways.some((way) => way !== 'image'), 'must contain process or sandbox, for jobs without an image')
    .refine((ways) => new Set(ways).size === ways.length, 'names a way twice')
    .nullable()
    .optional()
    .meta({
      description:
        'The ways in which its jobs may run. The first one of `process` and `sandbox` is for jobs that do not choose. Null: all, and the machine decides.',
    }),
});

export const listQueues = endpoint({
  method: 'GET',
  path: '/v1/queues',
  scope: 'jobs:read',
  summary: 'List the queues that are set, hold a queued job or run one, by name',
  query: namesQuery,
  responses: { 200: { description: 'One page.', schema: pageOf(queueView) } },
  answer: (state, { query }) => pageOfNames(queueNames(state), query, (name) => toQueueView(state, name)),
});

export const getQueue = endpoint({
  method: 'GET',
  path: '/v1/queues/:name',
  scope: 'jobs:read',
  summary: 'Read a queue; one that nobody has set is as by default',
  params: nameParams,
  query: readQuery,
  responses: queue,
  answer: (state, { params }) => toQueueView(state, params.name),
});

export const setQueue = endpoint({
  method: 'PUT',
  path: '/v1/queues/:name',
  scope: 'cluster:write',
  summary: 'Set how the jobs of a queue are scheduled; what is left out stays',
  params: nameParams,
  body: jsonBody(queueBody),
  responses: queue,
  command({ params, body: { weight, paused, strategy, preemption, limits, projectLimits, memory, isolation } }) {
    const change = {
      ...(weight === undefined ? {} : { weight }),
      ...(paused === undefined ? {} : { state: paused ? ('paused' as const) : ('open' as const) }),
      ...(strategy === undefined ? {} : { strategy }),
      ...(preemption === undefined ? {} : { preemption }),
      ...(limits === undefined ? {} : { limits: toLimits(limits) }),
      ...(projectLimits === undefined ? {} : { projectLimits: toLimits(projectLimits) }),
      ...(memory === undefined ? {} : { memory }),
      ...(isolation === undefined ? {} : { isolation }),
    };
    return { kind: 'setQueue', name: params.name, change };
  },
  answer: (state, { params }) => toQueueView(state, params.name),
});

export const resetQueue = endpoint({
  method: 'DELETE',
  path: '/v1/queues/:name',
  scope: 'cluster:write',
  summary: 'Let a queue be as by default again; its jobs stay',
  params: nameParams,
  responses: queue,
  command: ({ params }) => ({ kind: 'resetQueue', name: params.name }),
  answer: (state, { params }) => toQueueView(state, params.name),
});
