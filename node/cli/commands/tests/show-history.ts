import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatDuration } from '../../../client/format.ts';
import { type PageTable, printPage } from '../../terminal/print-page.ts';
import { errorFormat, printReport } from '../../terminal/report-error.ts';
import type { BranchHistory, Subject } from '../../../test-runs/history/branch-history.ts';
import { chooseHistory, type HistoryOptions } from './choose-history.ts';
import type { RunSample } from '../../../test-runs/history/segment.ts';
import { isFlaky, summarize, type Summary } from '../../../test-runs/history/summarize.ts';

export interface QueryOptions extends HistoryOptions {
  readonly limit?: number;
}

const SHOWN = 20;

export function showFlaky(context: CommandContext, _: readonly [], options: QueryOptions): Promise<number> {
  return withHistory(context, options, (history) => {
    const items = summariesOf(history, isFlaky).toSorted((a, b) => b.failures / b.attempts - a.failures / a.attempts);
    return print(context, options, items, {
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
    const items = summariesOf(history, () => true).toSorted((a, b) => b.medianMs - a.medianMs);
    return print(context, options, items, {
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
    const items = findSubjects(history, wanted).flatMap(({ key, name }) =>
      history
        .samples(key)
        .map(({ at, ms, passed, run: { pool } }) => ({ name, at: new Date(at).toISOString(), pool, passed, ms }))
        .toReversed(),
    );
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

/** The one with this name, or else all that contain it. A case hides the whole test of the same name. */
function findSubjects(history: BranchHistory, wanted: string): readonly Subject[] {
  const similar = history.subjects().filter(({ name }) => name.includes(wanted));
  const exact = similar.filter(({ name }) => name === wanted);
  const found = exact.length > 0 ? exact : similar;
  return found.some(isCase) ? found.filter(isCase) : found;
}

function isCase({ suite }: Subject): boolean {
  return suite !== null;
}

function summariesOf(history: BranchHistory, accepts: (samples: readonly RunSample[]) => boolean): readonly Summary[] {
  const cases = history.subjects().filter(isCase);
  return cases.flatMap(({ key, name }) => {
    const samples = history.samples(key);
    return accepts(samples) ? [summarize(name, samples)] : [];
  });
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
