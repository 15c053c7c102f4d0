import { describe, expect, test, vi } from 'vitest';
import { suiteOf } from '../suite-of.ts';
import { needs } from '../../../../support/needs/needs.ts';

/** The project has no packages, so it imports the Playwright that runs it. */
const IMPORT = `const { test } = require.main.require('playwright/test');`;

function suiteWith(setup: string) {
  const projects = [
    { name: 'setup', testMatch: 'setup.js' },
    { name: 'web', dependencies: ['setup'] },
  ];
  const files = {
    'playwright.config.js': `module.exports = ${JSON.stringify({ testDir: 't', fullyParallel: true, projects })}`,
    't/setup.js': `${IMPORT} test('setup', () => { ${setup} });`,
    't/a.spec.js': `${IMPORT} test('other', () => {}); test('unwanted', () => {});
      test.describe('d', () => test('"ü" > fails', () => { console.log('a clue'); throw new Error('no'); }));`,
    't/b.spec.js': `${IMPORT} test('two\\nlines', () => {}); test.skip('later', () => {});`,
    't/c.spec.js': `${IMPORT} test.describe.serial('s', () => test('first', () => {}));`,
  };
  return suiteOf(files, ['playwright', 'test', 'spec', '-x', '--grep-invert', 'unwanted', '--project', 'web'], {
    split: 'test',
  });
}

// Playwright starts a process for each project and after each failure, which is slow on a busy machine.
vi.setConfig({ testTimeout: 120_000 });

describe('with Playwright', needs('playwright'), () => {
  test('splits the files that allow it, and runs exactly the batch', async () => {
    const suite = await suiteWith('');
    const tests = await suite.list();
    expect(tests.map(({ id }) => id)).toEqual([
      '[web] › a.spec.js › other',
      '[web] › a.spec.js › d › "ü" > fails',
      '[web] › b.spec.js',
      '[web] › c.spec.js',
    ]);
    const { summary, cases, output, error } = await suite.run(tests.slice(1, 3));
    expect(summary).toEqual([
      'failed a.spec.js#d › "ü" > fails',
      'passed b.spec.js#two\nlines',
      'skipped b.spec.js#later',
    ]);
    expect(cases[0]).toMatchObject({
      file: 't/a.spec.js',
      message: 'Error: no',
      output: expect.stringMatching(/^a clue/m),
    });
    expect(output).not.toContain('› other');
    expect(error).toBeUndefined();
  });

  test('fails the tests whose setup project fails', async () => {
    const { cases } = await (await suiteWith('throw new Error("no login")')).run();
    expect(cases[0]).toMatchObject({ status: 'failed', output: expect.stringContaining('no login') });
  });

  test('reports the reason of a skip', async () => {
    const source = `${IMPORT} test('a', () => test.skip(true, 'needs DB_URL'));`;
    const { cases } = await (await suiteOf({ 'a.spec.js': source }, ['playwright', 'test'])).run();
    expect(cases).toMatchObject([{ status: 'skipped', message: 'needs DB_URL' }]);
  });

  test('reports no result for a test that was left out after the failure of another', async () => {
    const source = `${IMPORT} test.beforeAll(() => { throw new Error('no'); }); test('a', () => {}); test('b', () => {});
    test.skip('c', () => {});`;
    const suite = await suiteOf({ 'a.spec.js': source }, ['playwright', 'test'], { split: 'test' });
    expect((await suite.run()).summary).toEqual(['failed a.spec.js#a', 'skipped a.spec.js#c']);
  });
});
