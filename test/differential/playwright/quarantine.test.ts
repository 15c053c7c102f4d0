import { describe, expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { EXCUSED, type Files, runWithQuarantine } from '../run-with-quarantine.ts';
import { IMPORT } from './playwright-suites.ts';

test('a quarantined case hides no other failure of its process', needs('playwright'), async () => {
  const project = (rest: string): Files => ({
    'a.spec.js': `const { test } = require.main.require('playwright/test'); test('known', () => missing()); ${rest}`,
  });
  const hook = `test.beforeAll(() => missing()); test('b', () => {});`;
  expect(await runWithQuarantine('playwright test', project(''), '*known')).toMatch(EXCUSED);
  expect(await runWithQuarantine('playwright test', project(hook), '*known')).toMatch(/^1 .*1 failed/s);
});

describe('a failure around the tests', { ...needs('playwright'), timeout: 300_000 }, () => {
  const projects = [
    { name: 'setup', testMatch: 'login.js', teardown: 'teardown' },
    { name: 'teardown', testMatch: 'logout.js' },
    { name: 'web', dependencies: ['setup'] },
  ];
  const PASSING = {
    'playwright.config.js': `module.exports = ${JSON.stringify({ projects, globalTeardown: './global.js' })}`,
    'global.js': 'module.exports = () => {};',
    'login.js': `${IMPORT} test('logs in', () => {});`,
    'logout.js': `${IMPORT} test('logs out', () => {});`,
    'a.spec.js': `${IMPORT} test('a', () => {});`,
  };
  const FAILS = `${IMPORT} test('fails', () => missing());`;

  test.each([
    ['a setup project', { 'login.js': FAILS }],
    ['a teardown project', { 'logout.js': FAILS }],
    ['the global teardown', { 'a.spec.js': FAILS, 'global.js': 'module.exports = () => missing();' }],
  ])('in %s is not excused by a quarantined file', async (_, files) => {
    expect(await runWithQuarantine('playwright test', { ...PASSING, ...files }, 'a.spec.js')).toMatch(/^1 .*1 failed/s);
  });

  test('is excused by its own quarantine, in each batch', async () => {
    const files = { ...PASSING, 'b.spec.js': PASSING['a.spec.js'], 'logout.js': FAILS };
    const flags = ['--split=file', '--batch-size=1'];
    expect(await runWithQuarantine('playwright test', files, '[teardown] › logout.js', ...flags)).toMatch(/^0 /);
  });

  test('is not flaky if a retry lacks the file that has caused it', async () => {
    const files = {
      ...PASSING,
      'b.spec.js': `${IMPORT} test('leaks', () => require('node:fs').writeFileSync('leak', ''));`,
      'logout.js': `${IMPORT} test('finds no leak', () => expect(require('node:fs').existsSync('leak')).toBe(false));`,
    };
    const flags = ['--split=file', '--batch-size=2', '--retries=1'];
    expect(await runWithQuarantine('playwright test', files, 'nothing', ...flags)).toMatch(/^1 .*1 failed/s);
  });
});
