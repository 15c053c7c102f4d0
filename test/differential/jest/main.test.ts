import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { compareWithFramework } from '../compare-with-framework.ts';
import { jsonReport } from '../javascript-suites.ts';
import { configOf } from './config-of.ts';

const SOURCE = `describe('d', () => {
  test('fails', () => { console.log('a clue'); expect(1).toBe(2); });
  test.each(['"ü'])('reads %s', () => console.log('noise'));
  test.todo('later');
});`;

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

  test('runs exactly the files of the batch, continuing after failures', async () => {
    const jest = { bail: 1, cacheDirectory: 'cache', transform: {} };
    const files = {
      'package.json': JSON.stringify({ jest }),
      't/a.test.js': SOURCE,
      't/a.test.jsx': SOURCE,
      't/b.test.js': 'missing()',
      'c.test.js': SOURCE,
    };
    const suite = await suiteOf(files, ['jest', '--watchAll', '--max-workers', '2', '/t/']);
    const tests = await suite.list();
    expect(tests.map(({ id }) => id)).toEqual(['t/a.test.js', 't/a.test.jsx', 't/b.test.js']);
    const { summary, cases, output } = await suite.run(tests.toSpliced(1, 1));
    expect(summary).toEqual([
      'failed t/a.test.js#d fails',
      'passed t/a.test.js#d reads "ü',
      'skipped t/a.test.js#d later',
      'failed t/b.test.js#t/b.test.js',
    ]);
    expect(cases[0]?.output).toMatch(/Expected: 2.*a clue/s);
    expect(cases[3]).toMatchObject({ outside: true, message: 'missing is not defined' });
    expect(cases[0]?.output).not.toContain('noise');
    expect(output).not.toContain('a.test.jsx');
  });
});
