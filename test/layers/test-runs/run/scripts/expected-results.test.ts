import { expect, test } from 'vitest';
import { mayBeExpectedResult } from '../../../../../layers/test-runs/run/scripts/expected-results.ts';

test.each([
  'tests/page.yml',
  'tests/cases/sum.out',
  'tests/expected/results.json',
  'src/report/__screenshots__/a.png',
  'build/golden/a.txt',
  'tests/test_cli/test_coverage_table.json',
  'tests/report/test_html/test_page.html',
])('a test may compare its result with %s', (path) => {
  expect(mayBeExpectedResult(path)).toBe(true);
});

test.each([
  'tmp/uploads/a.png',
  'var/cache/page',
  '.next/trace',
  'test-results/home-chromium/trace.zip',
  'e2e-results/a.png',
  'test_results/pytest.xml',
  'junit/a.xml',
  'xunit.xml',
  'lcov.info',
  'coverage.out',
  'nohup.out',
  'server.log.1',
  'dump.rdb',
  'db/test.sqlite3-wal',
])('%s is a by-product', (path) => {
  expect(mayBeExpectedResult(path)).toBe(false);
});
