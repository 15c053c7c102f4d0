import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { suiteOf } from '../node/test-runs/frameworks/suite-of.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { coveredLibrary, jsonReport, runAsThirdWorker } from './javascript-suites.ts';

const VITEST = ['vitest', 'run', '--globals'];
const configOf = (options: object) => ({ 'vitest.config.mjs': `export default { test: ${JSON.stringify(options)} }` });
const project = (name: string, options: object) => ({
  test: { name, globals: true, include: [`${name}/*`], ...options },
});

compareWithFramework('vitest', {
  files: {
    ...configOf({
      projects: [project('free', { retry: 1 }), project('serial', { isolate: false, fileParallelism: false })],
    }),
    'free/a.test.js': `let runs = 0, state;
      test('passes in a retry', () => expect(++runs).toBe(2));
      test('leaves state', () => { state = 1; });
      test('needs state', () => expect(state).toBe(1));
      test.todo('later');
      test('has no snapshot', () => expect(1).toMatchSnapshot());
      test('has no inline snapshot', () => expect(1).toMatchInlineSnapshot());`,
    'free/broken.test.js': 'missing()',
    // vitest runs the larger file first.
    'serial/z.test.js': `test('pollutes the process for the next file', () => { globalThis.polluted = true; });`,
    'serial/a.test.js': `test('is a victim', () => expect(globalThis.polluted).toBeFalsy());`,
  },
  command: VITEST,
  ends: 'failed',
  ...jsonReport('--reporter=json', ' > '),
});

test('checks coverage thresholds in a whole command, or in one unit', async () => {
  const thresholds = { lines: 100, statements: -1, 'src/sign.js': { branches: 100, lines: 100, functions: 100 } };
  const files = {
    ...configOf({ coverage: { include: ['src/**'], thresholds } }),
    ...coveredLibrary('export default'),
    'a.test.js': `import sign from './src/sign.js'; test('a', () => sign(1))`,
  };
  const { summary, output, folder } = await (await suiteOf(files, [...VITEST, '--coverage'])).run();
  expect(summary, output).toEqual(['passed a.test.js#a', expect.stringMatching(/^failed vitest run/)]);
  expect(readFileSync(`${folder}/coverage.lcov`, 'utf8')).toContain('src/sign.js');
  // A quarantined failure must not hide the threshold.
  const listed = await suiteOf({ ...files, 'b.test.js': 'missing()' }, [...VITEST, '--coverage'], { needsList: true });
  expect((await listed.run()).error).toContain('threshold');
});

test('shows all files to a reporter of the project, which fails the run', async () => {
  const reporter = `{ onTestRunEnd(files) { if (files.length > 1) process.exitCode = 7; } }`;
  const config = { 'vitest.config.mjs': `export default { test: { reporters: [${reporter}] } }` };
  const suite = await suiteOf(
    { ...config, 'a.test.js': `test('a', () => {})`, 'b.test.js': `test('b', () => {})` },
    VITEST,
  );
  const tests = await suite.list();
  expect(tests.map(({ unit }) => unit)).toEqual(['serial files', 'serial files']);
  expect((await suite.run(tests)).exitCode).toBe(7);
});

test('keeps its process and the number of the worker, until a file is taken', async () => {
  const source = `const { VITEST_POOL_ID, VITEST_WORKER_ID } = process.env;
    test([VITEST_POOL_ID, VITEST_WORKER_ID, globalThis.files = (globalThis.files ?? 0) + 1].join(), () => {})`;
  const files = Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [`${name}.test.js`, source]));
  const suite = await suiteOf(files, [...VITEST, '--no-isolate']);
  const { cases, exitCode, output } = await runAsThirdWorker(suite, 2);
  expect(cases.map(({ name }) => name)).toEqual(['3,3,1', '3,3,2']);
  expect(output).toMatch(/Tests.*2 passed/);
  expect({ exitCode, cases: cases.length }).toEqual({ exitCode: 0, cases: 2 });
  expect(suite.framework.configured?.()).toEqual({ notices: [], sharesProcess: true });
});
