import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { needs } from '../../support/needs/needs.ts';
import { runAsThirdWorker } from '../javascript-suites.ts';
import { FLAKY, IMPORT, suiteWithSetup } from './playwright-suites.ts';

describe('with Playwright', needs('playwright'), () => {
  test('splits the files that allow it, and runs exactly the batch', async () => {
    const suite = await suiteWithSetup('');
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
      'skipped b.spec.js#stores',
    ]);
    expect(cases[0]).toMatchObject({
      file: 't/a.spec.js',
      message: 'Error: no',
      output: expect.stringMatching(/^a clue/m),
    });
    expect(cases[3]).toMatchObject({ message: 'needs DB_URL' });
    expect(output).not.toContain('› other');
    expect(error).toBeUndefined();
  });

  test('does not divide a suite whose helper declares tests', async () => {
    const files = { 'a.spec.js': `require('./shared.js');`, 'shared.js': `${IMPORT} test('shared', () => {});` };
    const suite = await suiteOf(files, ['playwright', 'test']);
    expect(await suite.list()).toMatchObject([{ id: 'playwright test' }]);
    expect((await suite.run()).summary).toContain('passed a.spec.js#shared');
  });

  test('runs a test of an unnamed project only in that project', async () => {
    const files = {
      'playwright.config.js': `module.exports = { projects: [{}, { name: 'named' }] }`,
      'a.spec.js': `${IMPORT} test('a', () => {});`,
    };
    const suite = await suiteOf(files, ['playwright', 'test']);
    const { output } = await suite.run((await suite.list()).filter(({ id }) => id === 'a.spec.js'));
    expect(output).toContain('Running 1 test');
  });

  test('fails the tests whose setup project fails', async () => {
    const { cases } = await (await suiteWithSetup('throw new Error("no login")')).run();
    expect(cases[0]).toMatchObject({ status: 'failed', output: expect.stringContaining('no login') });
  });

  test('reports no result for a test that was left out after the failure of another', async () => {
    const source = `${IMPORT} test.beforeAll(() => { throw new Error('no'); }); test('a', () => {}); test('b', () => {});
    test.skip('c', () => {});`;
    const suite = await suiteOf({ 'a.spec.js': source }, ['playwright', 'test'], { split: 'test' });
    expect((await suite.run()).summary).toEqual(['failed a.spec.js#a', 'skipped a.spec.js#c']);
  });

  test.each([
    [false, 1],
    [true, 2],
  ])('with `workers: 1` and consent %s, two files are %d units', async (hasConsent, units) => {
    const source = `${IMPORT} test('a', () => {});`;
    const files = {
      'playwright.config.js': 'module.exports = { workers: 1 }',
      'a.spec.js': source,
      'b.spec.js': source,
    };
    const tests = await (await suiteOf(files, ['playwright', 'test'], { hasConsent })).list();
    expect(new Set(tests.map(({ id, unit = id }) => unit)).size).toBe(units);
  });

  test('fails a flaky test on request, with its attachments and the number of the worker', async () => {
    const source = `${IMPORT} test.beforeEach(async ({}, info) => {
      await info.attach('numbers', { body: [process.env.TEST_PARALLEL_INDEX, info.workerIndex].join() });
    }); ${FLAKY}`;
    const files = { 'playwright.config.js': 'module.exports = { workers: 1, retries: 1 }', 'a.spec.js': source };
    const suite = await suiteOf(files, ['playwright', 'test', '--fail-on-flaky-tests']);
    const { cases } = await runAsThirdWorker(suite, 1);
    expect(cases).toMatchObject([{ status: 'failed', selector: ['a.spec.js:3'] }]);
    const attached = cases[0]?.attachments?.filter(({ name }) => name.startsWith('numbers'));
    expect(attached?.map(({ path }) => readFileSync(join(suite.root, path), 'utf8'))).toEqual(['2,2', '2,6']);
    expect(suite.framework.configured?.().notices?.[0]).toContain('`workers: 1`');
    expect(suite.framework.configured?.().forbidsRetries).toBe(true);
  });
});
