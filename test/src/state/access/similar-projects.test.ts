import { expect, it } from 'vitest';
import { grant } from '../../../../src/api/views/token-view.ts';
import type { Grant } from '../../../../src/access/grants.ts';
import { DEFAULT_PROJECT } from '../../../../src/projects/project-settings.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { bearer, createToken, LOCAL, setProject, TestReplica } from '../../builders.ts';

const REFUSED = { ok: false, code: 'conflict' };

function setUp() {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  replica.local(setProject('Web/shop', { weight: 2 }));
  let n = 0;
  const grantTo = (project: string) => {
    n += 1;
    const grants: readonly Grant[] = [{ projects: [project], scopes: ['jobs:write'] }];
    return replica.local({ ...createToken(`t${n}`, []), grants } as Command)[0];
  };
  return { replica, grantTo };
}

it('refuses grants for names that differ only in case from a known project', () => {
  const { grantTo } = setUp();
  for (const name of ['web', 'web/*', 'Web/Shop', 'WEB/other'])
    expect(grantTo(name), `for ${name}`).toMatchObject(REFUSED);
  for (const name of ['Web', 'Web/*', 'Web/shop', 'Web/other', 'weba']) {
    expect(grantTo(name), `for ${name}`).toEqual({ ok: true });
  }
  expect(grantTo('WebA')).toMatchObject({
    message: 'WebA differs only in case from the existing project weba',
  });
});

it('refuses settings for such projects, unless both names are already in use', () => {
  const { replica, grantTo } = setUp();
  const set = (name: string) => replica.local(setProject(name, { weight: 3 }))[0];
  expect(set('web')).toMatchObject(REFUSED);
  replica.local({ kind: 'deleteProject', name: 'Web/shop' });
  expect(set('web')).toEqual({ ok: true });
  expect(grantTo('Web')).toMatchObject(REFUSED);
});

it('refuses the same names after a restart, whatever the order in which they came', () => {
  const { replica } = setUp();
  replica.local({ kind: 'deleteProject', name: 'Web/shop' });
  const grants: readonly Grant[] = [{ projects: ['x/*'], scopes: ['jobs:write'] }];
  const names = ['x/foo', 'X/foo'].map((name) => ({ name, weight: 1, limits: DEFAULT_PROJECT.limits, index: 1 }));
  // Only earlier versions of the check could let both in.
  for (const { name, ...settings } of names) replica.state.projects.set(name, settings);
  replica.propose(LOCAL, [{ ...createToken('x', ['tokens:write']), grants } as Command]);
  const ask = () =>
    replica.propose(bearer('x'), [
      { ...createToken('y', []), grants: [{ projects: ['x/Foo'], scopes: ['jobs:write'] }] } as Command,
    ]);
  const first = ask();
  for (const name of ['x/foo', 'X/foo'].toSorted()) {
    const settings = replica.state.projects.get(name);
    replica.state.projects.delete(name);
    if (settings !== undefined) replica.state.projects.set(name, settings);
  }
  expect(first).toMatchObject([REFUSED]);
  expect(ask()).toEqual(first);
});

it.each([
  ['letters of another script', 'te\u0430m'],
  ['full-width letters', '\uFF54eam'],
  ['invisible characters', 'te\u200Bam'],
  ['accents', 'te\u0301am'],
  ['spaces', 'team '],
])('names with %s are not names of projects', (_what, name) => {
  expect(grant.safeParse({ projects: [name], scopes: ['jobs:read'] }).error?.issues[0]?.message).toMatch(
    /must be a name/,
  );
});
