import { expect, it } from 'vitest';
import { LIMITS } from '../../../../src/base/limits.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import { createGroup, TestReplica } from '../../builders.ts';

it('enforces the earlier value of a limit until the cluster has level 5', () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 4 });
  replica.state.holdings.groups.add('default', 100_000);
  expect(replica.local(createGroup(1))).toMatchObject([{ limit: { name: 'groups', value: 100_000 } }]);
  replica.system({ kind: 'raiseLevel', level: 5 });
  expect(replica.local(createGroup(1))).toMatchObject([{ ok: true }]);
  expect(limitOf(replica.state, 'groups')).toBe(LIMITS.groups);
});
