import { describe, expect, it } from 'vitest';
import { MemberWatch, Voters } from '../../../../node/server/leader/voters.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { leaveJoint, planChange } from '../../../../raft/membership.ts';
import type { Configuration, MembershipChange } from '../../../../raft/types.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import type { DesiredRole } from '../../../../src/state/tables/records.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { testMember } from '../../../support/test-member.ts';

const ids = (letters: string): NodeId[] => letters.split('') as NodeId[];
const SELF = 'a' as NodeId;
const MINUTE = 60_000;
/** More changes than any correct plan makes, so that an endless loop fails the test. */
const ENDLESS = 1000;

function setUp(some: {
  readonly voters: string;
  readonly learners?: string;
  readonly policy?: object;
  /** Members that have not responded to this leader yet. */
  readonly unheard?: string;
  readonly beforeChange?: () => Promise<void>;
}) {
  const { voters, learners = '' } = some;
  const state = new ClusterState(STATE_LAYERS);
  const made: string[] = [];
  const proposed: Command[] = [];
  const dead = new Set<NodeId>();
  const unheard = new Set(ids(some.unheard ?? ''));
  let now = 0;
  let configuration: Configuration = { voters: ids(voters), outgoing: [], learners: ids(learners), learnersNext: [] };
  let refusal: Error | null = null;
  let isKept = false;
  let asked = 0;
  state.cluster = {
    clusterId: 'c',
    auth: 'required',
    clock: 0,
    submissions: 0,
    voterPolicy: { voters: 3, replaceDead: 'automatic', ...some.policy },
  };
  const record = (id: NodeId, desired?: DesiredRole) => {
    const plain = { id, addresses: [], http: null, version: '1' };
    state.nodes.set(id, desired === undefined ? plain : { ...plain, desiredRole: desired });
  };
  for (const id of ids(voters + learners)) record(id);
  const replica = {
    state,
    consensus: {
      term: 1,
      lastIndex: 10,
      commitIndex: 10,
      get configuration() {
        return configuration;
      },
      progress: () =>
        [...configuration.voters, ...configuration.learners]
          .filter((peer) => peer !== SELF)
          .map((peer) => ({
            peer,
            matchIndex: unheard.has(peer) ? 0 : 10,
            recentActive: !dead.has(peer),
            caughtUp: !dead.has(peer) && !unheard.has(peer),
          })),
    },
    async change(change: MembershipChange) {
      asked += 1;
      await some.beforeChange?.();
      if (made.length > ENDLESS) throw new Error('changes without end');
      if (refusal !== null) throw refusal;
      configuration = leaveJoint(planChange(configuration, change)!);
      made.push(`${configuration.voters.toSorted().join('')}/${configuration.learners.toSorted().join('')}`);
    },
    async propose(_by: unknown, commands: readonly Command[]) {
      if (proposed.length > ENDLESS) throw new Error('proposals without end');
      proposed.push(...commands);
      for (const command of commands) {
        if (isKept) continue;
        if (command.kind === 'forgetNode') state.nodes.delete(command.node);
        if (command.kind === 'setDesiredRole') record(command.node);
      }
      return commands.map(() => ({ ok: true as const }));
    },
  } as unknown as Replica;
  const members = new Voters(testMember({ self: SELF, replica, monotonicNow: () => now }));
  const pass = async (ms: number): Promise<void> => {
    now += ms;
    await members.review();
  };
  members.start();
  return {
    members,
    made,
    asked: () => asked,
    proposed,
    dead,
    unheard,
    record,
    pass,
    keepRecords: () => (isKept = true),
    refuse: (error: Error | null) => (refusal = error),
  };
}

describe('the leader', () => {
  it('promotes one learner at a time up to the desired number of voters', async () => {
    const { made, pass } = setUp({ voters: 'a', learners: 'bcd' });
    await pass(0);
    expect(made).toEqual(['ab/cd', 'abc/d']);
  });

  it('goes from three to five in one change', async () => {
    const { made, pass } = setUp({ voters: 'abc', learners: 'de', policy: { voters: 5 } });
    await pass(0);
    expect(made).toEqual(['abcde/']);
  });

  it('does not promote a demoted voter again until the request is withdrawn', async () => {
    const { made, record, pass } = setUp({ voters: 'ab', policy: { voters: 3 } });
    record('b' as NodeId, 'learner');
    await pass(0);
    await pass(MINUTE);
    expect(made).toEqual(['a/b']);
    record('b' as NodeId);
    await pass(0);
    expect(made).toEqual(['a/b', 'ab/']);
  });

  it('removes a leaving member, and then its record', async () => {
    const { made, proposed, record, pass } = setUp({ voters: 'abc' });
    record('b' as NodeId, 'leave');
    await pass(0);
    expect(made).toEqual(['ac/']);
    expect(proposed).toEqual([{ kind: 'forgetNode', node: 'b' }]);
  });

  it('continues a removal that another leader began', async () => {
    const { made, proposed, record, pass } = setUp({ voters: 'ac' });
    record('b' as NodeId, 'leave');
    await pass(0);
    expect(made).toEqual([]);
    expect(proposed).toEqual([{ kind: 'forgetNode', node: 'b' }]);
  });

  it.each(['leave', 'learner'] as const)(
    'does not rely on a voter that has not responded yet for the role %s',
    async (role) => {
      const { made, unheard, record, pass } = setUp({ voters: 'abc', unheard: 'c' });
      record('b' as NodeId, role);
      await pass(0);
      expect(made).toEqual([]);
      unheard.clear();
      await pass(0);
      expect(made).toEqual([role === 'leave' ? 'ac/' : 'ac/b']);
    },
  );

  it('demotes surplus voters that have not responded yet before others', async () => {
    const { made, pass } = setUp({ voters: 'abcde', unheard: 'e' });
    await pass(0);
    expect(made).toEqual(['abcd/e', 'acd/be']);
  });

  it('does not replace a voter only because it has not responded yet', async () => {
    const { made, record, pass } = setUp({ voters: 'abc', learners: 'd', unheard: 'c' });
    record('d' as NodeId, 'voter');
    await pass(0);
    expect(made).toEqual([]);
  });

  it('delays a removal until it is safe', async () => {
    const { made, dead, record, pass } = setUp({ voters: 'abc' });
    dead.add('c' as NodeId);
    record('b' as NodeId, 'leave');
    await pass(MINUTE);
    expect(made).toEqual([]);
    dead.clear();
    await pass(0);
    expect(made).toEqual(['ac/']);
  });

  it('clears a request to vote once it is fulfilled', async () => {
    const { made, proposed, record, pass } = setUp({ voters: 'abc', learners: 'de', policy: { voters: 5 } });
    record('e' as NodeId, 'voter');
    await pass(0);
    expect(made).toEqual(['abce/d', 'abcde/']);
    expect(proposed).toEqual([{ kind: 'setDesiredRole', node: 'e', role: 'none' }]);
  });

  it('tries again after a failed change', async () => {
    const { made, asked, pass, refuse } = setUp({ voters: 'a', learners: 'b' });
    refuse(new Error('not now'));
    await pass(0);
    expect(made).toEqual([]);
    expect(asked()).toBe(1);
    refuse(null);
    await pass(500);
    expect(made).toEqual(['ab/']);
  });

  it('does not continue changes from an earlier period of leadership', async () => {
    const held = Promise.withResolvers<void>();
    const { members, made, pass } = setUp({ voters: 'a', learners: 'bcd', beforeChange: () => held.promise });
    const first = pass(0);
    members.stop();
    members.start();
    held.resolve();
    await first;
    expect(made).toEqual(['ab/cd']);
    await pass(0);
    expect(made).toEqual(['ab/cd', 'abc/d']);
  });

  it('limits the number of changes in one review', async () => {
    const { proposed, record, keepRecords, pass } = setUp({ voters: 'a' });
    record('gone' as NodeId, 'leave');
    keepRecords();
    await pass(0);
    expect(proposed.length).toBeLessThan(100);
  });

  it('does nothing once it is no longer the leader', async () => {
    const { members, made, pass } = setUp({ voters: 'a', learners: 'b' });
    members.stop();
    await pass(0);
    expect(made).toEqual([]);
    expect(members.report()).toBe(null);
  });
});

describe('a dead voter', () => {
  const replacing = { voters: 'abc', learners: 'd', policy: { replaceDead: MINUTE } };

  it('is replaced by a learner after the grace time, and not promoted while it is dead', async () => {
    const { made, dead, pass } = setUp(replacing);
    await pass(0);
    dead.add('c' as NodeId);
    await pass(MINUTE - 1);
    expect(made).toEqual([]);
    await pass(1);
    expect(made).toEqual(['abd/c']);
    await pass(10 * MINUTE);
    expect(made).toHaveLength(1);
  });

  it('that returns in time keeps its vote, and its silence is measured from zero', async () => {
    const { made, dead, pass } = setUp(replacing);
    dead.add('c' as NodeId);
    await pass(MINUTE - 1);
    dead.clear();
    await pass(1);
    dead.add('c' as NodeId);
    await pass(MINUTE - 1);
    expect(made).toEqual([]);
  });

  it('is silent for a new leader only since the election', async () => {
    const { members, made, dead, pass } = setUp(replacing);
    await pass(0);
    members.stop();
    dead.add('c' as NodeId);
    await pass(MINUTE);
    members.start();
    await pass(MINUTE - 1);
    expect(made).toEqual([]);
    await pass(1);
    expect(made).toEqual(['abd/c']);
  });

  it('is not replaced for silence while the leader itself was suspended', async () => {
    const { members, made, dead, pass } = setUp(replacing);
    dead.add('c' as NodeId);
    await pass(MINUTE / 2);
    members.restartAfterSuspension();
    await pass(MINUTE / 2);
    expect(made).toEqual([]);
    await pass(MINUTE / 2 + 1);
    expect(made).toEqual(['abd/c']);
  });

  it('is by default kept in a cluster of three voters, and replaced after ten minutes in one of five', async () => {
    const three = setUp({ voters: 'abc', learners: 'd' });
    three.dead.add('c' as NodeId);
    await three.pass(100 * MINUTE);
    expect(three.made).toEqual([]);
    const five = setUp({ voters: 'abcde', learners: 'f', policy: { voters: 5 } });
    five.dead.add('c' as NodeId);
    await five.pass(10 * MINUTE - 1);
    expect(five.made).toEqual([]);
    await five.pass(1);
    expect(five.made).toEqual(['abdef/c']);
  });

  it('is not replaced when too few other voters are alive', async () => {
    const { made, dead, pass } = setUp({ ...replacing, learners: 'd' });
    dead.add('b' as NodeId);
    dead.add('c' as NodeId);
    await pass(10 * MINUTE);
    // One change replaces one dead voter. With a, d and the other dead voter, two of three would be alive.
    expect(made).toEqual([]);
  });
});

describe('the report', () => {
  it('includes how long ago each member last responded', async () => {
    const { members, dead, pass } = setUp({ voters: 'abc' });
    await pass(0);
    dead.add('c' as NodeId);
    await pass(5_000);
    expect(members.report()?.members).toMatchObject([
      { id: 'b', isAlive: true, heardMsAgo: 0, matchIndex: 10 },
      { id: 'c', isAlive: false, heardMsAgo: 5_000 },
    ]);
  });
});

const B = 'b' as NodeId;

function progress(liveness: 'alive' | 'silent') {
  const isAlive = liveness === 'alive';
  const peer = { peer: B, matchIndex: 1, nextIndex: 2, state: 'replicate', recentActive: isAlive, caughtUp: isAlive };
  return [peer] as unknown as Parameters<MemberWatch['review']>[0];
}

it('forgets a removed member, and starts from zero when the same ID returns', () => {
  const watch = new MemberWatch();
  watch.review(progress('alive'), 0);
  watch.review([], 1);
  expect(watch.heardMsAgo(B, 5)).toBe(null);
  watch.review(progress('silent'), 10);
  expect(watch.heardMsAgo(B, 15)).toBeNull();
  expect(watch.silentMs(B, 15)).toBe(5);
});
