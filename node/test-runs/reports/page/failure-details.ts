import type { Attempt, CaseReport, Report } from '../../../../src/testing/report.ts';
import { formatCount, formatDuration } from '../../../client/format.ts';
import { clipOutput } from '../../results/clip-output.ts';
import { failuresOf, textOf, titleOf } from '../../results/describe-case.ts';
import { type Content, element, type Markup } from '../../results/markup.ts';
import { REPORT_FILES } from '../../results/report-files.ts';

/** These keep the page usable when all tests of a large suite fail. */
const SHOWN = {
  casesPerVerdict: 500,
  expandedCases: 3,
  attemptsPerStatus: 10,
  summaryLength: 200,
  totalOutputLength: 16 * 1024 * 1024,
};
const VERDICTS = ['failed', 'flaky', 'quarantined'] as const;

/** The cases that failed at least once, with the output of their attempts. */
export class FailureDetails {
  readonly #report: Report;
  readonly #anchors: ReadonlyMap<CaseReport, string>;
  readonly #outputLength: number;

  constructor(report: Report) {
    const shown = VERDICTS.flatMap((verdict) =>
      report.cases.filter((one) => one.verdict === verdict).slice(0, SHOWN.casesPerVerdict),
    );
    const outputs = shown.reduce((sum, one) => sum + Math.min(failuresOf(one).length, SHOWN.attemptsPerStatus), 0);
    this.#report = report;
    this.#anchors = new Map(shown.map((one, at) => [one, `case-${at + 1}`]));
    this.#outputLength = Math.floor(SHOWN.totalOutputLength / outputs);
  }

  /** Empty if the case is not shown. */
  anchorOf(one: CaseReport): string {
    return this.#anchors.get(one) ?? '';
  }

  of(verdict: (typeof VERDICTS)[number]): Content {
    const all = this.#report.cases.filter((one) => one.verdict === verdict);
    const shown = all.filter((one) => this.#anchors.has(one)).map((one, at) => this.#case(one, at));
    return all.length > 0 && [shown, leftOut(all.length - shown.length, 'test')];
  }

  #case(one: CaseReport, at: number): Markup {
    const { verdict, attempts } = one;
    const failures = failuresOf(one);
    const seen = { passed: 0, failed: 0, skipped: 0 };
    const shown = attempts.flatMap((attempt, index) =>
      (seen[attempt.status] += 1) > SHOWN.attemptsPerStatus ? [] : [this.#attempt(attempt, index)],
    );
    return element(
      'details',
      { class: verdict, open: verdict === 'failed' && at < SHOWN.expandedCases ? '' : undefined },
      [
        element('summary', {}, [
          element('b', {}, titleOf(one)),
          element('small', {}, `${failures.length} of ${formatCount(attempts.length, 'attempt')} failed`),
          element('span', {}, textOf(failures[0]).message.slice(0, SHOWN.summaryLength)),
        ]),
        // Browsers expand the element for a link to its content, but not for a link to itself.
        element('div', { id: this.anchorOf(one) }, shown, leftOut(attempts.length - shown.length, 'attempt')),
      ],
    );
  }

  #attempt(attempt: Attempt, index: number): Content {
    const { status, ms, batch } = attempt;
    const { details } = textOf(attempt);
    const machine = this.#report.batches[batch]?.machine;
    const facts = ` Attempt ${index + 1} · ${formatDuration(ms)}${machine === undefined ? '' : ` on ${machine}`}`;
    return [
      element('p', {}, element('span', { class: `badge ${status}` }, status), facts),
      details !== '' && element('pre', { tabindex: 0 }, clipOutput(details, this.#outputLength)),
    ];
  }
}

function leftOut(count: number, what: string): Content {
  return count > 0 && element('p', {}, `${REPORT_FILES.json} has ${formatCount(count, `more ${what}`)}.`);
}
