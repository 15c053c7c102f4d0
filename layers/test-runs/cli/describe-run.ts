import { dirname, join } from 'node:path';
import { formatCount, formatShortDuration, inWords } from '../../../src/api/wording/format.ts';
import { NEEDS_NEIGHBOURS } from '../../../src/testing/batch-outcome.ts';
import { countVerdicts, type CaseReport, type Verdict } from '../../../src/testing/report.ts';
import type { Attachment, CaseResult } from '../../../src/testing/test.ts';
import {
  caseTitle,
  clipOutput,
  failedAttempts,
  ownAttempts,
  plainAttemptText,
  quoteWords,
  skipReason,
} from '../run/results/describe-case.ts';
import type { CoverageEvent, Remark, RunReport, TestRunEvent } from '../run/results/run-report.ts';
import { type ProgramOutput, plain, type Style } from '../../../node/cli/index.ts';
import { printableLine } from './batch-live-output.ts';
import { needsNeighbours } from './repeat-command.ts';

/** How much the terminal shows. The HTML report has the rest. */
const SHOWN = { firstLines: 20, lastLines: 40, lineLength: 1000, names: 50, attachments: 4, skipReasons: 10 };
/** Matches the line with which a framework reports a test that has passed. */
const PASSED_LINE = /\sPASSED +\[|^\s*(✓|✔|--- PASS:|\[ +OK \]) | \.\.\. ok$/;
const RESULT_STYLES: Readonly<Record<RunReport['result'], Style>> = {
  passed: 'green',
  failed: 'red',
  incomplete: 'yellow',
  interrupted: 'yellow',
};
const REMARK_HEADINGS: Readonly<Record<Remark['kind'], string>> = {
  output: 'output:',
  warning: 'warnings:',
  duration: 'slowest tests:',
};

/** An event that is printed as one line of text, beside the results. */
export type WarningEvent = CoverageEvent | Extract<TestRunEvent, { readonly kind: 'notice' | 'historyFailed' }>;

/** What the user can do after a run. */
export interface NextSteps {
  /** The command line that repeats the failed tests, or null if none has failed. */
  readonly repeat: string | null;
  /** The path of the HTML report. */
  readonly page: string;
  /** The link to the record in the cluster, or the command that shows it. */
  readonly record: string | null;
}

export function describeEvent(event: WarningEvent): string {
  switch (event.kind) {
    case 'notice':
      return event.text;
    case 'historyFailed':
      return `the history was not ${event.operation === 'read' ? 'read' : 'stored'}: ${event.reason}`;
    case 'coverageWritten': {
      // The percentage is rounded down, so that 100% means that everything is covered.
      const percent = (Math.floor((1000 * event.covered) / event.total) / 10).toFixed(1);
      return `coverage: ${percent}% of ${formatCount(event.total, event.unit)}, in ${event.files.join(' and ')}`;
    }
    case 'coverageFailed':
      return `the coverage was not written: ${event.reason}`;
    case 'coverageIncomplete':
      return `the coverage omits ${formatCount(event.problems.length, 'file')} that could not be read (${event.problems[0]})`;
  }
}

/** Returns the text that is printed at the end of a run: remarks, notable cases, counts and next steps. */
export function describeSummary(
  report: RunReport,
  { repeat, page, record }: NextSteps,
  output: Pick<ProgramOutput, 'paint'>,
): string {
  const { cases, batches, totalMs, result } = report;
  const counts = Object.entries(countVerdicts(cases))
    .filter(([verdict, count]) => count > 0 || verdict === 'passed')
    .map(([verdict, count]) => `${count} ${inWords(verdict)}`);
  const distinct = (field: 'worker' | 'machine'): string =>
    formatCount(new Set(batches.map((batch) => batch[field])).size, field);
  return [
    ...remarksByKind(report),
    ...skipsByReason(cases),
    ...(['flaky', 'quarantined', 'failed'] as const).flatMap((verdict) =>
      verdictSection(cases, verdict, dirname(page), output),
    ),
    '',
    output.paint('bold', output.paint(RESULT_STYLES[result], `${result}: ${counts.join(', ')}`)),
    `time:   ${formatShortDuration(totalMs)} with ${distinct('worker')} on ${distinct('machine')}`,
    ...(repeat === null ? [] : [`repeat: ${repeat}`]),
    `report: ${plain(page)}`,
    ...(record === null ? [] : [`        ${plain(record)}`]),
  ].join('\n');
}

function remarksByKind({ remarks = [] }: RunReport): readonly string[] {
  const groups = [...Map.groupBy(remarks, ({ kind }) => kind)];
  return groups.flatMap(([kind, own]) => ['', REMARK_HEADINGS[kind], ...own.flatMap(remarkLines)]);
}

function remarkLines({ kind, sources: [first = '', ...others], text }: Remark): readonly string[] {
  if (kind === 'duration') return [`  ${plain(text)} ${plain(first)}`];
  const heading = `  ${plain(first)}${others.length > 0 ? ` and ${others.length} more` : ''}`;
  return [heading, ...printableLines(text).map((line) => `    ${line}`.trimEnd())];
}

/** Returns the lines that count the skipped cases by their reason, with the most frequent reason first. */
function skipsByReason(cases: readonly CaseReport[]): readonly string[] {
  const skipped = cases.filter(({ verdict }) => verdict === 'skipped');
  if (skipped.length === 0) return [];
  const groups = [...Map.groupBy(skipped, skipReason)].toSorted(([, a], [, b]) => b.length - a.length);
  const shown = groups.slice(0, SHOWN.skipReasons);
  const rows = shown.map(([reason, { length }]) => ({ count: length, reason: plain(reason) || '(no reason given)' }));
  const others = skipped.length - shown.reduce((sum, [, { length }]) => sum + length, 0);
  if (others > 0) rows.push({ count: others, reason: '(other reasons, which are in the report)' });
  const width = String(skipped.length).length;
  return ['', 'skipped tests:', ...rows.map(({ count, reason }) => `  ${String(count).padStart(width)}  ${reason}`)];
}

/**
 * Returns the lines that list the cases with one verdict. Their output was shown when they failed, so the list has only
 * their names, selectors and attachments.
 */
function verdictSection(
  cases: readonly CaseReport[],
  verdict: Verdict,
  folder: string,
  output: Pick<ProgramOutput, 'paint'>,
): readonly string[] {
  const all = cases.filter((one) => one.verdict === verdict);
  const lines = all.slice(0, SHOWN.names).flatMap((one) => {
    const runs = ownAttempts(one).length;
    const remark = needsNeighbours(one) ? NEEDS_NEIGHBOURS : `${failedAttempts(one).length} of ${runs} runs failed`;
    const title = `  ${printableTitle(one)}${runs > 1 ? output.paint('dim', ` (${remark})`) : ''}`;
    return [title, ...selectorLines(one), ...attachmentLines(failedAttempts(one)[0]?.attachments ?? [], folder)];
  });
  if (all.length > SHOWN.names) lines.push(`  and ${all.length - SHOWN.names} more`);
  return all.length === 0 ? [] : ['', `${inWords(verdict)} tests:`, ...lines];
}

/**
 * Returns the line with the arguments that select a case. The title of the case cannot serve as such an argument,
 * because it is a JUnit name, which hardly any framework accepts.
 */
function selectorLines({ selector = [] }: CaseReport): readonly string[] {
  return selector.length === 0 ? [] : [`    select: ${quoteWords(selector)}`];
}

/**
 * Returns lines with the names and paths of the first few attachments.
 * @param folder the folder of the reports
 */
export function attachmentLines(attachments: readonly Attachment[], folder: string): readonly string[] {
  const lines = attachments
    .slice(0, SHOWN.attachments)
    .map(({ name, path }) => `    ${plain(name)}: ${plain(join(folder, path))}`);
  const omitted = attachments.length - lines.length;
  return omitted === 0 ? lines : [...lines, `    and ${omitted} more in the report`];
}

/** Returns the printable title of a case. A suite that equals the name is omitted, as for a file or command. */
export function printableTitle({ suite, name, pool }: Pick<CaseReport, 'suite' | 'name' | 'pool'>): string {
  return plain(caseTitle({ suite: suite === name ? '' : suite, name, pool }));
}

/**
 * Returns the message and output of a failure as indented lines. The output of a crash is that of its whole batch, so
 * the lines about passed tests are left out.
 */
export function failureLines(failure: CaseResult): readonly string[] {
  const isOfBatch = failure.outside === true || failure.suite === '';
  const lines = printableLines(plainAttemptText(failure).details).filter(
    (line) => !(isOfBatch && PASSED_LINE.test(line)),
  );
  const excess = lines.length - SHOWN.firstLines - SHOWN.lastLines;
  if (excess > 1) lines.splice(SHOWN.firstLines, excess, `[… ${excess} more lines in the report …]`);
  return lines.map((line) => `    ${plain(clipOutput(line, SHOWN.lineLength))}`.trimEnd());
}

/** Splits output into lines that are safe to print. Blank output has no lines. */
export function printableLines(text: string): string[] {
  return text.trim() === '' ? [] : text.trimEnd().split('\n').map(printableLine);
}
