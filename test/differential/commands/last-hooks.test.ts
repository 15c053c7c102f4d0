import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { IMPORT } from '../playwright/playwright-suites.ts';
import { runScript } from './run-script.ts';

const NOTE = "require('node:fs').appendFileSync(process.env.LOG, 'x')";
const START = "process.env.LOG = `log-${process.pid}`; require('node:fs').writeFileSync(process.env.LOG, '');";
const CHECK = "if (require('node:fs').statSync(process.env.LOG).size > 1) throw new Error('over the budget');";

describe('a hook that checks a total of all tests', () => {
  test('fails `node --test`', async () => {
    const source = `require('node:test')('spends', () => { ${NOTE} });`;
    const files = {
      'a.test.js': source,
      'b.test.js': source,
      'hooks.js': `exports.globalSetup = () => { ${START} }; exports.globalTeardown = () => { ${CHECK} };`,
    };
    const run = await runScript(files, 'node --test --test-global-setup=./hooks.js', ['--retries', '0']);
    // Node does not print the error of a global teardown.
    expect(run.printed).toContain('failed: 2 passed, 1 failed');
    expect(run.code).toBe(1);
  });

  test.for([
    { kind: 'a global teardown', config: "globalTeardown: './check.js'" },
    { kind: 'the result of a global setup', config: "globalSetup: './setup.js'" },
    {
      kind: 'a teardown project',
      config: "projects: [{ name: 'web', teardown: 'end' }, { name: 'end', testMatch: 'end.js' }]",
    },
  ])('fails Playwright as $kind', needs('playwright'), async ({ config }) => {
    const source = `${IMPORT} test('spends', () => { ${NOTE} });`;
    const files = {
      'a.spec.js': source,
      'b.spec.js': source,
      'check.js': `module.exports = () => { ${CHECK} };`,
      'setup.js': "module.exports = () => require('./check.js');",
      'end.js': `${IMPORT} test('checks', () => require('./check.js')());`,
      'playwright.config.js': `if (!process.env.LOG) { ${START} } module.exports = { ${config} };`,
    };
    const run = await runScript(files, 'playwright test', ['--retries', '0']);
    expect(run.printed).toContain('over the budget');
    expect(run.code).toBe(1);
  });
});
