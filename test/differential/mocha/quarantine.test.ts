import { expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import {
  EXCUSED,
  FAIL_AT_EXIT,
  FAILED_OUTSIDE,
  KNOWN_FAILURE,
  runWithQuarantine,
  UNCONFIRMED,
} from '../run-with-quarantine.ts';

test('a quarantined case hides no other failure of its process', needs('mocha'), async () => {
  const late = `it('c', () => { process.once('beforeExit', () => ${FAIL_AT_EXIT}); })`;
  expect(await runWithQuarantine('mocha --forbid-pending', { 'test/a.js': KNOWN_FAILURE }, '*known*')).toMatch(EXCUSED);
  expect(await runWithQuarantine('mocha', { 'test/a.js': KNOWN_FAILURE + late }, '*known*')).toMatch(FAILED_OUTSIDE);
});

test(
  'a notice says that a quarantined hook, or a case with a namesake, cannot be left out alone',
  needs('mocha'),
  async () => {
    const hook = `it('a', () => {}); describe('b', () => { before('known', () => missing()); it('c', () => missing()); });`;
    expect(await runWithQuarantine('mocha', { 'test/a.js': hook }, '*known*')).toMatch(UNCONFIRMED);
    const twins = { 'test/a.js': `it('x', () => missing())`, 'test/b.js': `it('x', () => {})` };
    expect(await runWithQuarantine('mocha --exit', twins, 'test/a.js#x')).toMatch(UNCONFIRMED);
    expect(await runWithQuarantine('mocha --exit', twins, 'test/a.js')).toMatch(EXCUSED);
  },
);
