import { expect, it } from 'vitest';
import { shareHolder } from '../../../src/access/auth.ts';
import { NO_PROJECT } from '../../../src/base/shares.ts';

const grantsFor = (names: readonly string[]) => names.map((name) => ({ projects: [name], scopes: [] }));

it.each([
  [['team-a'], 'team-a'],
  [['team-a/*'], 'team-a'],
  [['team-a/web', 'team-a'], 'team-a'],
  [['acme/b', 'acme/a/*'], 'acme/a+b'],
  [['team-a/web', 'shared'], 'shared+team-a'],
  [[], NO_PROJECT],
])('a token for %j uses the share of %s', (names, holder) => {
  expect(shareHolder({ scopes: ['metrics:read'], grants: grantsFor(names) })).toBe(holder);
});

it('a job uses the share of its project, and an administrator that of none', () => {
  expect(shareHolder({ scopes: ['jobs:write'], project: 'team-a' })).toBe('team-a');
  expect(shareHolder({ scopes: ['admin'], grants: grantsFor(['team-a']) })).toBe(NO_PROJECT);
});
