import { realpath } from 'node:fs/promises';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount, formatDuration } from '../../../client/format.ts';
import { plain } from '../../../client/plain-text.ts';
import type { BranchHistory } from '../../../test-runs/history/branch-history.ts';
import { identifySuite, type SuiteIdentity } from '../../../test-runs/history/identify-suite.ts';
import { importResults } from '../../../test-runs/history/import-results.ts';
import { locateHistory } from '../../../test-runs/history/open-history.ts';
import { flakyTests, resultsOfTest, slowestTests } from '../../../test-runs/history/queries.ts';
import type { StoredHistory } from '../../../test-runs/history/stored-history.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { type PageTable, printPage } from '../../terminal/print-page.ts';
import { errorFormat, printReport } from '../../terminal/report-error.ts';
import { chooseCluster, type PlaceOptions } from './choose-cluster.ts';

export interface HistoryOptions extends PlaceOptions, Partial<SuiteIdentity> {
  readonly directory?: string;
  readonly project?: string;
}

interface ChosenHistory extends SuiteIdentity {
  readonly stored: StoredHistory;
  /** For messages: `team/app (branch main) in the cluster`. */
  readonly description: string;
}

export interface QueryOptions extends HistoryOptions {
  readonly limit?: number;
}

const SHOWN = 20;

export function showFlaky(context: CommandContext, _: readonly [], options: QueryOptions): Promise<number> {
  return withHistory(context, options, (history) => {
    return print(context, options, flakyTests(history), {
      heading: ['FAILED ATTEMPTS', 'FLAKY RUNS', 'LAST RUN', 'TEST'],
      rowOf: (one) => [
        `${one.failures} of ${one.attempts}`,
        `${one.flakyRuns} of ${one.runs}`,
        one.lastRunAt,
        one.name,
      ],
      optional: ['LAST RUN'],
    });
  });
}

export function showSlowest(context: CommandContext, _: readonly [], options: QueryOptions): Promise<number> {
  return withHistory(context, options, (history) => {
    return print(context, options, slowestTests(history), {
      heading: ['MEDIAN', 'P90', 'RUNS', 'LAST RUN', 'TEST'],
      rowOf: (one) => [formatDuration(one.medianMs), formatDuration(one.p90Ms), `${one.runs}`, one.lastRunAt, one.name],
      optional: ['LAST RUN', 'RUNS'],
    });
  });
}

export function showHistory(
  context: CommandContext,
  [wanted]: readonly [name: string],
  options: QueryOptions,
): Promise<number> {
  return withHistory(context, options, (history) => {
    const items = resultsOfTest(history, wanted);
    if (items.length === 0)
      return printNone(context, options, `no test in the history is named ${wanted}`, 'try a part of its name');
    return print(context, options, items, {
      heading: ['RUN', 'RESULT', 'DURATION', 'TEST'],
      rowOf: ({ name, at, pool, passed, ms }) => [
        at,
        passed ? 'passed' : 'failed',
        formatDuration(ms),
        pool === '' ? name : `${name} [${pool}]`,
      ],
    });
  });
}

export async function importFiles(
  context: CommandContext,
  [paths]: readonly [paths: readonly string[]],
  options: HistoryOptions,
): Promise<number> {
  const { stored, suite, branch, description } = await chooseHistory(context, options);
  const { files, cases, duplicates, problems } = await importResults(stored, paths);
  if (options.json) {
    await context.stdout.json({ suite, branch, files, cases, duplicates, problems });
    return EXIT.done;
  }
  for (const problem of problems) await context.stderr.line(`quorate: skipped: ${plain(problem)}`);
  const added = `${formatCount(cases, 'result')} of ${formatCount(files, 'file')} added to ${plain(description)}`;
  await context.stdout.line(duplicates === 0 ? added : `${added}; ${formatCount(duplicates, 'file')} imported before`);
  return EXIT.done;
}

/** The history that `quorate test` uses with the same flags. */
async function chooseHistory(context: CommandContext, options: HistoryOptions): Promise<ChosenHistory> {
  const { suite, branch } = await identifySuite(await realpath(options.directory ?? '.'), context.env, options);
  const client = await chooseCluster(context, options);
  const stored = locateHistory(context.env, client, { suite, branch, project: options.project });
  const description = `${suite} (branch ${branch}) ${client === null ? 'on this machine' : 'in the cluster'}`;
  return { suite, branch, stored, description };
}

async function withHistory(
  context: CommandContext,
  options: QueryOptions,
  show: (history: BranchHistory) => Promise<number>,
): Promise<number> {
  const { stored, description } = await chooseHistory(context, options);
  const history = await stored.read();
  if (history.runIds.size > 0) return show(history);
  const next = 'choose another with --branch or --suite, or begin it with quorate test or quorate tests import';
  return printNone(context, options, `there is no history of ${description}`, next);
}

function print<Item>(
  context: CommandContext,
  options: QueryOptions,
  items: readonly Item[],
  table: PageTable<Item>,
): Promise<number> {
  const limit = options.limit ?? (options.json ? Infinity : SHOWN);
  const nextCursor = items.length > limit ? `${limit}` : null;
  return printPage(context, options, { items: items.slice(0, limit), nextCursor }, table);
}

function printNone({ stderr }: CommandContext, options: QueryOptions, what: string, next: string): Promise<number> {
  return printReport(stderr, { what, code: 'notFound', next, exitCode: EXIT.none }, errorFormat(options));
}
