import { z } from 'zod';
import { givenTime, identifier, shortText } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { batchLineSchema } from '../../jobs/batch-line.ts';
import { checkJobSpec } from '../../jobs/check-spec.ts';
import { JOB_STATES } from '../../jobs/job.ts';
import { jobSpecSchema, labelsSchema } from '../../jobs/spec.ts';
import {
  consistency,
  count,
  groupId,
  jobId,
  jobParams,
  keyHeaders,
  labelsWanted,
  numberIn,
  pageSchema,
  pageQuery,
  readQuery,
  several,
  waitQuery,
} from '../fields/fields.ts';
import { explanationView } from '../views/explanation-view.ts';
import { jobTimesView } from '../views/job-times-view.ts';
import { jobView } from '../views/job-view.ts';
import { batchLine } from '../views/problem.ts';
import { jobCapacityView } from '../views/runner-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

const job = { 200: { description: 'The job.', schema: jobView } };

/** What endpoints that accept one job have in common. */
export const submission = {
  headers: keyHeaders,
  body: jsonBody(jobSpecSchema, { types: 'orUntyped', limit: 'specBytes', check: checkJobSpec }),
  responses: {
    201: { description: 'The new job, stored by a quorum.', schema: jobView },
    200: { description: 'The job that was submitted earlier with this idempotency key.', schema: jobView },
  },
} as const;

export const submitJob = endpoint({
  method: 'POST',
  path: '/v1/jobs',
  scope: 'jobs:write',
  own: 'new',
  summary: 'Submit a job',
  query: z.strictObject({
    keyScope: z
      .enum(['token', 'group'])
      .optional()
      .describe(
        'The scope of the idempotency key: the `token` (default), or the `group` of the job, so that all its clients share the key.',
      ),
  }),
  ...submission,
});

export const measureCapacity = endpoint({
  method: 'POST',
  path: '/v1/capacity',
  scope: 'jobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Count how many jobs with this spec the runners and pools can run at once; nothing is submitted',
  body: submission.body,
  responses: {
    200: {
      description:
        'The capacity of each platform, the largest first. The request is refused like a submission if the token or the queue forbids such a job, or if no runner or pool could run it.',
      schema: jobCapacityView,
    },
  },
});

const moment = givenTime.transform((at) => Date.parse(at)).optional();

const jobQuery = z.strictObject({
  state: several(z.enum(JOB_STATES)).optional().describe('Only jobs in one of these states. May be repeated.'),
  queue: identifier.optional(),
  project: identifier.optional(),
  name: shortText.min(1).optional(),
  label: labelsWanted,
  group: z.string().transform(groupId).optional(),
  parent: z.string().transform(jobId).optional(),
  awaitedBy: z.string().transform(jobId).optional(),
  schedule: identifier.optional(),
  runner: shortText.min(1).optional().describe('Only jobs whose last attempt has the runner with this id or short id.'),
  shortId: shortText
    .min(1)
    .optional()
    .describe('Only jobs with this short id, or whose id ends with this longer text.'),
  search: shortText
    .min(1)
    .optional()
    .describe(
      'Only jobs with all of these words in their name, command or id, ignoring case. This filter has no index.',
    ),
  since: moment.describe('Only jobs that were submitted at or after this time. This filter has no index.'),
  until: moment.describe('Only jobs that were submitted before this time. This filter has no index.'),
  ...pageQuery,
  consistency,
});

export type JobListQuery = z.output<typeof jobQuery>;

/** The filters of a list. A job must match all that are given. */
export type JobListFilter = Omit<JobListQuery, 'limit' | 'cursor' | 'consistency'>;

export const listJobs = endpoint({
  method: 'GET',
  path: '/v1/jobs',
  scope: 'jobs:read',
  own: 'handler',
  project: 'each',
  summary: 'List jobs, newest first',
  query: jobQuery,
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(jobView) } },
});

export const listJobTimes = endpoint({
  method: 'GET',
  path: '/v1/job-times',
  scope: 'jobs:read',
  own: 'handler',
  project: 'each',
  summary: 'List the times and dependencies of jobs without their specs, newest first',
  query: jobQuery,
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(jobTimesView) } },
});

export const getJob = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Get a job',
  params: jobParams,
  query: readQuery,
  responses: job,
});

export const waitForJob = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/wait',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Wait until a job is final, or until the timeout',
  params: jobParams,
  query: waitQuery,
  responses: { 200: { description: 'The job, final or as it was at the timeout.', schema: jobView } },
});

export const explainJob = endpoint({
  method: 'GET',
  path: '/v1/jobs/:id/explain',
  scope: 'jobs:read',
  own: 'job',
  summary: 'Explain why a job is in its current state',
  params: jobParams,
  query: readQuery,
  responses: { 200: { description: 'The explanation.', schema: explanationView } },
});

const cancelMode = z
  .enum(['any', 'queued'])
  .default('any')
  .describe('`queued`: cancel the job only if it is still waiting or queued.');

export const cancelJob = endpoint({
  method: 'POST',
  path: '/v1/jobs/:id/cancel',
  scope: 'jobs:write',
  own: 'job',
  summary: 'Cancel a job',
  params: jobParams,
  query: z.strictObject({ mode: cancelMode }),
  responses: job,
});

export const cancelJobs = endpoint({
  method: 'POST',
  path: '/v1/jobs/cancel',
  scope: 'jobs:write',
  own: 'handler',
  project: 'each',
  summary: 'Cancel all unfinished jobs that have the given labels',
  body: jsonBody(
    z.strictObject({
      labels: labelsSchema
        .refine((labels) => Object.keys(labels).length > 0, 'must have at least one label')
        .describe('The labels that a job must all have to be cancelled. At least one is required.'),
      project: identifier
        .optional()
        .describe('Only jobs of this project. Default: every project in which the token may cancel jobs.'),
      mode: cancelMode,
    }),
    { types: 'orUntyped' },
  ),
  responses: {
    200: {
      description: 'The jobs were cancelled. Running jobs become final later.',
      schema: z.object({
        cancelled: count.describe('The number of cancelled jobs, including those that were already stopping.'),
      }),
    },
  },
});

export const retryJob = endpoint({
  method: 'POST',
  path: '/v1/jobs/:id/retry',
  scope: 'jobs:write',
  own: 'job',
  summary: 'Retry a final job that did not succeed',
  params: jobParams,
  responses: job,
});

export const deleteJob = endpoint({
  method: 'DELETE',
  path: '/v1/jobs/:id',
  scope: 'jobs:write',
  own: 'job',
  summary: 'Delete a final job with its outputs and logs',
  params: jobParams,
  responses: { 204: { description: 'The job was deleted.' } },
});

export const submitBatch = endpoint({
  method: 'POST',
  path: '/v1/jobs/batch',
  scope: 'jobs:write',
  own: 'new',
  summary: 'Submit many jobs, as NDJSON or as one JSON array',
  headers: keyHeaders,
  query: z.strictObject({
    from: numberIn(z.int().min(1).max(LIMITS.batchJobs))
      .default(1)
      .describe('The number of the first line, for a batch that is sent under one key in several requests.'),
  }),
  body: {
    kind: 'stream',
    types: ['application/x-ndjson', 'application/ndjson', 'application/jsonl', 'application/json'],
    content: batchLineSchema,
  },
  responses: {
    200: {
      description: 'One line for each job, in order, written while the request is read.',
      mediaType: 'application/x-ndjson',
      schema: batchLine,
    },
  },
});
