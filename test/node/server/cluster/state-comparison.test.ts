import { describe, expect, it } from 'vitest';
import { compareDigests } from '../../../../node/server/cluster/state-comparison.ts';
import type { NodeId } from '../../../../src/base/ids.ts';

const ids = (names: string): NodeId[] => Array.from(names) as NodeId[];

/** Each member's digest of the table `job`, and one of the table `group` that all have in common. */
function compare(digests: Readonly<Record<string, string>>, voters: string, outgoing = '') {
  const configuration = { voters: ids(voters), outgoing: ids(outgoing), learners: ids('xy'), learnersNext: [] };
  const byMember = Object.entries(digests).map(([id, job]) => [id as NodeId, { group: 'same', job }] as const);
  return compareDigests(configuration, new Map(byMember));
}

const WRONG = (members: string) => ({ kind: 'minority', members: ids(members), majority: { group: 'same', job: '1' } });
const undecided = (...groups: string[]) => ({ kind: 'undecided', tables: ['job'], groups: groups.map(ids) });

describe('the comparison of digests', () => {
  it('reports no difference while the responding members agree, however few', () => {
    expect(compare({ a: '1', b: '1', c: '1', x: '1' }, 'abc')).toEqual({ kind: 'equal' });
    expect(compare({ a: '1' }, 'abc')).toEqual({ kind: 'equal' });
    expect(compare({}, 'abc')).toEqual({ kind: 'equal' });
  });

  it('finds members that differ from a majority of the voters, learners included', () => {
    expect(compare({ a: '1', b: '2', c: '1' }, 'abc')).toEqual(WRONG('b'));
    expect(compare({ a: '1', b: '1', x: '2', y: '1' }, 'abc')).toEqual(WRONG('x'));
    expect(compare({ a: '2', b: '1', c: '1', d: '1', e: '3' }, 'abcde')).toEqual(WRONG('ae'));
    expect(compare({ a: '1', x: '2' }, 'a')).toEqual(WRONG('x'));
  });

  it('blames no member without a majority of all voters, whether they responded or not', () => {
    expect(compare({ a: '1', b: '2' }, 'ab')).toEqual(undecided('a', 'b'));
    expect(compare({ a: '1', b: '2', c: '3' }, 'abc')).toEqual(undecided('a', 'b', 'c'));
    expect(compare({ a: '1', b: '1', c: '2' }, 'abcde')).toEqual(undecided('ab', 'c'));
    expect(compare({ a: '1', x: '2', y: '2' }, 'abc')).toEqual(undecided('a', 'xy'));
  });

  it('needs both majorities while the voters change', () => {
    expect(compare({ a: '1', b: '1', c: '2' }, 'abc', 'cde')).toEqual(undecided('ab', 'c'));
    expect(compare({ a: '1', b: '1', c: '2' }, 'abc', 'abc')).toEqual(WRONG('c'));
  });

  it('treats a table that only one member has as a difference', () => {
    const configuration = { voters: ids('ab'), outgoing: [], learners: [], learnersNext: [] };
    const digests = new Map([
      ['a' as NodeId, { job: '1' }],
      ['b' as NodeId, { job: '1', group: '2' }],
    ]);
    expect(compareDigests(configuration, digests)).toMatchObject({ kind: 'undecided', tables: ['group'] });
  });
});
