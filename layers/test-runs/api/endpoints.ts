import { z } from 'zod';
import { expectNotReusable } from '../../../src/access/job-access.ts';
import type { Sees } from '../../../src/access/grants.ts';
import { Rejection } from '../../../src/base/errors.ts';
import {
  groupReference,
  identifier,
  jobReference,
  stringParsedBy,
  shortText,
  textWithoutNul,
} from '../../../src/base/fields.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import {
  narrowToTerms,
  type ClusterState,
  type RecordListing,
  matchesId,
  narrowToSimilarId,
} from '../../../src/state/index.ts';
import { TEST_RUN_RESULTS, TEST_RUN_STATES, type TestRunRecord, VERDICTS } from '../rules/test-run.ts';
import {
  anyId,
  consistency,
  count,
  numberIn,
  pageSchema,
  pageQuery,
  projectField,
  readQuery,
  searchField,
  several,
} from '../../../src/api/fields/fields.ts';
import { TestRunTables } from '../state/tables.ts';
import { pastCaseView, testCaseView, testRunView, toTestRunView, verdictCounts } from './test-run-view.ts';
import { endpoint, jsonBody } from '../../../src/api/endpoints/endpoint.ts';

const params = z.strictObject({ id: anyId });
const oneRun = { 200: { description: 'The test run.', schema: testRunView } };
const note = textWithoutNul.max(LIMITS.testRunTextLength);

const progress = z
  .strictObject({
    result: z.enum(TEST_RUN_RESULTS).optional().describe('The result of the run. Setting it ends the run.'),
    group: groupReference.optional().describe('The group of the test workers, which is cancelled with the run.'),
    counts: verdictCounts.strict(),
    openTests: count.optional(),
    results: stringParsedBy(parseName, (name) => (name.function === 'sha256' ? null : 'must be sha256:…'))
      .optional()
      .describe(
        'The root digest of an uploaded tree with the reports and all cases so far. Default: the tree of the previous update.',
      ),
    problem: note.optional(),
  })
  .refine(
    ({ result, counts, openTests = 0 }) => result !== 'passed' || counts.failed + counts.notRun + openTests === 0,
    {
      path: ['result'],
      message: 'cannot be `passed` while tests have failed or have not run',
    },
  );
export type ProgressBody = z.output<typeof progress>;

export const createTestRun = endpoint({
  method: 'POST',
  path: '/v1/test-runs',
  scope: 'jobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Create the record of a test run',
  body: jsonBody(
    z.strictObject({
      project: projectField,
      key: shortText
        .min(1)
        .describe('A key that is unique in the project. A repeated request returns the run that has this key.'),
      suite: shortText.min(1),
      branch: shortText.optional(),
      command: note.optional(),
      framework: shortText.optional(),
      job: jobReference.optional().describe('The job that the run belongs to. Default: the calling job.'),
      attempt: z.int().min(1).optional().describe('The number of the attempt of `job`. Default: its last attempt.'),
      durationMs: count
        .optional()
        .describe(
          'The duration in milliseconds of a run that is recorded after its end. Default: the time until its result is reported.',
        ),
      progress: progress.optional().describe('The first update. With a `result`, the run is recorded at once.'),
    }),
  ),
  responses: {
    201: { description: 'The new test run.', schema: testRunView },
    200: { description: 'The test run that has this key.', schema: testRunView },
  },
});

export const updateTestRun = endpoint({
  method: 'PUT',
  path: '/v1/test-runs/:id/progress',
  scope: 'jobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'Replace the results of a test run that the caller created; a run without updates becomes `lost`',
  params,
  query: z.strictObject({
    sequence: numberIn(z.int().min(1)).describe(
      'The sequence number of the update. The update is ignored unless its number is higher than the previous one.',
    ),
  }),
  body: jsonBody(progress),
  responses: oneRun,
});

export const listTestRuns = endpoint({
  method: 'GET',
  path: '/v1/test-runs',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List test runs, newest first',
  query: z.strictObject({
    ...pageQuery,
    project: identifier.optional(),
    suite: shortText.optional(),
    branch: shortText.optional(),
    state: z.enum(TEST_RUN_STATES).optional(),
    job: jobReference.optional(),
    pipeline: groupReference.optional(),
    group: groupReference.optional().describe('Only runs whose workers are in this group.'),
    search: searchField,
    consistency,
  }),
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(testRunView) } },
});

export const getTestHistory = endpoint({
  method: 'GET',
  path: '/v1/test-runs/history',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the results of one case in the runs of a suite that ended with a result, newest first',
  query: z.strictObject({
    project: projectField,
    suite: shortText.describe('The suite of the test runs to examine.'),
    branch: shortText.optional(),
    case: note.min(1).describe('The case, as `SUITE#NAME`, or only its name if the suite of the case is empty.'),
    limit: numberIn(z.int().min(1).max(LIMITS.testHistorySamples))
      .default(20)
      .describe(`How many runs are examined, at most ${LIMITS.testHistorySamples}.`),
    cursor: pageQuery.cursor,
    consistency,
  }),
  responses: {
    200: {
      description: 'One page of the list.',
      schema: pageSchema(pastCaseView).extend({
        missingRuns: z
          .array(z.string())
          .optional()
          .describe(
            'The runs of this page whose results could not be read, because they were evicted or their last copy is on an unreachable member. Absent if there are none.',
          ),
      }),
    },
  },
});

export const getTestRun = endpoint({
  method: 'GET',
  path: '/v1/test-runs/:id',
  scope: 'jobs:read',
  own: 'project',
  forReusableJobs: true,
  summary: 'Get a test run, with the number of its cases for each verdict',
  params,
  query: readQuery,
  responses: oneRun,
  answer(state, { params: { id } }, { sees, rights }) {
    const run = findTestRun(state, id, sees);
    if (rights !== undefined && run.job?.id !== rights.principal?.job?.id)
      expectNotReusable(rights, 'the test runs of other jobs');
    return toTestRunView(run);
  },
});

export const listTestCases = endpoint({
  method: 'GET',
  path: '/v1/test-runs/:id/cases',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List the cases that have a verdict, failed ones first',
  params,
  query: z.strictObject({
    verdict: several(z.enum(VERDICTS)).optional().describe('Only cases with one of these verdicts. May be repeated.'),
    search: note.optional().describe('Only cases whose `SUITE#NAME` contains this text.'),
    case: note.optional().describe('Only cases with exactly this `SUITE#NAME`.'),
    select: z
      .enum(['all', 'slowest'])
      .default('all')
      .describe(
        'Which cases to return. With `slowest`, each page has only the `limit` slowest cases of its part of the run, by their longest attempt.',
      ),
    output: z.enum(['include', 'omit']).default('include'),
    limit: pageQuery.limit,
    cursor: z
      .string()
      .regex(
        new RegExp(`^(?:${VERDICTS.join('|')})-\\d{6}\\.\\d{1,7}$`),
        'must be the `nextCursor` of the previous page',
      )
      .optional()
      .describe('The `nextCursor` of the previous page.'),
    consistency,
  }),
  responses: {
    200: {
      description: 'One page of the list. It may be short or empty even if more pages follow.',
      schema: pageSchema(testCaseView),
    },
  },
});

export const readTestRunFile = endpoint({
  method: 'GET',
  path: '/v1/test-runs/:id/files/*',
  scope: 'jobs:read',
  own: 'project',
  summary: 'Download a report or an attachment of a test run, or a range of it',
  params: z.strictObject({ id: anyId, '*': textWithoutNul.min(1).max(LIMITS.treePathBytes) }),
  query: readQuery,
  headers: z.object({ range: z.string().optional() }),
  responses: {
    200: {
      description:
        'The file. HTML pages, images, videos and text are sent with their media type; a page runs in its own origin.',
      mediaType: 'application/octet-stream',
    },
    206: { description: 'The requested range.', mediaType: 'application/octet-stream' },
  },
});

export const cancelTestRun = endpoint({
  method: 'POST',
  path: '/v1/test-runs/:id/cancel',
  scope: 'jobs:write',
  own: 'project',
  forReusableJobs: true,
  summary: 'End a test run as `interrupted`, and cancel its workers',
  params,
  responses: oneRun,
});

/**
 * Returns the test run with this id.
 * @throws Rejection `notFound` if there is none, or if the caller may not see its project
 */
export function findTestRun(state: ClusterState, id: string, sees: Sees): TestRunRecord {
  const run = state.of(TestRunTables).testRuns.get(id);
  if (run === undefined || !sees(run.project)) throw new Rejection('notFound', `no test run has the id ${id}`);
  return run;
}

const PLAIN_FILTERS = ['suite', 'branch', 'state', 'pipeline', 'group'] as const;
type FilterName = (typeof PLAIN_FILTERS)[number] | 'project' | 'job' | 'search' | 'cursor';
type Filter = { readonly [Name in FilterName]?: string | undefined };

/** Returns the listing of the test runs that match the filter and that the caller may see. */
export function testRunListing(state: ClusterState, filter: Filter, sees: Sees): RecordListing<TestRunRecord> {
  const { by } = state.of(TestRunTables).testRuns;
  const { project, job, search, cursor } = filter;
  const given = PLAIN_FILTERS.filter((name) => filter[name] !== undefined);
  return {
    by,
    sees,
    project,
    narrowings: [
      ...given.map((name) => narrowToTerms(by[name], filter[name])),
      narrowToTerms(by.job, job),
      search === undefined ? undefined : narrowToSimilarId(by, search),
    ],
    matches: (run) =>
      given.every((name) => run[name] === filter[name]) &&
      (job === undefined || run.job?.id === job) &&
      (search === undefined || matchesId(run.id, search)),
    before: ({ id }) => cursor === undefined || id < cursor,
  };
}
