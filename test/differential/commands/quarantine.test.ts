import { expect, test } from 'vitest';
import { EXCUSED, runWithQuarantine, UNCONFIRMED } from '../run-with-quarantine.ts';

test('a quarantine applies to the tests of --list, or to all of a command that runs whole', async () => {
  const files = { a: 'echo 1..1; echo not ok 1 known; exit 1', b: '' };
  expect(await runWithQuarantine('sh', files, '*known', '--list=ls a b')).toMatch(UNCONFIRMED);
  expect(await runWithQuarantine('sh', files, 'a', '--list=ls a')).toMatch(EXCUSED);
  expect(await runWithQuarantine('sh a', files, '*known')).toMatch(/^1 .*quarantine does not apply to single cases/s);
  expect(await runWithQuarantine('sh a', files, 'sh a')).toMatch(EXCUSED);
});
