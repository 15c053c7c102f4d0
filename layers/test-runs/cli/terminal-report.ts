import type { QuietOption } from '../../../node/cli/flags/options.ts';
import type { Batch, Worker } from '../../../src/testing/scheduler.ts';
import type { CaseResult } from '../../../src/testing/test.ts';
import { numberRepeated } from '../../../src/testing/verdicts.ts';
import { jsonOf } from '../run/reports/write-reports.ts';
import { failedAttempts } from '../run/results/describe-case.ts';
import type { RunReport, TestRunEvent } from '../run/results/run-report.ts';
import {
  type ActionContext,
  type ProgramOutput,
  plain,
  printWaitNotice,
  ProgressMeter,
} from '../../../node/cli/index.ts';
import {
  describeEvent,
  failureLines,
  printableLines,
  describeSummary,
  printableTitle,
  type WarningEvent,
} from './describe-run.ts';
import { BatchLiveOutput } from './batch-live-output.ts';
import { RunStatus } from './run-status.ts';

/** The number of failures that are shown with their output. Further failures get one line each. */
const DETAILED_FAILURES = 30;
/** After preparation has taken this long, the user is shown how to watch it. */
const LONG_STEP_MS = 60_000;
const UPLOAD_WORDS = { read: 'reading files', sent: 'uploading' };
const STARTING = 'starting workers and listing tests';

type Event<Kind> = Extract<TestRunEvent, { readonly kind: Kind }>;

export interface TerminalOptions extends QuietOption {
  readonly site: 'local' | 'cluster';
  /** Returns the command that repeats the failures, or null if there are none. */
  readonly repeat: (report: RunReport) => string | null;
  /** Returns the link or command with which the user finds the recorded run with this id. */
  readonly linkTo: (run: string) => string;
}

/**
 * Prints the events of a test run: results on standard output, and progress and notices on standard error. With
 * `--json` it prints only the final report, which includes the warnings.
 */
export class TerminalReport implements Disposable {
  readonly #context: ActionContext;
  readonly #options: TerminalOptions;
  readonly #progress: ProgressMeter;
  readonly #shownFailures = new Set<string>();
  readonly #shownNotices = new Set<string>();
  readonly #warnings: { readonly code: string; readonly detail: string }[] = [];
  /** The notices that are shown after a failure, even if they were shown before. */
  readonly #reminders: string[] = [];
  /** The live output of each running batch, or null if the batch repeats a command whose output was already shown. */
  readonly #outputs = new Map<Batch, BatchLiveOutput | null>();
  /** The text beside the progress until the tests are listed. */
  #phase = 'starting';
  /** One status per `listed` event. A test script has its own status, and one for each framework that it starts. */
  readonly #statuses: RunStatus[] = [];
  /** The status that has changed last. */
  #status: RunStatus | null = null;
  #isStopping = false;
  #longStep: NodeJS.Timeout | undefined;
  #run: string | null = null;
  #written = Promise.resolve();

  constructor(context: ActionContext, options: TerminalOptions) {
    this.#context = context;
    this.#options = options;
    const quiet = context.format === 'json' || options.quiet;
    this.#progress = new ProgressMeter(context, { what: () => this.#describeProgress(), total: null, quiet });
  }

  show(event: TestRunEvent): void {
    switch (event.kind) {
      case 'groupCreated':
        return;
      case 'recording':
        this.#run = event.run;
        return;
      case 'uploading':
        return this.#showUpload(event);
      case 'preparing':
        return this.#showPreparing(event);
      case 'waiting':
        this.#progress.clear();
        return printWaitNotice(this.#context, event.notice);
      case 'listed':
        return this.#showHeadline(event);
      case 'output':
        return this.#showLive(event);
      case 'testsEnded':
        return this.#showResults(event);
      case 'batchEnded':
        return this.#endBatch(event);
      case 'batchSplit':
        if (this.#shownFailures.size === 0) this.#notify('tests without a result run again in smaller batches');
        return;
      case 'workerLost':
        return this.#notify(`a worker${event.machine === null ? '' : ` on ${event.machine}`} is lost: ${event.reason}`);
      case 'coverageWritten':
        return this.#notify(describeEvent(event));
      case 'reminder':
        return void this.#reminders.push(event.text);
      case 'notice':
      case 'historyFailed':
      case 'coverageFailed':
      case 'coverageIncomplete':
        return this.#warn(event);
      case 'finished':
        return this.#finish(event);
    }
  }

  /**
   * Shows why the run has ended before its tests were listed.
   * @param output the output of the step that failed, if any did
   */
  showEarlyFailure(output = ''): void {
    this.#print(this.#context.stderr, printableLines(output));
    this.#showReminders();
  }

  /**
   * Returns the text of an error. With `--json` the notices are appended, because the error is all that a run without a
   * report prints.
   */
  withNotices(error: string): string {
    const notices = this.#warnings.filter(({ code }) => code === 'notice').map(({ detail }) => detail);
    return this.#context.format === 'json' ? [error, ...notices].join('\n') : error;
  }

  /** Waits until the final report is printed. */
  flush(): Promise<void> {
    return this.#written;
  }

  showStopping(): void {
    this.#isStopping = true;
  }

  stopProgress(): void {
    clearTimeout(this.#longStep);
    this.#progress.stop();
  }

  [Symbol.dispose](): void {
    this.stopProgress();
  }

  #describeProgress(): string {
    if (this.#isStopping) return 'stopping';
    const tail = this.#statuses.length === 1 && this.#outputs.size === 1 && this.#outputs.values().next().value?.tail;
    return `${this.#status?.describe() ?? this.#phase}${tail ? `: ${tail}` : ''}`;
  }

  #showUpload({ phase, done, total }: Event<'uploading'>): void {
    if (this.#status !== null) return;
    const hasEnded = done === total;
    this.#phase = hasEnded ? STARTING : `${UPLOAD_WORDS[phase]}: ${done}/${total}`;
    this.#progress.set(done, { total: hasEnded ? null : total });
  }

  #showPreparing({ job }: Event<'preparing'>): void {
    this.#phase = 'preparing';
    clearTimeout(this.#longStep);
    if (job === null) return;
    this.#longStep = setTimeout(
      () => this.#notify(`preparing; to watch: quorate logs -f ${job}`),
      LONG_STEP_MS,
    ).unref();
  }

  #showHeadline(listed: Event<'listed'>): void {
    clearTimeout(this.#longStep);
    this.#status = new RunStatus(listed);
    this.#statuses.push(this.#status);
    this.#updateProgress();
    this.#notify(this.#status.headline(this.#options.site === 'local' ? 'this machine' : 'the cluster'));
  }

  #statusOf(batch: Batch): RunStatus | null {
    return this.#statuses.findLast((status) => status.includes(batch)) ?? this.#status;
  }

  #updateProgress(): void {
    const { done = 0, total = 0 } = this.#status ?? {};
    this.#progress.set(done, { total: total > 1 ? total : null });
  }

  #showLive({ batch, text }: Event<'output'>): void {
    if (!this.#outputs.has(batch)) {
      const status = this.#statusOf(batch);
      const company = status?.total === 1 ? 'alone' : 'withOthers';
      this.#outputs.set(batch, status?.isRepetition(batch) ? null : new BatchLiveOutput(batch, company));
    }
    this.#print(this.#context.stdout, this.#outputs.get(batch)?.push(text) ?? []);
  }

  #showResults({ batch, results }: Event<'testsEnded'>): void {
    this.#status = this.#statusOf(batch);
    this.#status?.addResults(batch, results);
    this.#updateProgress();
    // A test without a result of its own may run again, so it is left out here. If its failure counts, `#endBatch`
    // shows it.
    const own = [...results.values()].filter(({ isUncompleted, needsSuite }) => !isUncompleted && !needsSuite);
    // More live output may follow the results of a command, so its failures wait for the end of the batch.
    if (!this.#outputs.get(batch))
      this.#showFailures(
        batch,
        own.flatMap(({ cases }) => cases),
      );
  }

  #endBatch(event: Event<'batchEnded'>): void {
    const { batch, failures } = event;
    this.#status = this.#statusOf(batch);
    this.#status?.endBatch(event);
    this.#updateProgress();
    this.#print(this.#context.stdout, this.#outputs.get(batch)?.end() ?? []);
    this.#showFailures(batch, failures);
    this.#outputs.delete(batch);
  }

  #showFailures(batch: Batch, cases: readonly CaseResult[]): void {
    const { tests, worker } = batch;
    const failures = numberRepeated(cases.filter(({ status }) => status === 'failed'));
    const wasPrinted = Boolean(this.#outputs.get(batch)) && tests.length === 1;
    const isExplained = failures.length > 1 && failures.some(({ isSummary }) => isSummary);
    // In Go, a failed subtest also fails its parent, so the parent is shown only if it has output of its own.
    const parents = new Set(failures.map(({ name }) => name.slice(0, name.lastIndexOf('/') + 1)));
    for (const one of failures.filter(({ name, output }) => output || !parents.has(`${name}/`))) {
      if (isExplained && one.isSummary && !one.output) continue;
      if (!wasPrinted) this.#showFailure(one, worker);
      else if (isExplained) this.#shownFailures.add(printableTitle({ ...one, pool: worker.pool }));
      else this.#showFailure({ ...one, output: '' }, worker);
    }
  }

  /** Shows a case when it fails for the first time. */
  #showFailure(one: CaseResult, { pool, machine }: Pick<Worker, 'pool' | 'machine'>): void {
    const { stdout } = this.#context;
    const title = printableTitle({ ...one, pool });
    if (this.#shownFailures.has(title)) return;
    const place = this.#options.site === 'local' ? '' : stdout.paint('dim', ` on ${plain(machine)}`);
    const heading = `${stdout.paint('red', 'FAIL')} ${stdout.paint('bold', title)}${place}`;
    const isDetailed = this.#shownFailures.add(title).size <= DETAILED_FAILURES;
    this.#print(stdout, isDetailed ? ['', heading, ...failureLines(one)] : [heading]);
  }

  /**
   * Shows the errors that belong to no test. Some are found only after the last batch, such as a coverage below its
   * threshold. Each message is shown once, because several workers may have found the same error.
   */
  #showErrorsOutsideOfTests({ cases, batches }: RunReport): void {
    const messages = new Set<string | undefined>();
    for (const one of cases.filter(({ test }) => test === null)) {
      const [attempt] = failedAttempts(one);
      if (attempt === undefined || messages.has(attempt.message)) continue;
      messages.add(attempt.message);
      this.#showFailure({ ...one, ...attempt }, { pool: one.pool, machine: batches[attempt.batch]?.machine ?? '' });
    }
  }

  #finish({ report, page }: Event<'finished'>): void {
    const { print, stdout } = this.#context;
    const { repeat, linkTo } = this.#options;
    this.stopProgress();
    for (const live of this.#outputs.values()) this.#print(stdout, live?.end() ?? []);
    this.#showErrorsOutsideOfTests(report);
    if (report.result === 'failed' || report.result === 'incomplete' || report.cases.length === 0)
      this.#showReminders();
    const record = this.#run === null ? null : linkTo(this.#run);
    this.#written = print({
      value: {
        ...jsonOf(report),
        ...(this.#run !== null && { testRun: this.#run }),
        ...(this.#warnings.length > 0 && { warnings: this.#warnings }),
      },
      text:
        report.cases.length > 0
          ? () => describeSummary(report, { repeat: repeat(report), page, record }, stdout)
          : undefined,
    });
    // The error is not lost: `flush` returns this promise to the caller.
    this.#written.catch(() => undefined);
  }

  #warn(event: WarningEvent): void {
    const detail = describeEvent(event);
    this.#warnings.push({ code: event.kind, detail });
    this.#notify(detail);
  }

  #showReminders(): void {
    for (const text of this.#reminders) {
      if (this.#shownNotices.delete(text)) this.#notify(text);
      else this.#warn({ kind: 'notice', text });
    }
  }

  /** Prints a notice on standard error, unless the same text was printed before. */
  #notify(text: string): void {
    const { stderr } = this.#context;
    if (!this.#shownNotices.has(text)) this.#print(stderr, [`${stderr.paint('dim', 'quorate:')} ${plain(text)}`]);
    this.#shownNotices.add(text);
  }

  /** Prints lines in place of the progress bar. With `--json` it prints nothing. */
  #print(output: ProgramOutput, lines: readonly string[]): void {
    if (this.#context.format === 'json' || lines.length === 0) return;
    this.#progress.clear();
    // A write error can be ignored here, because the stream throws it again at the next write or flush.
    output.line(lines.join('\n')).catch(() => undefined);
  }
}
