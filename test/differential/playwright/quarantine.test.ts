import { expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { EXCUSED, type Files, runWithQuarantine } from '../run-with-quarantine.ts';

test('a quarantined case hides no other failure of its process', needs('playwright'), async () => {
  const project = (rest: string): Files => ({
    'a.spec.js': `const { test } = require.main.require('playwright/test'); test('known', () => missing()); ${rest}`,
  });
  const hook = `test.beforeAll(() => missing()); test('b', () => {});`;
  expect(await runWithQuarantine('playwright test', project(''), '*known')).toMatch(EXCUSED);
  expect(await runWithQuarantine('playwright test', project(hook), '*known')).toMatch(/^1 .*1 failed/s);
});
