import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { suiteOf } from '../suite-of.ts';

const VITEST = ['vitest', '--globals'];
const SOURCE = `describe('d', () => {
  test('fails', () => { console.log('a clue'); expect(1).toBe(2); });
  test.each(['"ü\\n', '\\u2028'])('reads %s', () => {});
  test.skip('skipped', () => {});
});`;

test('runs exactly the files of the batch, continuing after failures', async () => {
  const files = { 't/a.test.js': SOURCE, 't/a.test.jsx': SOURCE, 't/b.test.js': 'missing()', 'c.test.js': SOURCE };
  const flags = ['t/', '--watch', '--bail', '1', '--reporter', 'junit', '--outputFile.junit=own.xml'];
  const suite = await suiteOf(files, [...VITEST, ...flags]);
  const tests = await suite.list();
  expect(tests.map(({ id }) => id)).toEqual(['t/a.test.js', 't/a.test.jsx', 't/b.test.js']);
  const { summary, cases, error } = await suite.run(tests.toSpliced(1, 1));
  expect(summary).toEqual([
    'failed t/a.test.js#d > fails',
    'passed t/a.test.js#d > reads "ü\n',
    'passed t/a.test.js#d > reads \u2028',
    'skipped t/a.test.js#d > skipped',
    'failed t/b.test.js#t/b.test.js',
  ]);
  expect(cases[0]?.output).toMatch(/expected 1 to be 2.*a\.test\.js:2.*a clue/s);
  expect(cases[4]).toMatchObject({ outside: true, message: 'missing is not defined' });
  expect(error).toBeUndefined();
  expect(readFileSync(join(suite.root, 'own.xml'), 'utf8').match(/<testsuite /g)).toHaveLength(2);
});

test('splits files by line', async () => {
  const suite = await suiteOf({ 'a.test.js': SOURCE }, VITEST, { split: 'test' });
  const tests = await suite.list();
  expect(tests.map(({ id }) => id)).toEqual(['a.test.js:2', 'a.test.js:3']);
  expect(await suite.run(tests.slice(1))).toMatchObject({
    exitCode: 0,
    cases: [{ status: 'passed' }, { status: 'passed' }],
  });
});

const FILE = { id: 'a.test.js', group: 'a.test.js', suite: 'a.test.js', name: null };

test('reports an unhandled error', async () => {
  const source = `test('a', async () => { Promise.reject(new Error('stray')); await new Promise(setImmediate); })`;
  const suite = await suiteOf({ [FILE.id]: source }, VITEST);
  expect((await suite.run([FILE])).error).toContain('Error: stray');
});

test('reports no result for a file that crashes', async () => {
  const suite = await suiteOf({ [FILE.id]: `test('a', () => process.kill(process.pid, 'SIGKILL'))` }, VITEST);
  const ran = await suite.run([FILE]);
  expect(ran).toMatchObject({ summary: [], unfinished: { test: FILE.id } });
  expect(ran.error).toBeUndefined();
});

test('reports a failure of the global teardown beside a failed test', async () => {
  const files = {
    'vitest.config.mjs': `export default { test: { globalSetup: 'global.js' } }`,
    'global.js': `export function teardown() { throw new Error('leak'); }`,
    [FILE.id]: SOURCE,
  };
  expect((await (await suiteOf(files, VITEST)).run([FILE])).error).toContain('global teardown');
});

test('fails a listed test that no longer exists', async () => {
  const suite = await suiteOf({ [FILE.id]: SOURCE }, VITEST, { split: 'test' });
  expect((await suite.run([{ ...FILE, id: 'a.test.js:9' }])).cases).toMatchObject([{ status: 'failed' }]);
});
