import { describe, expect, test } from 'vitest';
import { suiteOf } from '../node/test-runs/frameworks/suite-of.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { coveredLibrary, expectSameThresholds, jsonReport, runAsThirdWorker } from './javascript-suites.ts';
import { needs } from '../support/needs/needs.ts';

const configOf = (options: object) => ({
  'package.json': JSON.stringify({ jest: { cacheDirectory: 'cache', ...options } }),
});

describe('with jest', needs('jest'), () => {
  compareWithFramework('jest', {
    files: {
      ...configOf({ transform: {}, testSequencer: './backwards.js' }),
      'backwards.js': `module.exports = class {
        sort(files) { return files.sort((a, b) => b.path.localeCompare(a.path)); }
        cacheResults() {}
      }`,
      'z.test.js': `test('writes', () => require('fs').writeFileSync('state', ''));`,
      'y.test.js': `test('reads', () => { require('fs').readFileSync('state'); });
        test('has no snapshot', () => expect(1).toMatchSnapshot());
        test.todo('later');`,
      'broken.test.js': 'missing()',
    },
    command: ['jest', '--runInBand', '--ci'],
    ends: 'failed',
    ...jsonReport('--json', ' '),
  });

  test.each(['babel', 'v8'])('checks thresholds on the merged coverage of %s', async (coverageProvider) => {
    const all = { lines: 100, branches: 100, functions: 100, statements: 100 };
    const files = {
      ...configOf({
        coverageProvider,
        collectCoverageFrom: ['src/*'],
        coverageThreshold: { global: all, './src/s*.js': all },
      }),
      ...coveredLibrary('module.exports ='),
      'a.test.js': `test('a', () => { require('./src/sign.js')(1); })`,
      'b.test.js': `test('b', () => { require('./src/sign.js')(-1); })`,
    };
    await expectSameThresholds(files, ['jest', '--coverage'], /Jest: .*/g);
  });

  test('has the number of the worker, and ends when a file is taken', async () => {
    const source = `setInterval(() => {}, 1000); test(process.env.JEST_WORKER_ID, () => {})`;
    const suite = await suiteOf({ ...configOf({ transform: {} }), 'a.test.js': source, 'b.test.js': source }, ['jest']);
    const { exitCode, output } = await runAsThirdWorker(suite, 1);
    expect({ exitCode, ran: output.match(/^passed .*/gm) }, output).toEqual({ exitCode: 0, ran: ['passed 3'] });
  });
});
