import { formatShortDuration, formatQuantity } from '../../../../../src/api/wording/format.ts';
import type { Attempt, CaseReport, Report } from '../../../../../src/testing/report.ts';
import { PROJECT } from '../../project/project-files.ts';
import {
  clipOutput,
  failedAttempts,
  ownAttempts,
  failureReason,
  quotedSelector,
  plainAttemptText,
  caseTitle,
} from '../../results/describe-case.ts';
import { type Content, element, type Markup } from '../../results/markup.ts';
import { safeAttachments } from '../../results/report-files.ts';
import { withDifferences } from './differences.ts';
import { fileLinks, gallery, leftOut } from './gallery.ts';

/** The limits that keep the page usable when all tests of a large suite fail. */
const SHOWN = {
  casesPerKind: 500,
  batches: 500,
  expandedCases: 3,
  outputsPerStatus: 10,
  foldedAttempts: 10,
  totalOutputLength: 16 * 1024 * 1024,
};
/** The kinds of cases that have details. An `attached` case has never failed, but has attachments. */
const KINDS = ['failed', 'flaky', 'quarantined', 'attached'] as const;
type Kind = (typeof KINDS)[number];

/**
 * Matches the text that differs between two executions that end in the same way, such as times, addresses and ports.
 */
const INCIDENTAL = new RegExp(
  [
    String.raw`\b\d{4}[-/]\d\d[-/]\d\d(?=[T ]\d\d:)`,
    String.raw`(?<!\d)\d\d:\d\d:\d\d(?:[.,]\d+)?`,
    String.raw`(?<![\w.])\d+(?:\.\d+)? ?(?:[nµum]?s|seconds?)\b`,
    String.raw`(?<=duration_ms:? )[\d.]+`,
    String.raw`\b0x[\da-f]{6,}`,
    String.raw`(?<=\w@)[\da-f]{6,8}\b`,
    String.raw`(?<=localhost:|127\.0\.0\.1:|goroutine |\(node:|/pytest-|/batch-)\d+`,
    String.raw`(?<=' )\(\d+\)(?= panicked)`,
  ].join('|'),
  'g',
);
const PATH = /\/[^\s'"():]*/g;
/** Everything up to the copy of the project, in a job or on this machine. */
const WORKER_FOLDER = new RegExp(String.raw`^.*/${PROJECT}(?=/|$)`);

/** An attempt with its position among those of its case, counted from 1. */
interface NumberedAttempt extends Attempt {
  readonly number: number;
}

/** The cases that failed at least once or have attachments, with the output and the files of their attempts. */
export class CaseDetails {
  readonly #report: Report;
  readonly #anchors: ReadonlyMap<CaseReport, string>;
  readonly #batchesWithFiles: readonly number[];
  readonly #outputLength: number;

  constructor(report: Report) {
    this.#report = report;
    const shown = KINDS.flatMap((kind) => this.#casesOf(kind).slice(0, SHOWN.casesPerKind));
    const outputs = shown.reduce(
      (sum, testCase) => sum + Math.min(failedAttempts(testCase).length, SHOWN.outputsPerStatus),
      0,
    );
    this.#anchors = new Map(shown.map((testCase, at) => [testCase, `case-${at + 1}`]));
    this.#batchesWithFiles = report.batches.flatMap((batch, at) => (safeAttachments(batch).length > 0 ? at : []));
    this.#outputLength = Math.floor(SHOWN.totalOutputLength / outputs);
  }

  /** Returns the id of a case's element, or an empty string if the case is not shown. */
  anchorOf(testCase: CaseReport): string {
    return this.#anchors.get(testCase) ?? '';
  }

  /** Returns the details of the cases of one kind. */
  of(kind: Kind): Content {
    const all = this.#casesOf(kind);
    const shown = all.filter((testCase) => this.#anchors.has(testCase)).map((testCase, at) => this.#case(testCase, at));
    return all.length > 0 && [shown, leftOut(all.length - shown.length, 'test')];
  }

  /** Returns the files of batches that belong to no case. */
  ofBatches(): Content {
    const shown = this.#batchesWithFiles.slice(0, SHOWN.batches).map((at) => {
      const batch = this.#report.batches[at];
      const files = safeAttachments(batch);
      return element('details', {}, [
        element('summary', {}, [
          element('b', {}, `Batch ${at + 1} on ${batch?.machine}`),
          element('small', {}, formatQuantity(files.length, 'file')),
        ]),
        element('div', { id: `batch-${at + 1}` }, gallery(files)),
      ]);
    });
    return shown.length > 0 && [shown, leftOut(this.#batchesWithFiles.length - shown.length, 'list')];
  }

  #casesOf(kind: Kind): readonly CaseReport[] {
    const hasOnlyFiles = (testCase: CaseReport): boolean =>
      failedAttempts(testCase).length === 0 && safeAttachments(ownAttempts(testCase)[0]).length > 0;
    return this.#report.cases.filter((testCase) =>
      kind === 'attached' ? hasOnlyFiles(testCase) : testCase.verdict === kind,
    );
  }

  #case(testCase: CaseReport, at: number): Markup {
    const { verdict } = testCase;
    const attempts = ownAttempts(testCase);
    const failed = failedAttempts(testCase).length;
    const selector = quotedSelector(testCase);
    const seen = { passed: 0, failed: 0, skipped: 0 };
    const shown = foldAttempts(attempts).filter(([first]) => {
      if (first === undefined) return false;
      seen[first.status] += 1;
      return seen[first.status] <= SHOWN.outputsPerStatus;
    });
    return element(
      'details',
      { class: verdict, open: verdict === 'failed' && at < SHOWN.expandedCases ? '' : undefined },
      [
        element('summary', {}, [
          element('b', {}, caseTitle(testCase)),
          element(
            'small',
            {},
            failed > 0 ? `${failed} of ${formatQuantity(attempts.length, 'attempt')} failed` : verdict,
          ),
          element('span', {}, failureReason(testCase)),
        ]),
        // The anchor is on the content, because browsers expand `details` only for a link to something inside it.
        element('div', { id: this.anchorOf(testCase) }, [
          selector !== null && element('p', {}, 'Select with ', element('code', { class: 'selector' }, selector)),
          shown.map((equal) => this.#attempts(equal)),
          leftOut(attempts.length - shown.flat().length, 'attempt'),
        ]),
      ],
    );
  }

  #attempts(equal: readonly NumberedAttempt[]): Content {
    const [first, ...others] = equal.slice(0, SHOWN.foldedAttempts);
    if (first === undefined) return false;
    const { details } = plainAttemptText(first);
    const repeats = others.map((other) => [element('p', {}, this.#facts(other)), fileLinks(safeAttachments(other))]);
    return [
      element('p', {}, element('span', { class: `badge ${first.status}` }, first.status), ' ', this.#facts(first)),
      details !== '' && element('pre', { tabindex: 0 }, withDifferences(clipOutput(details, this.#outputLength))),
      gallery(safeAttachments(first)),
      others.length > 0 &&
        element('details', { class: 'folded' }, [
          element('summary', {}, `${formatQuantity(equal.length - 1, 'more attempt')} ${first.status} in the same way`),
          repeats,
          leftOut(equal.length - 1 - others.length, 'attempt'),
        ]),
    ];
  }

  #facts({ number, ms, batch }: NumberedAttempt): Content {
    const machine = this.#report.batches[batch]?.machine;
    const hasFiles = this.#batchesWithFiles.slice(0, SHOWN.batches).includes(batch);
    return [
      `Attempt ${number} · ${formatShortDuration(ms)}${machine === undefined ? '' : ` on ${machine}`}`,
      hasFiles && [' · ', element('a', { href: `#batch-${batch + 1}` }, 'files of its batch')],
    ];
  }
}

/** Groups the attempts that are equal but for times, addresses and the folder of the worker. */
export function foldAttempts(attempts: readonly Attempt[]): readonly (readonly NumberedAttempt[])[] {
  const numbered = attempts.map((attempt, at) => ({ ...attempt, number: at + 1 }));
  return [...Map.groupBy(numbered, withoutIncidentals).values()];
}

function withoutIncidentals(attempt: Attempt): string {
  const details = plainAttemptText(attempt).details.replaceAll(PATH, (path) => path.replace(WORKER_FOLDER, ''));
  return `${attempt.status} ${details.replaceAll(INCIDENTAL, '\0')}`;
}
