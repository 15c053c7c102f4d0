import { expect, test } from 'vitest';
import { type BlobMember, Holders } from '../../../../node/blobs/peers/holders.ts';
import type { NodeId } from '../../../../src/base/ids.ts';

const SELF = 'self' as NodeId;

function member(id: string, changed: Partial<BlobMember> = {}): BlobMember {
  return {
    id: id as NodeId,
    addresses: ['/ip4/1.2.3.4/tcp/1'],
    store: 's',
    connected: true,
    leaving: false,
    ...changed,
  };
}

function holdersOf(copies = 2) {
  const time = { now: 0 };
  const holders = new Holders(() => time.now, { self: SELF, store: 's', copies, goneAfterMs: 100 });
  const update = (members: readonly BlobMember[], selfLeaves = false) => holders.update({ members, selfLeaves });
  return { holders, time, update };
}

test('a disconnected member counts as a holder during the grace period, and again after it returns', () => {
  const { holders, time, update } = holdersOf();
  update([member('a'), member('b', { connected: false })]);
  time.now = 99;
  expect(holders.all()).toEqual([SELF, 'a', 'b']);
  expect(holders.nextChangeMs()).toBe(1);
  // Another update must not restart the grace period.
  update([member('a'), member('b', { connected: false })]);
  time.now = 100;
  expect(holders.all()).toEqual([SELF, 'a']);
  expect(holders.nextChangeMs()).toEqual(Infinity);
  expect(holders.reachable()).toEqual(['a']);
  update([member('a'), member('b')]);
  expect(holders.all()).toEqual([SELF, 'a', 'b']);
  update([member('a'), member('b', { connected: false })]);
  time.now = 199;
  expect(holders.all()).toContain('b');
});

test('members that are leaving or without an address hold nothing, nor does this node when it is leaving', () => {
  const { holders, update } = holdersOf();
  update([member('a', { addresses: null }), member('b', { leaving: true }), member('c')], true);
  expect(holders.all()).toEqual(['c']);
  expect(holders.reachable()).toEqual(['b', 'c']);
});

test.each([
  { copies: 2, others: '', learners: '', required: 1 },
  { copies: 2, others: 'a', learners: '', required: 2 },
  { copies: 2, others: 'ab', learners: 'ab', required: 1 },
  { copies: 1, others: 'ab', learners: '', required: 1 },
  { copies: 3, others: 'ab', learners: '', required: 2 },
  { copies: 3, others: 'abcd', learners: '', required: 3 },
])(
  'a write needs the configured copies, up to a majority of the voters: %o',
  ({ copies, others, learners, required }) => {
    const { holders } = holdersOf(copies);
    const members = others.split('').map((id) => member(id, { connected: false }));
    holders.update({ members, selfLeaves: false, learners: learners.split('') as NodeId[] });
    expect(holders.requiredCopies()).toBe(required);
  },
);

test('one member may have the only copy of a blob until it reports otherwise, and again after a loss', () => {
  const { holders, update } = holdersOf();
  const [a, b] = ['a', 'b'] as [NodeId, NodeId];
  update([member('a'), member('b')]);
  expect(holders.mayBeElsewhere([a])).toBe(true);
  expect(holders.mayBeElsewhere([a, b])).toBe(false);
  for (const id of [a, b]) holders.setReport(id, { leaving: false, leastCopies: 2 });
  expect(holders.mayBeElsewhere([])).toBe(true);
  expect(holders.mayBeElsewhere([a])).toBe(false);
  update([member('a', { store: 'another' }), member('b')]);
  expect(holders.mayBeElsewhere([a])).toBe(true);
});

test('the fingerprint changes only with facts that affect the copies', () => {
  const { holders, update } = holdersOf();
  const of = (members: readonly BlobMember[], selfLeaves = false): string => {
    update(members, selfLeaves);
    return holders.fingerprint();
  };
  const before = of([member('a'), member('b')]);
  expect(of([member('b'), member('a', { addresses: ['/ip4/1.2.3.4/tcp/2'] })])).toBe(before);
  expect(of([member('a'), member('b', { store: 'another' })])).not.toBe(before);
  expect(of([member('a')])).not.toBe(before);
  expect(of([member('a'), member('b')], true)).not.toBe(before);
});

test('with two voters, a member that is down may have the only copy, because a voter may have begun to leave', () => {
  const { holders } = holdersOf();
  const voter = member('a');
  const learner = member('b', { connected: false });
  holders.update({ members: [voter, learner], learners: [learner.id], selfLeaves: false });
  holders.setReport(learner.id, { leaving: false, leastCopies: 2 });
  expect(holders.mayBeElsewhere([voter.id])).toBe(true);
});
