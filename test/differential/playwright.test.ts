import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteOf } from '../node/test-runs/frameworks/suite-of.ts';
import { compareWithFramework } from './compare-with-framework.ts';
import { runAsThirdWorker } from './javascript-suites.ts';
import { needs } from '../support/needs/needs.ts';

/** The project has no packages, so it imports the Playwright that runs it. */
const IMPORT = `const { test, expect } = require.main.require('playwright/test');`;
const REPORTER = `module.exports = class {
  onBegin(_, root) { this.root = root; }
  onEnd() { for (const test of this.root.allTests()) console.log('CASE', test.title, test.ok() ? 'passed' : 'failed'); }
}`;
const FLAKY = `test.only('passes in a retry', () => expect(test.info().retry).toBe(1));`;

describe('with Playwright', needs('playwright'), () => {
  compareWithFramework('Playwright', {
    files: {
      'reporter.js': REPORTER,
      'a.spec.js': `${IMPORT} ${FLAKY}`,
      'b.spec.js': `${IMPORT} test('is not in focus', () => expect(1).toBe(2));`,
    },
    command: ['playwright', 'test', '--retries=1'],
    flags: ['--retries', '0'],
    ends: 'passed',
    reference: { args: ['--reporter=./reporter.js'], read: (_, output) => output.match(/(?<=^CASE ).*/gm) ?? [] },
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
