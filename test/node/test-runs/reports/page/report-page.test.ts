import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { reportPage } from '../../../../../node/test-runs/reports/page/report-page.ts';
import type { RunReport } from '../../../../../node/test-runs/results/run-report.ts';
import { chromiumArguments, SKIP_BROWSER_TESTS } from '../../../../support/chromium.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';
import { BATCH, caseOf, EACH_VERDICT, failure, PASS, runOf } from '../../results/report-builders.ts';

const MARKUP = '</script><!--"><img src=x>';

/** Uses the report in a frame, and replaces itself with what it saw. */
const VISITOR = `<iframe src="report.html"></iframe><script>onload = () => {
  const { rows, more, query, verdict, found } = frames[0];
  const seen = [];
  const look = () => seen.push([found.value, rows.children.length, rows.querySelector('td')?.textContent, more.hidden]);
  const enter = (field, value) => { field.value = value; field.dispatchEvent(new Event('input')); look(); };
  look();
  more.click();
  look();
  enter(query, '4999 CART.py');
  enter(query, 'img');
  enter(verdict, 'flaky');
  enter(query, '');
  document.body.textContent = encodeURIComponent(JSON.stringify(seen));
};</script>`;

const pageOf = (run: RunReport): string => [...reportPage(run)].join('');

it('shows failures first, with the output of each attempt', () => {
  const page = pageOf(runOf(EACH_VERDICT));
  expect(page.match(/(?<=<h2>|<pre[^>]*>)[^<]+/g)?.join(', ')).toBe(
    'Failed tests, at first, at second, Timeline, Flaky tests, at late, Quarantined tests, at known, Slowest tests, All tests',
  );
  expect(page).toContain('style="left:25.00%;width:50.00%" title="Worker 1: 6 tests in 1s, 0 failed"');
});

it('escapes all text from the user', () => {
  const run = runOf([caseOf(MARKUP, 'failed', failure(MARKUP))], [{ ...BATCH, machine: MARKUP, pool: MARKUP }]);
  expect(pageOf({ ...run, suite: MARKUP, branch: MARKUP, command: [MARKUP] })).not.toMatch(/<img|<!--/);
});

it('limits failures, attempts and bars, and reports what it omitted', () => {
  const cases = Array.from({ length: 501 }, (_, at) => caseOf(`t${at}`, 'failed', failure('no')));
  const repeated = caseOf('often', 'flaky', ...Array.from({ length: 30 }, () => PASS), failure('rare'));
  const batches = Array.from({ length: 2000 }, (_, at) => ({ ...BATCH, startMs: at, endMs: at + 1 }));
  const page = pageOf(runOf([...cases, repeated], batches));
  expect(page.match(/\d+ more \w+|at rare/g)).toEqual(['1 more test', 'at rare', '20 more attempts']);
  expect(page.match(/60 tests in 10ms/g)).toHaveLength(200);
});

it.skipIf(SKIP_BROWSER_TESTS)('searches 5,000 tests in a browser', async () => {
  const cases = Array.from({ length: 5000 }, (_, at) => caseOf(at === 0 ? MARKUP : `t${at}`, 'passed', PASS));
  const { path } = await projectFolder({
    'report.html': pageOf(runOf([...cases, ...EACH_VERDICT])),
    'visitor.html': VISITOR,
  });
  const page = chromiumArguments(`${path}/profile`, `file://${path}/visitor.html`);
  const args = ['--allow-file-access-from-files', '--dump-dom', ...page];
  const { stdout } = await promisify(execFile)('chromium', args);
  expect(JSON.parse(decodeURIComponent(stdout.replaceAll(/<[^>]*>/g, '')))).toEqual([
    ['5006 of 5006', 100, 'cart#pays', false],
    ['5006 of 5006', 200, 'cart#pays', false],
    ['1 of 5006', 1, 'cart#t4999', true],
    ['1 of 5006', 1, `cart#${MARKUP}`, true],
    ['0 of 5006', 0, null, true],
    ['1 of 5006', 1, 'cart#ships', true],
  ]);
});
