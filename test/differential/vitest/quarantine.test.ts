import { expect, test } from 'vitest';
import { EXCUSED, FAILED_OUTSIDE, KNOWN_FAILURE, runWithQuarantine } from '../run-with-quarantine.ts';

test('a quarantined case hides no other failure of its process', async () => {
  const files = {
    'a.test.js': KNOWN_FAILURE,
    'own.mjs': 'export default class { onTestRunEnd() { process.exitCode = 1; } }',
  };
  expect(await runWithQuarantine('vitest run --globals -t a', files, '*known*')).toMatch(EXCUSED);
  expect(await runWithQuarantine('vitest run --globals --reporter=./own.mjs', files, '*known*')).toMatch(
    FAILED_OUTSIDE,
  );
});
