import { realpath } from 'node:fs/promises';
import type { Action, OptionsOf } from '../../../node/cli/flags/define-command.ts';
import type { TestCaseView, TestRunView } from '../api/test-run-view.ts';
import { formatCount, formatShortDuration, inWords } from '../../../src/api/wording/format.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { VERDICTS } from '../rules/test-run.ts';
import type { BranchHistory } from '../run/history/branch-history.ts';
import { identifySuite, type SuiteIdentity } from '../run/history/identify-suite.ts';
import { findEnclosingJob, withRefOf } from '../run/project/enclosing-job.ts';
import { importResults } from '../run/history/import-results.ts';
import { locateHistory } from '../run/history/open-history.ts';
import { flakyTests, resultsOfTest, slowestTests } from '../run/history/queries.ts';
import type { StoredHistory } from '../run/history/stored-history.ts';
import { caseTitle, withPool } from '../run/results/describe-case.ts';
import {
  type ActionContext,
  connect,
  EXIT,
  formatFields,
  pageResult,
  plain,
  printReport,
  resolveId,
  resolvePipelineId,
  type Result,
  type TableLayout,
  withResolvedIds,
} from '../../../node/cli/index.ts';
import { chooseCluster } from './choose-cluster.ts';
import { attachmentLines } from './describe-run.ts';
import { downloadRun } from './download-run.ts';
import type { TESTS } from './test-commands.ts';

const DEFAULT_CASES = 100;
const NEED_ATTENTION = ['failed', 'notRun', 'flaky', 'quarantined'] as const;

type QueryOptions = OptionsOf<typeof TESTS.subcommands.flaky>;

interface ChosenHistory extends SuiteIdentity {
  readonly stored: StoredHistory;
  /** The name of the history in messages, such as `team/app (branch main) in the cluster`. */
  readonly description: string;
}

const DEFAULT_ROWS = 20;

/** The subcommands of `quorate tests`. */
export const tests: Action<typeof TESTS> = {
  async list(context, _, options) {
    const { project, suite, branch, job, limit } = options;
    const client = connect(context, options);
    const pipeline = options.pipeline === undefined ? undefined : await resolvePipelineId(client, options.pipeline);
    const page = await client.testRuns.list(
      await withResolvedIds(client, { project, suite, branch, job, pipeline, limit }),
    );
    return pageResult(page, {
      heading: ['TEST RUN', 'STATE', 'STARTED', 'TOOK', 'CASES', 'BRANCH', 'SUITE'],
      rowOf: (run) => [
        run.id,
        run.state,
        run.startedAt,
        formatRunTime(run),
        formatVerdicts(run),
        run.branch ?? '',
        run.suite,
      ],
      optional: ['STARTED', 'BRANCH', 'TOOK'],
    });
  },
  async show(context, { id }, options) {
    const client = connect(context, options);
    const run = await client.testRuns.get(await resolveId(client, 'test run', id));
    if (options.download !== undefined) {
      for (const path of await downloadRun(client.testRuns, run, options.download))
        await context.print({ note: `quorate: ${plain(path)} is not recorded` });
    }
    const { cases, hasMore } = await readCases(client, run.id, options);
    const more = hasMore ? ['', 'There are more cases: raise --limit.'] : [];
    if (options.download === undefined && cases.some(({ attempts }) => attempts.some((one) => one.attachments)))
      more.push('', `To get the attachments: quorate tests show ${run.id} --download DIR`);
    return {
      value: { ...run, cases, hasMore },
      text: [describeRun(run), ...cases.flatMap((one) => caseLines(one, options.download)), ...more].join('\n'),
    };
  },
  async cancel(context, { id }, options) {
    const client = connect(context, options);
    const run = await client.testRuns.cancel(await resolveId(client, 'test run', id));
    return { value: run, text: `${run.id} ${run.state}` };
  },
  flaky: (context, _, options) =>
    withHistory(context, options, (history) =>
      limitedTable(flakyTests(history), options, {
        heading: ['FAILED ATTEMPTS', 'FLAKY RUNS', 'LAST RUN', 'TEST'],
        rowOf: (one) => [
          `${one.failures} of ${one.attempts}`,
          `${one.flakyRuns} of ${one.runs}`,
          one.lastRunAt,
          one.name,
        ],
        optional: ['LAST RUN'],
      }),
    ),
  slowest: (context, _, options) =>
    withHistory(context, options, (history) =>
      limitedTable(slowestTests(history), options, {
        heading: ['MEDIAN', 'P90', 'RUNS', 'LAST RUN', 'TEST'],
        rowOf: (one) => [
          formatShortDuration(one.medianMs),
          formatShortDuration(one.p90Ms),
          `${one.runs}`,
          one.lastRunAt,
          one.name,
        ],
        optional: ['LAST RUN', 'RUNS'],
      }),
    ),
  history: (context, { name: wanted }, options) =>
    withHistory(context, options, (history) => {
      const items = resultsOfTest(history, wanted);
      if (items.length === 0)
        return reportNone(context, `no test in the history is named ${wanted}`, 'try a part of its name');
      return limitedTable(items, options, {
        heading: ['RUN', 'RESULT', 'DURATION', 'TEST'],
        rowOf: ({ name, at, pool, passed, ms }) => [
          at,
          passed ? 'passed' : 'failed',
          formatShortDuration(ms),
          withPool(name, pool),
        ],
      });
    }),
  async import(context, { file: paths }, options) {
    const { stored, suite, branch, description } = await chooseHistory(context, options);
    const { files, cases, duplicates, problems } = await importResults(stored, paths);
    for (const problem of problems) await context.print({ note: `quorate: skipped: ${plain(problem)}` });
    const added = `${formatCount(cases, 'result')} of ${formatCount(files, 'file')} added to ${plain(description)}`;
    return {
      value: { suite, branch, files, cases, duplicates, problems },
      text: duplicates === 0 ? added : `${added}; ${formatCount(duplicates, 'file')} imported before`,
    };
  },
};

async function readCases(
  { testRuns }: QuorateClient,
  id: string,
  { all, search, limit = DEFAULT_CASES }: OptionsOf<typeof TESTS.subcommands.show>,
): Promise<{ readonly cases: readonly TestCaseView[]; readonly hasMore: boolean }> {
  const verdict = all || search !== undefined ? undefined : NEED_ATTENTION;
  const cases: TestCaseView[] = [];
  let cursor: string | undefined;
  do {
    const size = Math.min(limit - cases.length, LIMITS.listMax);
    const page = await testRuns.cases(id, { verdict, search, cursor, limit: size });
    cases.push(...page.items);
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined && cases.length < limit);
  return { cases, hasMore: cursor !== undefined };
}

function describeRun(run: TestRunView): string {
  return formatFields([
    ['test run', run.id],
    ['state', run.cancelledBy === null ? run.state : `${run.state}, cancelled by ${run.cancelledBy}`],
    ['problem', run.problem],
    ['cases', formatVerdicts(run)],
    ['open tests', run.openTests ? String(run.openTests) : null],
    ['project', run.project],
    ['suite', run.suite],
    ['branch', run.branch],
    ['command', run.command],
    ['job', run.job],
    ['pipeline', run.pipeline],
    ['workers', run.group && `quorate job list --group ${run.group}`],
    ['started', run.startedAt],
    ['took', formatRunTime(run)],
    ['reports', run.reports.join(', ') || null],
  ]);
}

/** Returns the verdict and title of a case, with the output and the files of its first failure. */
function caseLines(one: TestCaseView, folder = ''): readonly string[] {
  const failure = one.attempts.find(({ status }) => status === 'failed');
  const title = `${inWords(one.verdict)}: ${plain(caseTitle(one))}`;
  const details = (failure?.output ?? failure?.message ?? '').trimEnd();
  const lines = details === '' ? [title] : ['', title, ...details.split('\n').map((line) => `    ${plain(line)}`)];
  return [...lines, ...attachmentLines(failure?.attachments ?? [], folder)];
}

function formatVerdicts({ counts }: TestRunView): string {
  const found = VERDICTS.filter((verdict) => counts[verdict] > 0);
  return found.map((verdict) => `${counts[verdict]} ${inWords(verdict)}`).join(', ') || 'none';
}

function formatRunTime({ durationMs, startedAt }: TestRunView): string {
  return formatShortDuration(durationMs ?? Math.max(0, Date.now() - Date.parse(startedAt)));
}

/** Returns the history that `quorate test` would use with the same flags. */
async function chooseHistory(context: ActionContext, options: QueryOptions): Promise<ChosenHistory> {
  const folder = await realpath(options.directory ?? '.');
  const client = await chooseCluster(context, options);
  const job = client && (await findEnclosingJob(client, context.env));
  const { suite, branch } = await identifySuite(folder, withRefOf(job, context.env), options);
  const stored = locateHistory(context.env, client, { suite, branch, project: options.project });
  const description = `${suite} (branch ${branch}) ${client === null ? 'on this machine' : 'in the cluster'}`;
  return { suite, branch, stored, description };
}

async function withHistory(
  context: ActionContext,
  options: QueryOptions,
  show: (history: BranchHistory) => Result | Promise<number>,
): Promise<Result | number> {
  const { stored, description } = await chooseHistory(context, options);
  const history = await stored.read();
  if (history.runIds.size > 0) return show(history);
  const next = 'choose another with --branch or --suite, or create it with quorate test or quorate tests import';
  return reportNone(context, `there is no history of ${description}`, next);
}

function limitedTable<Item>(items: readonly Item[], options: QueryOptions, layout: TableLayout<Item>): Result {
  const limit = options.limit ?? (options.json ? Infinity : DEFAULT_ROWS);
  return pageResult({ items: items.slice(0, limit), nextCursor: items.length > limit ? `${limit}` : null }, layout);
}

function reportNone({ stderr, format }: ActionContext, what: string, next: string): Promise<number> {
  return printReport(stderr, { what, code: 'notFound', next, exitCode: EXIT.none }, format);
}
