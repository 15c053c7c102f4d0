import { expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { EXCUSED, FAILED_OUTSIDE, type Files, KNOWN_FAILURE, runWithQuarantine } from '../run-with-quarantine.ts';

test('a quarantined case hides no other failure of its process', needs('jest'), async () => {
  const project = (error: string): Files => ({
    'package.json': JSON.stringify({ jest: { transform: {}, reporters: ['./own.js'] } }),
    'own.js': `module.exports = class { getLastError() { return ${error}; } }`,
    'a.test.js': KNOWN_FAILURE,
  });
  expect(await runWithQuarantine('jest', project('undefined'), '*known*')).toMatch(EXCUSED);
  expect(await runWithQuarantine('jest', project('new Error()'), '*known*')).toMatch(FAILED_OUTSIDE);
});
