import { realpath } from 'node:fs/promises';
import { EXIT } from '../../terminal/exit-codes.ts';
import { formatCount, formatDuration } from '../../../client/format.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { BranchHistory } from '../../../test-runs/history/branch-history.ts';
import { identifySuite, type SuiteIdentity } from '../../../test-runs/history/identify-suite.ts';
import { importResults } from '../../../test-runs/history/import-results.ts';
import { locateHistory } from '../../../test-runs/history/open-history.ts';
import { flakyTests, resultsOfTest, slowestTests } from '../../../test-runs/history/queries.ts';
import type { StoredHistory } from '../../../test-runs/history/stored-history.ts';
import { withPool } from '../../../test-runs/results/describe-case.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { pageResult, type TableLayout } from '../../terminal/list-result.ts';
import { printReport } from '../../terminal/report-error.ts';
import type { ActionContext, Result } from '../../terminal/result.ts';
import { chooseCluster } from './choose-cluster.ts';
import { recordedRuns } from './recorded-runs.ts';
import type { TESTS } from './test-commands.ts';

type QueryOptions = OptionsOf<typeof TESTS.subcommands.flaky>;

interface ChosenHistory extends SuiteIdentity {
  readonly stored: StoredHistory;
  /** For messages: `team/app (branch main) in the cluster`. */
  readonly description: string;
}

const DEFAULT_ROWS = 20;

export const tests: Action<typeof TESTS> = {
  ...recordedRuns,
  flaky: (context, _, options) =>
    withHistory(context, options, (history) =>
      tableOf(flakyTests(history), options, {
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
      tableOf(slowestTests(history), options, {
        heading: ['MEDIAN', 'P90', 'RUNS', 'LAST RUN', 'TEST'],
        rowOf: (one) => [
          formatDuration(one.medianMs),
          formatDuration(one.p90Ms),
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
      return tableOf(items, options, {
        heading: ['RUN', 'RESULT', 'DURATION', 'TEST'],
        rowOf: ({ name, at, pool, passed, ms }) => [
          at,
          passed ? 'passed' : 'failed',
          formatDuration(ms),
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

/** The history that `quorate test` uses with the same flags. */
async function chooseHistory(context: ActionContext, options: QueryOptions): Promise<ChosenHistory> {
  const { suite, branch } = await identifySuite(await realpath(options.directory ?? '.'), context.env, options);
  const client = await chooseCluster(context, options);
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

function tableOf<Item>(items: readonly Item[], options: QueryOptions, layout: TableLayout<Item>): Result {
  const limit = options.limit ?? (options.json ? Infinity : DEFAULT_ROWS);
  return pageResult({ items: items.slice(0, limit), nextCursor: items.length > limit ? `${limit}` : null }, layout);
}

function reportNone({ stderr, format }: ActionContext, what: string, next: string): Promise<number> {
  return printReport(stderr, { what, code: 'notFound', next, exitCode: EXIT.none }, format);
}
