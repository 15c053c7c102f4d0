import { expect, test } from 'vitest';
import { suiteOf } from '../suite-of.ts';

test.each([
  ['  py399: SKIP (0.01 seconds)', '.tox/py399', true],
  ['py399: skipped because could not find python interpreter with spec(s): py399', '.tox/py398', false],
  ['nox > Session tests-3.99 skipped: Python interpreter 3.99 not found.', '.nox/tests-3-99', true],
  ['nox > Session tests-3.99 skipped: not today.', '.nox/tests-3-99', false],
])('`%s` fails the run of a user who has %s: %s', async (line, environment, fails) => {
  const suite = await suiteOf({ [`${environment}/bin/python`]: '' }, ['echo', line]);
  expect('error' in (await suite.run())).toBe(fails);
});
