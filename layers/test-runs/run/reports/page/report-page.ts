import { hash } from 'node:crypto';
import { formatCommand, formatShortDuration, formatQuantity, inWords } from '../../../../../src/api/wording/format.ts';
import { VERDICTS } from '../../../rules/test-run.ts';
import { type CaseReport, countVerdicts } from '../../../../../src/testing/report.ts';
import { caseDurationMs, caseTitle } from '../../results/describe-case.ts';
import { type Content, element, type Markup, startTag } from '../../results/markup.ts';
import type { RunReport } from '../../results/run-report.ts';
import { CaseDetails } from './case-details.ts';
import { type SearchRow, searchTests } from './search-tests.ts';
import { STYLE } from './style.ts';
import { timeline } from './timeline.ts';

const SLOWEST_SHOWN = 10;
const VERDICT_WORDS = Object.fromEntries(VERDICTS.map((verdict) => [verdict, inWords(verdict)]));
const SCRIPT = `(${searchTests.toString()})(document, ${JSON.stringify(VERDICT_WORDS)});`;

/**
 * Yields the report as one HTML file that loads nothing but attached images and videos. Only the list of all tests
 * needs its script.
 */
export function* reportPage(report: RunReport): Generator<string, void> {
  const details = new CaseDetails(report);
  const sections = [
    section('Notices', report.notices?.map((text) => element('p', { class: 'notice' }, text)) ?? false),
    section('Failed tests', details.of('failed')),
    section('Timeline', report.batches.length > 0 && timeline(report)),
    section('Flaky tests', details.of('flaky')),
    section('Quarantined tests', details.of('quarantined')),
    section('Other tests with attachments', details.of('attached')),
    section('Files of batches', details.ofBatches()),
    section('Slowest tests', slowest(report.cases)),
    section('All tests', searchForm()),
  ];
  yield `<!doctype html>\n<html lang="en">${head(report).source}<body>\n`;
  yield `${header(report).source}\n${element('main', {}, sections).source}\n`;
  yield '<script type="application/json" id="data">[';
  const ordered = VERDICTS.flatMap((verdict) => report.cases.filter((testCase) => testCase.verdict === verdict));
  for (const [at, testCase] of ordered.entries())
    yield `${at === 0 ? '' : ','}\n${JSON.stringify(caseRow(testCase, details)).replaceAll('<', '\\u003c')}`;
  yield `]</script>\n<script>${SCRIPT}</script>\n</body></html>\n`;
}

function caseRow(testCase: CaseReport, details: CaseDetails): SearchRow {
  const time = testCase.verdict === 'notRun' ? '' : formatShortDuration(caseDurationMs(testCase));
  return [caseTitle(testCase), testCase.verdict, time, details.anchorOf(testCase), testCase.test ?? ''];
}

function headlineOf({ result, cases }: RunReport): string {
  return result === 'passed' && cases.length === 0 ? 'No tests' : result.charAt(0).toUpperCase() + result.slice(1);
}

function head(report: RunReport): Markup {
  const policy = `default-src 'none'; img-src 'self' file:; media-src 'self' file:; style-src 'unsafe-inline'; script-src 'sha256-${hash('sha256', SCRIPT, 'base64')}'`;
  return element('head', {}, [
    startTag('meta', { charset: 'utf-8' }),
    startTag('meta', { 'http-equiv': 'Content-Security-Policy', content: policy }),
    startTag('meta', { name: 'viewport', content: 'width=device-width, initial-scale=1' }),
    element('title', {}, `${headlineOf(report)} · ${report.suite}`),
    element('style', {}, { source: STYLE }),
  ]);
}

function header(report: RunReport): Markup {
  const { suite, branch, result, command, cases, totalMs, startedAt } = report;
  const counts = countVerdicts(cases);
  const started = `${new Date(startedAt).toISOString().slice(0, 'YYYY-MM-DD hh:mm'.length).replace('T', ' ')} UTC`;
  const facts = [`${formatQuantity(cases.length, 'test')} in ${formatShortDuration(totalMs)}`, branch, started];
  const tiles = VERDICTS.map((verdict) =>
    element('div', { class: counts[verdict] > 0 ? verdict : undefined }, [
      element('dt', {}, inWords(verdict)),
      element('dd', {}, counts[verdict]),
    ]),
  );
  const shares = VERDICTS.map(
    (verdict) => counts[verdict] > 0 && element('i', { class: verdict, style: `flex:${counts[verdict]}` }),
  );
  return element('header', {}, [
    element('h1', {}, element('span', { class: `badge ${result}` }, headlineOf(report)), ' ', suite),
    element('p', {}, element('code', {}, formatCommand(command)), ` · ${facts.join(' · ')}`),
    element('div', { class: 'shares' }, shares),
    element('dl', {}, tiles),
  ]);
}

function section(title: string, content: Content): Content {
  return (
    content !== false && element('section', {}, element('h2', {}, title), element('div', { class: 'card' }, content))
  );
}

function slowest(cases: readonly CaseReport[]): Content {
  const timed = cases.map((testCase) => ({ testCase, ms: caseDurationMs(testCase) })).filter(({ ms }) => ms > 0);
  const shown = timed.sort((a, b) => b.ms - a.ms).slice(0, SLOWEST_SHOWN);
  const rows = shown.map(({ testCase, ms }) =>
    element('tr', {}, [
      element('td', {}, caseTitle(testCase)),
      element('td', {}, element('meter', { value: ms, max: shown[0]?.ms, 'aria-hidden': 'true' })),
      element('td', {}, formatShortDuration(ms)),
    ]),
  );
  return rows.length > 0 && table(['Test', 'Relative', 'Time'], element('tbody', {}, rows));
}

function searchForm(): Content {
  const options = VERDICTS.map((value) => element('option', { value }, inWords(value)));
  return [
    element('search', {}, [
      startTag('input', { id: 'query', type: 'search', placeholder: 'Search tests', 'aria-label': 'Search tests' }),
      element(
        'select',
        { id: 'verdict', 'aria-label': 'Result' },
        element('option', { value: '' }, 'all results'),
        options,
      ),
      element('output', { id: 'found' }, 'This list needs JavaScript.'),
    ]),
    table(['Test', 'Result', 'Time'], element('tbody', { id: 'rows' })),
    element('button', { id: 'more', type: 'button', hidden: '' }, 'Show more'),
  ];
}

function table(columns: readonly string[], body: Markup): Markup {
  const headings = columns.map((column) => element('th', { scope: 'col' }, column));
  return element('table', {}, element('thead', {}, element('tr', {}, headings)), body);
}
