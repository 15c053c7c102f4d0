import { expect, it } from 'vitest';
import { constraintsOf } from '../../../../../layers/gitlab/rules/forges/preparation.ts';

it('a constraint that keeps jobs out of the pool for forks does not apply to forks', () => {
  const settings = { forkPool: 'forks', job: { constraints: ['os == linux', 'pool != forks'] } };
  expect(constraintsOf(settings, 'fork')).toEqual(['os == linux']);
  expect(constraintsOf(settings, 'protected')).toEqual(['os == linux', 'pool != forks']);
});
