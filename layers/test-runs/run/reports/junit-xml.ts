import { join } from 'node:path';
import { inertMediaType } from '../../rules/results-tree.ts';
import { type Attempt, type CaseReport, countVerdicts } from '../../../../src/testing/report.ts';
import {
  decidingAttempt,
  caseDurationMs,
  failedAttempts,
  NOT_RUN_MESSAGE,
  ownAttempts,
  plainAttemptText,
  withPool,
} from '../results/describe-case.ts';
import { type Content, element, type Markup, startTag, XML_DECLARATION } from '../results/markup.ts';
import { safeAttachments } from '../results/report-files.ts';
import type { RunReport } from '../results/run-report.ts';

/**
 * The most reruns that are written for a case. Each case is one string in memory, and with `--count` it can have
 * thousands of failures.
 */
const RERUNS_MAX = 100;
const ATTACHMENT = '[[ATTACHMENT|';

/**
 * Yields the report as JUnit XML, piece by piece.
 * @param folder the folder of the results, as the reader of the file can find it
 */
export function* junitXml(report: RunReport, folder: string): Generator<string, void> {
  const { suite: name, cases, totalMs } = report;
  const totals = { tests: cases.length, failures: countVerdicts(cases).failed, errors: 0, time: secondsOf(totalMs) };
  yield `${XML_DECLARATION}${startTag('testsuites', { name, ...totals }).source}\n`;
  for (const [title, own] of Map.groupBy(cases, ({ suite, pool }) => withPool(suite || name, pool))) {
    yield `  ${suiteTag(title, own, report).source}\n`;
    for (const testCase of own) yield `    ${caseElement(testCase, folder).source}\n`;
    yield '  </testsuite>\n';
  }
  yield '</testsuites>\n';
}

function suiteTag(name: string, cases: readonly CaseReport[], { startedAt }: RunReport): Markup {
  const { failed, skipped, quarantined, notRun } = countVerdicts(cases);
  const file = cases[0]?.file;
  return startTag('testsuite', {
    name,
    tests: cases.length,
    failures: failed,
    errors: 0,
    skipped: skipped + quarantined + notRun,
    time: secondsOf(cases.reduce((sum, testCase) => sum + caseDurationMs(testCase), 0)),
    timestamp: startedAt,
    file: cases.every((testCase) => testCase.file === file) ? file : undefined,
  });
}

/**
 * Returns the element of a case. The pool is part of its name, because readers merge cases whose class and name are
 * equal.
 */
function caseElement(testCase: CaseReport, folder: string): Markup {
  const { suite, name, pool, file } = testCase;
  const attributes = { classname: suite, name: withPool(name, pool), file, time: secondsOf(caseDurationMs(testCase)) };
  // The marker is defused, because Jenkins would publish any file that the output of a test names with it.
  const output =
    testCase.verdict === 'quarantined' &&
    plainAttemptText(decidingAttempt(testCase)).details.replaceAll(ATTACHMENT, '[[ ATTACHMENT|');
  const printed = [output, ...attachmentLines(testCase, folder)].filter(Boolean).join('\n');
  return element('testcase', attributes, outcomeOf(testCase), printed !== '' && element('system-out', {}, printed));
}

/**
 * Returns a line for each attachment, with images first, because GitLab shows only the first one, as a screenshot. A
 * path that contains a delimiter is left out, since the format has no way to escape it.
 */
function attachmentLines(testCase: CaseReport, folder: string): readonly string[] {
  const attempts = new Set([...failedAttempts(testCase), ...ownAttempts(testCase)].slice(0, RERUNS_MAX));
  const all = [...attempts].flatMap(safeAttachments);
  const images = all.filter((attachment) => inertMediaType(attachment)?.startsWith('image/'));
  const differences = images.filter(({ name }) => /\bdiff\b/.test(name));
  const paths = new Set([...differences, ...images, ...all].map(({ path }) => join(folder, path)));
  return [...paths].filter((path) => !/[|\p{Cc}\u2028\u2029]|\]\]/u.test(path)).map((path) => `${ATTACHMENT}${path}]]`);
}

function outcomeOf(testCase: CaseReport): Content {
  const { message, details } = plainAttemptText(decidingAttempt(testCase));
  switch (testCase.verdict) {
    case 'passed':
      return [];
    case 'flaky':
      return reruns('flakyFailure', failedAttempts(testCase));
    case 'failed':
      return [
        element('failure', { message, type: 'failure' }, details),
        reruns('rerunFailure', failedAttempts(testCase).slice(1)),
      ];
    case 'quarantined':
      return element('skipped', { message: `quarantined: ${message || 'failed'}` });
    case 'skipped':
      return element('skipped', { message });
    case 'notRun':
      return element('skipped', { message: NOT_RUN_MESSAGE });
  }
}

function reruns(name: 'flakyFailure' | 'rerunFailure', failures: readonly Attempt[]): Content {
  return failures
    .slice(0, RERUNS_MAX)
    .map(plainAttemptText)
    .map(({ message, details }) => element(name, { message, type: 'failure' }, element('stackTrace', {}, details)));
}

function secondsOf(ms: number): string {
  return (ms / 1000).toFixed(3);
}
