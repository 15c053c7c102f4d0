import { countVerdicts, type CaseReport, type Verdict } from '../../../../src/testing/report.ts';
import type { Batch, Scheduler } from '../../../../src/testing/scheduler.ts';
import type { CaseResult } from '../../../../src/testing/test.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { formatCount, formatDuration } from '../../../client/format.ts';
import type { ConnectionOptions, QuietOption } from '../../flags/options.ts';
import type { Output } from '../../terminal/output.ts';
import { plain } from '../../../client/plain-text.ts';
import { Progress } from '../../terminal/progress.ts';
import { textOf, titleOf, VERDICT_WORDS } from '../../../test-runs/results/describe-case.ts';
import type { RunReport } from '../../../test-runs/results/run-report.ts';

/** The report page has all. */
const SHOWN = { failures: 100, lines: 60, names: 50 };

/** What a person sees of a run. With `--json` that is nothing. */
export class TerminalReport implements Disposable {
  readonly #context: CommandContext;
  readonly #options: ConnectionOptions & QuietOption;
  readonly #shown = new Set<string>();
  #progress: Progress | null = null;
  #total = 0;

  constructor(context: CommandContext, options: ConnectionOptions & QuietOption) {
    this.#context = context;
    this.#options = options;
  }

  notice(text: string): void {
    this.#print(this.#context.stderr, [`quorate: ${plain(text)}`]);
  }

  output(text: string): void {
    this.#print(this.#context.stderr, linesOf(text));
  }

  begin(total: number): void {
    const { json, quiet } = this.#options;
    this.#total = total;
    this.#progress = new Progress(this.#context, {
      what: 'tests done',
      total,
      ...((json || quiet) && { quiet: true }),
    });
  }

  /** Shows the output of a case when it fails for the first time. */
  batch({ worker }: Batch, failures: readonly CaseResult[], scheduler: Scheduler): void {
    const { stdout } = this.#context;
    this.#progress?.set(this.#total - scheduler.open());
    for (const one of failures) {
      const name = plain(titleOf({ ...one, pool: worker.pool }));
      if (this.#shown.has(name)) continue;
      const lines = this.#shown.add(name).size > SHOWN.failures ? [] : linesOf(textOf(one).details);
      if (lines.length > SHOWN.lines) lines.splice(SHOWN.lines / 2, lines.length - SHOWN.lines, '…');
      this.#print(stdout, [
        `${stdout.paint('red', 'FAIL')} ${name} on ${plain(worker.machine)}`,
        ...lines.map((line) => `    ${line}`),
      ]);
    }
  }

  summary({ cases, batches, totalMs, lowerBoundMs, result }: RunReport, page: string): void {
    this.#progress?.stop();
    const counts = Object.entries(countVerdicts(cases)).filter(([verdict, count]) => count > 0 || verdict === 'passed');
    const distinct = (field: 'worker' | 'machine'): string =>
      formatCount(new Set(batches.map((batch) => batch[field])).size, field);
    this.#print(this.#context.stdout, [
      ...(['flaky', 'quarantined', 'failed'] as const).flatMap((verdict) => listOf(cases, verdict)),
      `\n${result}: ${counts.map(([verdict, count]) => `${count} ${VERDICT_WORDS[verdict as Verdict]}`).join(', ')}`,
      `time: ${formatDuration(totalMs)} with ${distinct('worker')} on ${distinct('machine')}; the lower bound is ${formatDuration(lowerBoundMs)}`,
      `report: ${page}`,
    ]);
  }

  [Symbol.dispose](): void {
    this.#progress?.stop();
  }

  /** A failure of the stream is found when it is flushed. */
  #print(output: Output, lines: readonly string[]): void {
    if (this.#options.json || lines.length === 0) return;
    this.#progress?.clear();
    output.line(lines.join('\n')).catch(() => undefined);
  }
}

function listOf(cases: readonly CaseReport[], verdict: Verdict): readonly string[] {
  const all = cases.filter((one) => one.verdict === verdict);
  const lines = all.slice(0, SHOWN.names).map(({ attempts, ...one }) => {
    const failed = attempts.filter(({ status }) => status === 'failed').length;
    const runs = `${failed} of ${formatCount(attempts.length, 'run')} failed`;
    // The name of a failure outside of the tests says little.
    return `  ${plain(titleOf(one))} (${plain((one.test === null && attempts[0]?.message) || runs)})`;
  });
  if (all.length > lines.length) lines.push(`  and ${all.length - lines.length} more`);
  return all.length === 0 ? [] : [`\n${VERDICT_WORDS[verdict]} tests:`, ...lines];
}

function linesOf(text: string): string[] {
  return text.trim() === '' ? [] : text.trimEnd().split('\n').map(plain);
}
