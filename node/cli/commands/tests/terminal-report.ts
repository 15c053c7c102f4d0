import { countVerdicts, type CaseReport, type Verdict } from '../../../../src/testing/report.ts';
import type { Batch } from '../../../../src/testing/scheduler.ts';
import type { CaseResult } from '../../../../src/testing/test.ts';
import { formatCount, formatDuration } from '../../../client/format.ts';
import { jsonOf } from '../../../test-runs/reports/write-reports.ts';
import {
  failedAttempts,
  ownAttempts,
  failureReason,
  quotedSelector,
  plainAttemptText,
  caseTitle,
  VERDICT_WORDS,
} from '../../../test-runs/results/describe-case.ts';
import type { RunReport, TestRunEvent } from '../../../test-runs/results/run-report.ts';
import type { QuietOption } from '../../flags/options.ts';
import type { Output } from '../../terminal/output.ts';
import { plain } from '../../terminal/plain-text.ts';
import { Progress } from '../../terminal/progress.ts';
import { printWaitNotice } from '../../terminal/report-waits.ts';
import type { ActionContext } from '../../terminal/result.ts';

/** The report page has the rest. */
const SHOWN = { failures: 100, lines: 60, names: 500 };
const UPLOAD_WORDS = { read: 'files read', sent: 'blobs uploaded' };
const WARNINGS: ReadonlySet<TestRunEvent['kind']> = new Set([
  'notice',
  'historyFailed',
  'coverageFailed',
  'coverageIncomplete',
]);

/** Prints the events of a test run. With `--json` it prints only the final report, which includes the warnings. */
export class TerminalReport implements Disposable {
  readonly #context: ActionContext;
  readonly #options: QuietOption;
  readonly #shown = new Set<string>();
  readonly #warnings: { readonly code: string; readonly detail: string }[] = [];
  #progress: Progress | null = null;
  #total = 0;
  #run: string | null = null;
  #written = Promise.resolve();

  constructor(context: ActionContext, options: QuietOption) {
    this.#context = context;
    this.#options = options;
  }

  show(event: TestRunEvent): void {
    const { stderr, print } = this.#context;
    if (event.kind === 'testsEnded' || event.kind === 'output') return;
    if (event.kind === 'uploading') {
      if (event.done === 0) this.#startProgress(UPLOAD_WORDS[event.phase], event.total);
      this.#progress?.set(event.done, { total: event.total });
      if (event.done > 0 && event.done === event.total) this.#progress?.stop();
    } else if (event.kind === 'batchEnded') {
      this.#progress?.set(this.#total - event.open);
      this.#showFailures(event.batch, event.failures);
    } else if (event.kind === 'waiting') {
      this.#progress?.clear();
      printWaitNotice(this.#context, event.notice);
    } else if (event.kind === 'finished') {
      const { report, page } = event;
      this.#progress?.stop();
      this.#written = print({
        value: {
          ...jsonOf(report),
          ...(this.#run !== null && { testRun: this.#run }),
          ...(this.#warnings.length > 0 && { warnings: this.#warnings }),
        },
        text: report.cases.length > 0 ? summaryOf(report, page) : undefined,
      });
      // `flush` reports the error.
      this.#written.catch(() => undefined);
    } else {
      const detail = describeEvent(event);
      if (WARNINGS.has(event.kind)) this.#warnings.push({ code: event.kind, detail });
      this.#print(stderr, [`quorate: ${plain(detail)}`]);
      if (event.kind === 'recording') this.#run = event.run;
      if (event.kind === 'listed') this.#startProgress('tests done', event.tests.length * event.pools.length);
    }
  }

  /** Shows the output of a step that failed. */
  showOutput(text: string): void {
    this.#print(this.#context.stderr, linesOf(text));
  }

  /** With `--json`, an error is all that a run without a report prints, so its text includes the notices. */
  withNotices(error: string): string {
    const notices = this.#warnings.filter(({ code }) => code === 'notice').map(({ detail }) => detail);
    return this.#context.format === 'json' ? [error, ...notices].join('\n') : error;
  }

  /** Waits until the final report is printed. */
  flush(): Promise<void> {
    return this.#written;
  }

  [Symbol.dispose](): void {
    this.#progress?.stop();
  }

  #startProgress(what: string, total: number): void {
    const isQuiet = this.#context.format === 'json' || this.#options.quiet;
    this.#total = total;
    this.#progress?.stop();
    this.#progress = new Progress(this.#context, {
      what,
      total,
      ...(isQuiet && { quiet: true }),
    });
  }

  /** Shows the output of a case when it fails for the first time. */
  #showFailures({ worker }: Batch, failures: readonly CaseResult[]): void {
    const { stdout } = this.#context;
    for (const one of failures) {
      const name = plain(caseTitle({ ...one, pool: worker.pool }));
      if (this.#shown.has(name)) continue;
      const lines = this.#shown.add(name).size > SHOWN.failures ? [] : linesOf(plainAttemptText(one).details);
      if (lines.length > SHOWN.lines) lines.splice(SHOWN.lines / 2, lines.length - SHOWN.lines, '…');
      this.#print(stdout, [
        `${stdout.paint('red', 'FAIL')} ${name} on ${plain(worker.machine)}`,
        ...lines.map((line) => `    ${line}`),
      ]);
    }
  }

  /** A failure of the stream is found when it is flushed. */
  #print(output: Output, lines: readonly string[]): void {
    if (this.#context.format === 'json' || lines.length === 0) return;
    this.#progress?.clear();
    output.line(lines.join('\n')).catch(() => undefined);
  }
}

export function describeEvent(
  event: Exclude<TestRunEvent, { readonly kind: 'uploading' | 'testsEnded' | 'output' | 'batchEnded' | 'waiting' | 'finished' }>,
): string {
  switch (event.kind) {
    case 'groupCreated':
      return `to list the workers: quorate jobs --group ${event.group}`;
    case 'recording':
      return `to see the results from anywhere: quorate tests show ${event.run}`;
    case 'stepStarted':
      return event.job === null ? event.step : `${event.step}; to watch: quorate logs -f ${event.job}`;
    case 'listed':
      return `${event.framework}: ${formatCount(event.tests.length, 'test')} to run`;
    case 'batchSplit':
      return `splitting a batch, because ${event.missing} of its ${event.batch.tests.length} tests have no result: ${event.reason}`;
    case 'workerLost':
      return `worker ${event.worker}${event.machine === null ? '' : ` on ${event.machine}`} is lost: ${event.reason}`;
    case 'notice':
      return event.text;
    case 'historyFailed':
      return `the history was not ${event.operation === 'read' ? 'read' : 'stored'}: ${event.reason}`;
    case 'coverageWritten': {
      // Rounded down, so that 100% means all.
      const percent = (Math.floor((1000 * event.covered) / event.total) / 10).toFixed(1);
      return `coverage: ${percent}% of ${formatCount(event.total, event.unit)}, in ${event.files.join(' and ')}`;
    }
    case 'coverageFailed':
      return `the coverage was not written: ${event.reason}`;
    case 'coverageIncomplete':
      return `the coverage omits ${formatCount(event.problems.length, 'file')} that could not be read (${event.problems[0]})`;
  }
}

export function summaryOf({ cases, batches, totalMs, lowerBoundMs, result }: RunReport, page: string): string {
  const counts = Object.entries(countVerdicts(cases)).filter(([verdict, count]) => count > 0 || verdict === 'passed');
  const distinct = (field: 'worker' | 'machine'): string =>
    formatCount(new Set(batches.map((batch) => batch[field])).size, field);
  return [
    ...(['flaky', 'quarantined', 'failed'] as const).flatMap((verdict) => listOf(cases, verdict)),
    `\n${result}: ${counts.map(([verdict, count]) => `${count} ${VERDICT_WORDS[verdict as Verdict]}`).join(', ')}`,
    `time: ${formatDuration(totalMs)} with ${distinct('worker')} on ${distinct('machine')}; perfectly balanced, it would take ${formatDuration(lowerBoundMs)}`,
    `report: ${page}`,
  ].join('\n');
}

function listOf(cases: readonly CaseReport[], verdict: Verdict): readonly string[] {
  const all = cases.filter((one) => one.verdict === verdict);
  const lines = all.slice(0, SHOWN.names).flatMap((one) => {
    const [reason, selector] = [plain(failureReason(one)), quotedSelector(one)];
    const runs = `${failedAttempts(one).length} of ${formatCount(ownAttempts(one).length, 'run')} failed`;
    return [
      `  ${plain(caseTitle(one))}${one.test === null ? '' : ` (${runs})`}`,
      ...(reason === '' ? [] : [`    ${reason}`]),
      ...(selector === null ? [] : [`    select with: ${selector}`]),
    ];
  });
  if (all.length > SHOWN.names) lines.push(`  and ${all.length - SHOWN.names} more`);
  return all.length === 0 ? [] : [`\n${VERDICT_WORDS[verdict]} tests:`, ...lines];
}

function linesOf(text: string): string[] {
  return text.trim() === '' ? [] : text.trimEnd().split('\n').map(plain);
}
