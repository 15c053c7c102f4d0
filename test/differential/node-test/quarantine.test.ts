import { expect, test } from 'vitest';
import { EXCUSED, FAIL_AT_EXIT, KNOWN_FAILURE, runWithQuarantine } from '../run-with-quarantine.ts';

test('a quarantined case hides no other failure of its process', async () => {
  const source = `import { describe, it } from 'node:test'; ${KNOWN_FAILURE}`;
  const covered = 'node --test --experimental-test-coverage --test-coverage-lines=1';
  expect(await runWithQuarantine('node --test', { 'a.test.mjs': source + FAIL_AT_EXIT }, '*known*')).toMatch(/^1 /);
  const nested = `${source} it('p', async (t) => { await t.test('known', () => missing()); await t.test('q', () => {}); });`;
  expect(await runWithQuarantine('node --test', { 'a.test.mjs': nested }, '*known*\n*#p')).toMatch(/^0 /);
  expect(await runWithQuarantine(covered, { 'a.test.mjs': source }, '*known*')).toMatch(EXCUSED);
});
