import { expect, test } from 'vitest';
import { idMapArguments, selectSubordinateIds } from '../../../../../node/runner/isolation/users/user-namespace.ts';

const OTHER = 'other:100000:65536\n';

test('the ids of a container are its own user and all of its ranges', () => {
  const tables = { users: `${OTHER}me:200000:65536\n1000:300000:10\n`, groups: 'me:200000:65536' };
  const ids = selectSubordinateIds({ uid: 1000, name: 'me' }, tables);
  expect(typeof ids === 'string' ? ids : idMapArguments(1000, ids.users).join(' ')).toBe(
    '0 1000 1 1 200000 65536 65537 300000 10',
  );
});

test('ids that are listed twice, by name and by number, are assigned once', () => {
  const users = '1000:300000:10\nme:200000:65536\n1000:200000:65536\nme:265000:1000\nme:200000:5';
  const ids = selectSubordinateIds({ uid: 1000, name: 'me' }, { users, groups: 'me:200000:65536' });
  expect(typeof ids === 'string' ? ids : idMapArguments(1000, ids.users).slice(3).join(' ')).toBe(
    '1 200000 65536 65537 265536 464 66001 300000 10',
  );
});

test.each([
  ['no ids', OTHER, OTHER],
  ['too few ids', `${OTHER}me:165536:1000`, `${OTHER}me:165536:65536`],
])('a user with %s gets a command that adds free ones', (_what, users, groups) => {
  const missing = selectSubordinateIds({ uid: 1000, name: 'me' }, { users, groups });
  const first = users === OTHER ? 165_536 : 231_072;
  const range = `${first}-${first + 65_535}`;
  expect(missing).toContain(`usermod --add-subuids ${range} --add-subgids ${range} me`);
});
