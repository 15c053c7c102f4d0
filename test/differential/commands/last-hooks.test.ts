import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { IMPORT } from '../playwright/playwright-suites.ts';
import { runScript } from './run-script.ts';

const NOTE = "require('node:fs').appendFileSync(process.env.LOG, 'x')";
const START = "process.env.LOG = `log-${process.pid}`; require('node:fs').writeFileSync(process.env.LOG, '');";
const CHECK = "if (require('node:fs').statSync(process.env.LOG).size > 1) throw new Error('over the budget');";

describe('a hook that checks a total of all tests', () => {
  test.for([
    'node --test --test-global-setup=./hooks.js',
    'env NODE_OPTIONS=--test-global-setup=./hooks.js node --test',
  ])('fails `%s`', async (command) => {
    const source = `require('node:test')('spends', () => { ${NOTE} });`;
    const files = {
      'a.test.js': source,
      'b.test.js': source,
      'hooks.js': `exports.globalSetup = () => { ${START} }; exports.globalTeardown = () => { ${CHECK} };`,
    };
    const run = await runScript(files, command, ['--retries', '0']);
    // Node does not print the error of a global teardown.
    expect(run.printed).toContain('failed: 2 passed, 1 failed');
    expect(run.code).toBe(1);
  });

  test('fails vitest as the result of the global setup of one project', async () => {
    const source = `import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);
      test('spends', () => { ${NOTE} });`;
    const projects = [
      { test: { name: 'a', globals: true, include: ['a.test.mjs'], globalSetup: './setup.cjs' } },
      { test: { name: 'b', globals: true, include: ['b.test.mjs'] } },
    ];
    const files = {
      'a.test.mjs': source,
      'b.test.mjs': source,
      'setup.cjs': `module.exports = () => { ${START} return () => { ${CHECK} }; };`,
      'vitest.config.mjs': `export default ${JSON.stringify({ test: { maxWorkers: 4, projects } })};`,
    };
    const run = await runScript(files, 'vitest run', ['--retries', '0']);
    expect(run.printed).toContain('over the budget');
    expect(run.report.batches).toHaveLength(1);
  });

  test.for([
    { kind: 'an added reporter', config: '', flags: ' --add-reporter=./reporter.js' },
    { kind: 'a global teardown', config: "globalTeardown: './check.js'" },
    { kind: 'the result of a global setup', config: "globalSetup: './setup.js'" },
    {
      kind: 'a teardown project',
      config: "projects: [{ name: 'web', teardown: 'end' }, { name: 'end', testMatch: 'end.js' }]",
    },
  ])('fails Playwright as $kind', needs('playwright'), async ({ config, flags = '' }) => {
    const source = `${IMPORT} test('spends', () => { ${NOTE} });`;
    const files = {
      'a.spec.js': source,
      'b.spec.js': source,
      'check.js': `module.exports = () => { ${CHECK} };`,
      'setup.js': "module.exports = () => require('./check.js');",
      'reporter.js': `module.exports = class { onEnd() { require('./check.js')(); } };`,
      'end.js': `${IMPORT} test('checks', () => require('./check.js')());`,
      'playwright.config.js': `if (!process.env.LOG) { ${START} } module.exports = { ${config} };`,
    };
    const run = await runScript(files, `playwright test${flags}`, ['--retries', '0']);
    expect(run.printed).toContain('over the budget');
    expect(run.code).toBe(1);
  });
});

test(
  'Playwright keeps its processes if a `globalTimeout` limits files that stay together',
  needs('playwright'),
  async () => {
    const source = `${IMPORT} test('has company', () => expect(test.info().config.workers).toBe(2));`;
    const files = {
      'a.spec.js': source,
      'b.spec.js': source,
      'setup.js': 'module.exports = () => {};',
      'playwright.config.js': "module.exports = { globalSetup: './setup.js', globalTimeout: 600_000, workers: 2 };",
    };
    const run = await runScript(files, 'playwright test', ['--retries', '0']);
    expect(run.cases, run.printed).toEqual(['a.spec.js#has company passed', 'b.spec.js#has company passed']);
  },
);
