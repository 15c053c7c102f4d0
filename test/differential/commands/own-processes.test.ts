// A framework in its place in a script keeps its own processes and checks.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { IMPORT } from '../playwright/playwright-suites.ts';
import { runUnasked } from './run-script.ts';

const runBeforeDeploying = (files: Record<string, string>, command: string) =>
  runUnasked({ ...files, run: `${command} && echo deployed >>"$SHARED/log"` }, 'sh run', ['--retries', '0']);

/** The body of a test that ends only while the other one runs too. */
const meeting = (own: string, other: string): string => `async () => {
  const fs = process.getBuiltinModule('fs');
  fs.writeFileSync(process.env.SHARED + '/${own}', '');
  while (!fs.existsSync(process.env.SHARED + '/${other}'));
}`;

test.for([
  ['jest --maxWorkers=2 --no-cache', ''],
  ['vitest run --globals --maxWorkers=2', ''],
  ['playwright test --workers=2', IMPORT],
  ['node --test --test-concurrency=2', `const test = require('node:test');`],
] as const)('`%s` runs two files at once', needs('jest', 'playwright'), async ([command, imports]) => {
  const files = {
    'package.json': '{}',
    'a.test.js': `${imports}\ntest('a', ${meeting('a', 'b')});`,
    'b.test.js': `${imports}\ntest('b', ${meeting('b', 'a')});`,
  };
  const run = await runBeforeDeploying(files, command);
  expect(run, run.printed).toMatchObject({ cases: ['a.test.js#a passed', 'b.test.js#b passed'], log: ['deployed'] });
});

test.for(['jest', 'vitest run', 'mocha', 'playwright test'])(
  '`%s` without tests ends the run as one without tests',
  needs('jest', 'mocha', 'playwright'),
  async (command) => {
    const run = await runBeforeDeploying({ 'package.json': '{}' }, command);
    expect(run, run.printed).toMatchObject({ code: 5, log: [] });
  },
);

test('a file that Playwright cannot load is a failure, and not a lack of tests', needs('playwright'), async () => {
  const run = await runBeforeDeploying({ 'a.test.js': 'throw new Error();' }, 'playwright test');
  expect(run, run.printed).toMatchObject({ code: 1, log: [] });
});

test('--allow-empty lets the script go on', needs('jest'), async () => {
  const run = await runUnasked({ 'package.json': '{}', run: 'jest && echo on >>"$SHARED/log"' }, 'sh run', [
    '--allow-empty',
  ]);
  expect(run, run.printed).toMatchObject({ code: 0, log: ['on'], cases: [] });
});

test('no retry hides what Playwright fails as flaky', needs('playwright'), async () => {
  const failsOnce = `if (require('node:fs').mkdirSync(process.env.SHARED + '/tried', { recursive: true })) throw new Error();`;
  const files = {
    'e2e/playwright.config.js': 'module.exports = { retries: 1, failOnFlakyTests: true };',
    'e2e/a.test.js': `${IMPORT}\ntest('a', () => { ${failsOnce} });`,
    run: 'playwright test -c e2e && echo deployed >>"$SHARED/log"',
  };
  const run = await runUnasked(files, 'sh run');
  expect(run, run.printed).toMatchObject({ code: 1, log: [] });
});

test('a failure of Playwright with --fail-on-flaky-tests is not retried', needs('playwright'), async () => {
  const note = `require('node:fs').appendFileSync(process.env.SHARED + '/log', 'ran\\n')`;
  const files = {
    'a.test.js': `${IMPORT}\ntest('a', () => { ${note}; throw new Error(); });`,
    run: 'playwright test --fail-on-flaky-tests; exit $?',
  };
  const run = await runUnasked(files, 'sh run');
  expect(run, run.printed).toMatchObject({ code: 1, log: ['ran'] });
});

test('a hang is retried, and the cases before it count', needs('pytest'), async () => {
  const source = `import os, time
tried = os.environ['SHARED'] + '/tried'
def test_a(): assert os.path.exists(tried)
def test_b():
    if not os.path.exists(tried): os.mkdir(tried); time.sleep(600)`;
  const files = { 'test_a.py': source, run: `${PYTHON} -m pytest -p no:randomly; exit $?` };
  const run = await runUnasked(files, 'sh run', ['--output-timeout', '10s']);
  expect(run.cases, run.printed).toContain('test_a#test_a flaky');
  expect(run.code).toBe(0);
});

test("a sequencer of the project can use the order of jest's own", needs('jest'), async () => {
  const files = {
    'package.json': JSON.stringify({ jest: { testSequencer: './order.js', passWithNoTests: true } }),
    'order.js': `const { default: Base } = require.main.require('@jest/test-sequencer');
module.exports = class extends Base { sort(tests) { return Array.from(super.sort(tests)); } };`,
    'a.test.js': `it('a', () => { throw new Error(); });`,
  };
  const run = await runBeforeDeploying(files, 'jest');
  expect(run, run.printed).toMatchObject({ code: 1, cases: ['a.test.js#a failed'], log: [] });
});

test('no retry hides a failure for which no test has failed', needs('pytest'), async () => {
  const files = {
    'test_a.py': 'def test_a(): pass',
    'conftest.py': `import os
def pytest_sessionfinish(session):
    tried = os.environ['SHARED'] + '/tried'
    if not os.path.exists(tried): os.mkdir(tried); session.exitstatus = 7`,
    run: `${PYTHON} -m pytest; code=$?; echo $code >>"$SHARED/log"; exit $code`,
  };
  const run = await runUnasked(files, 'sh run');
  expect(run, run.printed).toMatchObject({ code: 1, log: ['7'] });
});

test('Django keeps its parallel processes, and their cases count', needs('django'), async () => {
  const inChild = (name: string) => `import multiprocessing, unittest
class ${name}(unittest.TestCase):
    def test_it(self): assert multiprocessing.parent_process()`;
  const files = { 'conf.py': `SECRET_KEY = 'a'`, 'test_a.py': inChild('A'), 'test_b.py': inChild('B') };
  const run = await runBeforeDeploying(files, `${PYTHON} -m django test --settings=conf --parallel 2`);
  expect(run, run.printed).toMatchObject({ cases: ['test_a.A#test_it passed', 'test_b.B#test_it passed'], code: 0 });
});

test('an unused snapshot of syrupy stops the script', needs('pytest'), async () => {
  const snapshots = ['test_a', 'test_gone'].map((name) => `# name: ${name}\n  1\n# ---\n`).join('');
  const files = {
    'test_a.py': 'def test_a(snapshot): assert 1 == snapshot',
    '__snapshots__/test_a.ambr': `# serializer version: 1\n${snapshots}`,
  };
  const run = await runBeforeDeploying(files, `${PYTHON} -m pytest`);
  expect(run.printed).toContain('1 snapshot unused');
  expect(run).toMatchObject({ code: 1, log: [] });
});

test('pytest keeps its seeds in a retry', needs('pytest'), async () => {
  const source = `import os, random
def test_a():
    print(random.random(), hash('a'), file=open(os.environ['SHARED'] + '/log', 'a'))
    assert 0`;
  const { log } = await runUnasked({ 'test_a.py': source, run: `true; ${PYTHON} -m pytest; exit $?` }, 'sh run');
  expect(log).toEqual([log[0], log[0], log[0]]);
});

test("pytest keeps a flag of its own that is named like Django's", needs('pytest'), async () => {
  const files = {
    'conftest.py': `def pytest_addoption(parser): parser.addoption('--shuffle', action='store_true')`,
    'test/test_a.py': 'def test_a(): pass',
  };
  const run = await runBeforeDeploying(files, `${PYTHON} -m pytest --shuffle test`);
  expect(run.log, run.printed).toEqual(['deployed']);
});

test('the files that a test of pytest records are its attachments', needs('pytest'), async () => {
  const source = `def test_a(record_property):\n    open('shot.txt', 'w').write('x')\n    record_property('shot', 'shot.txt')\n    assert 0`;
  const { report, printed } = await runBeforeDeploying({ 'test_a.py': source }, `${PYTHON} -m pytest`);
  const [attempt] = report.cases.find(({ name }) => name === 'test_a')?.attempts ?? [];
  expect(attempt?.attachments, printed).toMatchObject([{ name: 'shot.txt' }]);
});

test.for(['c8', 'nyc'])(
  '%s writes its own report, and returns its coverage',
  needs('mocha', 'c8', 'nyc'),
  async (tool) => {
    const files = {
      'package.json': '{}',
      'm.js': 'exports.f = () => 1;',
      'test/a.js': `it('a', require('../m.js').f);`,
    };
    const run = await runBeforeDeploying(
      files,
      `${tool} --reporter=json mocha && test -s coverage/coverage-final.json`,
    );
    expect(run, run.printed).toMatchObject({ cases: ['test/a.js#a passed'], log: ['deployed'] });
    expect(existsSync(join(run.path, '.quorate-test/lcov.info'))).toBe(true);
  },
);
