import { type Attempt, type CaseReport, countVerdicts } from '../../../src/testing/report.ts';
import {
  decidingAttempt,
  durationOf,
  failuresOf,
  NOT_RUN_MESSAGE,
  textOf,
  withPool,
} from '../results/describe-case.ts';
import { type Content, element, type Markup, startTag, XML_DECLARATION } from '../results/markup.ts';
import type { RunReport } from '../results/run-report.ts';

/** Each case is one string in memory, and with `--count` it can have thousands of failures. */
const RERUNS_MAX = 100;

/** It has only what the schema of Jenkins allows, because its xUnit plugin rejects anything else. */
export function* junitXml(report: RunReport): Generator<string, void> {
  const { suite: name, cases, totalMs } = report;
  const totals = { tests: cases.length, failures: countVerdicts(cases).failed, errors: 0, time: secondsOf(totalMs) };
  yield `${XML_DECLARATION}${startTag('testsuites', { name, ...totals }).source}\n`;
  for (const [title, own] of Map.groupBy(cases, ({ suite, pool }) => withPool(suite || name, pool))) {
    yield `  ${suiteTag(title, own, report).source}\n`;
    for (const one of own) yield `    ${caseElement(one).source}\n`;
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
    time: secondsOf(cases.reduce((sum, one) => sum + durationOf(one), 0)),
    timestamp: startedAt,
    file: cases.every((one) => one.file === file) ? file : undefined,
  });
}

/** The pool is part of the name, because readers merge cases whose class and name are equal. */
function caseElement(one: CaseReport): Markup {
  const attributes = { classname: one.suite, name: withPool(one.name, one.pool), time: secondsOf(durationOf(one)) };
  return element('testcase', attributes, outcomeOf(one));
}

function outcomeOf(one: CaseReport): Content {
  const { message, details } = textOf(decidingAttempt(one));
  switch (one.verdict) {
    case 'passed':
      return [];
    case 'flaky':
      return reruns('flakyFailure', failuresOf(one));
    case 'failed':
      return [
        element('failure', { message, type: 'failure' }, details),
        reruns('rerunFailure', failuresOf(one).slice(1)),
      ];
    case 'quarantined':
      return [
        element('skipped', { message: `quarantined: ${message || 'failed'}` }),
        element('system-out', {}, details),
      ];
    case 'skipped':
      return element('skipped', { message });
    case 'notRun':
      return element('skipped', { message: NOT_RUN_MESSAGE });
  }
}

function reruns(name: 'flakyFailure' | 'rerunFailure', failures: readonly Attempt[]): Content {
  return failures
    .slice(0, RERUNS_MAX)
    .map(textOf)
    .map(({ message, details }) => element(name, { message, type: 'failure' }, element('stackTrace', {}, details)));
}

function secondsOf(ms: number): string {
  return (ms / 1000).toFixed(3);
}
