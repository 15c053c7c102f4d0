import { z } from 'zod';
import { checkInput } from '../../base/check-input.ts';
import { Rejection } from '../../base/errors.ts';
import { identifier, shortText, textWithoutNul } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { checkJobSpec } from '../../jobs/check-spec.ts';
import { type JobSpec, jobSpecSchema } from '../../jobs/spec.ts';
import { OVERLAPS, type ScheduleSettings } from '../../schedules/schedule.ts';
import {
  changeQuery,
  durationMs,
  keyHeaders,
  nameParams,
  namesQuery,
  pageSchema,
  projectOfName,
  readQuery,
} from '../fields/fields.ts';
import { firingView, scheduleView } from '../views/schedule-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

/** Responses with next times are created by handlers, because only a node can evaluate cron expressions. */

const DEFAULT_TIME_ZONE = 'UTC';
const DEFAULT_CATCH_UP_MS = 60 * 60 * 1000;
/** The lower bound of `catchUp`. Every firing is slightly late, because committing a log entry takes some time. */
const CATCH_UP_MIN_MS = 1000;

const schedule = { 200: { description: 'The schedule.', schema: scheduleView } };

const settings = {
  cron: textWithoutNul
    .min(1)
    .describe('A cron expression of five fields, six with seconds, or seven with a year; or a name such as "@daily".'),
  timeZone: shortText.optional().describe(`An IANA name, such as "Europe/Stockholm". Default: ${DEFAULT_TIME_ZONE}.`),
  spec: jobSpecSchema.omit({ parent: true, awaitedBy: true, detach: true, dependsOn: true, notBefore: true }),
  overlap: z
    .enum(OVERLAPS)
    .optional()
    .describe('What a firing does while an earlier job of the schedule is not final. Default: `skip`.'),
  catchUp: durationMs
    .pipe(z.number().min(CATCH_UP_MIN_MS, 'must be at least 1s').max(LIMITS.catchUpMaxMs, 'must be at most 365d'))
    .optional()
    .describe('How late a missed firing may still run. Default: 1h.'),
  paused: z.boolean().optional(),
};

const projectQuery = z.strictObject({ project: projectOfName });
const cursor = z
  .string()
  .refine((given) => given.split(' ', 3).every((part, index) => index < 2 && identifier.safeParse(part).success), {
    message: 'must be the `nextCursor` of the previous page',
  })
  .optional()
  .describe('The `nextCursor` of the previous page.');

const createBody = z.strictObject({ name: identifier, ...settings });
const setBody = z.strictObject({ ...settings, cron: settings.cron.optional(), spec: settings.spec.optional() });

export const createSchedule = endpoint({
  method: 'POST',
  path: '/v1/schedules',
  scope: 'jobs:write',
  project: 'each',
  summary: 'Create a schedule, which submits a job at the times of a cron expression',
  body: jsonBody(createBody, {
    types: 'orUntyped',
    limit: 'specBytes',
    check: (value) => checkWithSpec(createBody, value),
  }),
  responses: {
    201: { description: 'The schedule, stored by a quorum.', schema: scheduleView },
    200: { description: 'An identical schedule already exists.', schema: scheduleView },
  },
});

export const listSchedules = endpoint({
  method: 'GET',
  path: '/v1/schedules',
  scope: 'jobs:read',
  project: 'each',
  summary: 'List the schedules, by name and project',
  query: namesQuery.extend({ cursor, project: identifier.optional() }),
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(scheduleView) } },
});

export const getSchedule = endpoint({
  method: 'GET',
  path: '/v1/schedules/:name',
  scope: 'jobs:read',
  project: 'each',
  summary: 'Get a schedule with its next times and last firings',
  params: nameParams,
  query: readQuery.extend({ project: projectOfName }),
  responses: schedule,
});

export const setSchedule = endpoint({
  method: 'PUT',
  path: '/v1/schedules/:name',
  scope: 'jobs:write',
  project: 'each',
  summary: 'Change, pause or resume a schedule; omitted fields are unchanged',
  params: nameParams,
  query: projectQuery.extend(changeQuery.shape),
  body: jsonBody(setBody, { limit: 'specBytes', check: (value) => checkWithSpec(setBody, value) }),
  responses: schedule,
});

export const deleteSchedule = endpoint({
  method: 'DELETE',
  path: '/v1/schedules/:name',
  scope: 'jobs:write',
  project: 'each',
  summary: 'Delete a schedule; its jobs are kept',
  params: nameParams,
  query: projectQuery,
  responses: { 204: { description: 'The schedule was deleted.' } },
});

export const triggerSchedule = endpoint({
  method: 'POST',
  path: '/v1/schedules/:name/trigger',
  scope: 'jobs:write',
  project: 'each',
  summary: 'Fire a schedule now, subject to its overlap setting',
  params: nameParams,
  query: projectQuery,
  headers: keyHeaders,
  responses: { 200: { description: 'The firing, with the id of its job.', schema: firingView } },
});

/** Converts the fields that the client sent to settings of a schedule. Omitted fields stay absent. */
export function toSettings({
  cron,
  timeZone,
  spec,
  overlap,
  catchUp,
  paused,
}: z.output<typeof setBody>): Partial<ScheduleSettings> {
  return {
    ...(cron === undefined ? {} : { cron }),
    ...(timeZone === undefined ? {} : { timeZone }),
    ...(spec === undefined ? {} : { spec }),
    ...(overlap === undefined ? {} : { overlap }),
    ...(catchUp === undefined ? {} : { catchUpMs: catchUp }),
    ...(paused === undefined ? {} : { mode: paused ? 'paused' : 'active' }),
  };
}

/** The settings that a new schedule gets for the fields that its request omits. */
export const DEFAULT_SCHEDULE_SETTINGS = {
  timeZone: DEFAULT_TIME_ZONE,
  overlap: 'skip',
  catchUpMs: DEFAULT_CATCH_UP_MS,
  mode: 'active',
} as const satisfies Partial<ScheduleSettings>;

/** Fields that make sense only for a single job. */
const SINGLE_JOB_FIELDS = ['parent', 'awaitedBy', 'detach', 'dependsOn', 'notBefore'] as const;

/**
 * Validates a body that may contain a job spec. The spec is checked like that of any job, and errors name its fields
 * with the prefix `spec.`.
 */
function checkWithSpec<Schema extends z.ZodType>(schema: Schema, value: unknown): z.output<Schema> {
  const { spec, ...rest } = (typeof value === 'object' && value !== null ? value : {}) as { readonly spec?: unknown };
  if (spec === undefined) return checkInput(schema, value);
  const checked = checkSpec(spec);
  return checkInput(schema, { ...rest, spec: checked });
}

function checkSpec(value: unknown): JobSpec {
  try {
    const spec = checkJobSpec(value);
    const field = SINGLE_JOB_FIELDS.find((name) => spec[name] !== undefined);
    if (field === undefined) return spec;
    throw new Rejection('invalidRequest', `${field}: the job of a schedule cannot have this field`, { field });
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    const { field } = error.details;
    if (field === undefined) throw new Rejection(error.code, `spec: ${error.message}`, { field: 'spec' });
    const message = error.message.replace(field, `spec.${field}`);
    throw new Rejection(error.code, message, { ...error.details, field: `spec.${field}` });
  }
}
