import { z } from 'zod';
import { TEST_RUN_STATES, type TestRunRecord, VERDICTS } from '../rules/test-run.ts';
import { count, type Page, time } from '../../../src/api/fields/fields.ts';
import type { Wire } from '../../../src/api/fields/wire.ts';

export const verdictCounts = z
  .object({ failed: count, notRun: count, flaky: count, quarantined: count, passed: count, skipped: count })
  .describe('The number of cases with each verdict.');

export const testRunView = z
  .object({
    id: z.string(),
    project: z.string(),
    owner: z.string(),
    key: z.string(),
    suite: z.string(),
    branch: z.string().nullable(),
    command: z.string().nullable(),
    framework: z.string().nullable(),
    job: z
      .string()
      .nullable()
      .describe('The id of the job that started the run, or whose JUnit reports the run shows; null if there is none.'),
    attempt: z.int().nullable().describe('The number of the attempt of `job`, or null if the run has no job.'),
    pipeline: z.string().nullable(),
    group: z.string().nullable().describe('The id of the group of the test workers, or null if there is none.'),
    state: z
      .enum(TEST_RUN_STATES)
      .describe(
        'The state of the run. `incomplete`: some tests could not run. `lost`: its job or its program ended without a result.',
      ),
    problem: z
      .string()
      .nullable()
      .describe('Why the run has no verdict, or why results are missing; null if there is no problem.'),
    cancelledBy: z.string().nullable(),
    counts: verdictCounts,
    openTests: z.int().nullable().describe('The number of tests without a verdict; null until they are listed.'),
    reports: z
      .array(z.string())
      .describe('The names of the reports of the run, such as `junit.xml` and `report.html`.'),
    bytes: z.int().describe('The total size of the cases, reports and attachments of the run, in bytes.'),
    startedAt: time,
    changedAt: time,
    finishedAt: time.nullable(),
    durationMs: z.number().nullable(),
  })
  .meta({ id: 'TestRun' });
/** A run of a test suite, without its cases. */
export type TestRunView = Wire<typeof testRunView>;

const attemptView = z.object({
  status: z.enum(['passed', 'failed', 'skipped']),
  ms: z.number(),
  machine: z.string().optional(),
  repeat: z.literal(true).optional().describe('Present if the case ran again only because other tests were retried.'),
  message: z.string().optional(),
  output: z.string().optional(),
  attachments: z
    .array(
      z.object({
        name: z.string(),
        path: z.string().describe('The path among the files of the run, once the run has ended.'),
      }),
    )
    .optional(),
});

export const testCaseView = z
  .object({
    suite: z.string().describe('The class or file of the case, as in JUnit XML.'),
    name: z.string(),
    pool: z.string().describe('The test pool that ran the case. Empty if the run has no pools.'),
    file: z.string().optional(),
    verdict: z.enum(VERDICTS),
    attempts: z.array(attemptView),
    omittedAttempts: z
      .int()
      .optional()
      .describe('The number of further attempts that were left out because of their size.'),
  })
  .meta({ id: 'TestCase' });
/** A case of a test run, with its attempts in the order of their ends. */
export type TestCaseView = Wire<typeof testCaseView>;

export const pastCaseView = z
  .object({ run: z.string(), branch: z.string().nullable(), startedAt: time, case: testCaseView })
  .meta({ id: 'PastTestCase' });
/** A case in one run, without the output of its attempts. */
export type PastTestCaseView = Wire<typeof pastCaseView>;

/** One page of the history of a case. */
export interface TestHistoryPage extends Page<PastTestCaseView> {
  /** The ids of the runs on this page whose results no reachable member has. Absent if there are none. */
  readonly missingRuns?: readonly string[] | undefined;
}

export function toTestRunView(run: TestRunRecord): TestRunView {
  const { id, project, owner, suite, branch, command, framework, job, pipeline, group } = run;
  const { state, problem, cancelledBy, counts, openTests, results, createdAt, changedAt, finishedAt } = run;
  return {
    id,
    project,
    owner,
    key: run.key,
    suite,
    branch,
    command,
    framework,
    job: job?.id ?? null,
    attempt: job?.attempt ?? null,
    pipeline,
    group,
    state,
    problem,
    cancelledBy,
    counts,
    openTests,
    reports: results?.reports ?? [],
    bytes: results?.bytes ?? 0,
    startedAt: new Date(createdAt).toISOString(),
    changedAt: new Date(changedAt).toISOString(),
    finishedAt: finishedAt === null ? null : new Date(finishedAt).toISOString(),
    durationMs: finishedAt === null ? null : (run.durationMs ?? Math.max(0, finishedAt - createdAt)),
  };
}
