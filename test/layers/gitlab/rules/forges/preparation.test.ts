import { expect, it } from 'vitest';
import { constraintsOf, trustOfRef } from '../../../../../layers/gitlab/rules/forges/preparation.ts';

it('a constraint that keeps jobs out of the pool for forks does not apply to forks', () => {
  const settings = { forkPool: 'forks', job: { constraints: ['os == linux', 'pool != forks'] } };
  expect(constraintsOf(settings, 'fork')).toEqual(['os == linux']);
  expect(constraintsOf(settings, 'protected')).toEqual(['os == linux', 'pool != forks']);
});

it.each([
  ['v1', 'protected'],
  ['v/x', 'unprotected'],
  ['release/1', 'protected'],
  ['release/1/x', 'unprotected'],
  ['stable/lts', 'protected'],
])('the tag %s is %s', (name, trust) => {
  expect(trustOfRef({ kind: 'tag', name }, { protectedTags: ['v*', 'release/*', 'stable/lts'] }, false)).toBe(trust);
});
