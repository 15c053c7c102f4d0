import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { quorumMargin } from '../../../../node/server/cluster/quorum-margin.ts';
import { planVoters, type VoterPicture } from '../../../../node/server/leader/voter-plan.ts';
import { leaveJoint, planChange } from '../../../../raft/membership.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import type { DesiredRole } from '../../../../src/state/tables/records.ts';

interface Some {
  readonly voters: string;
  readonly learners?: string;
  readonly wanted?: number;
  readonly replaceDeadAfterMs?: number | null;
  readonly dead?: string;
  readonly behind?: string;
  readonly silentMs?: number;
  readonly desiredRoles?: Readonly<Record<string, DesiredRole>>;
}

const ids = (letters: string): NodeId[] => letters.split('') as NodeId[];

/** Each letter is a node. The first voter is the leader. */
function picture(some: Some): VoterPicture {
  const { voters, learners = '', wanted = 3, replaceDeadAfterMs = null } = some;
  const { dead = '', behind = '', silentMs = 0, desiredRoles = {} } = some;
  return {
    leader: voters[0] as NodeId,
    configuration: { voters: ids(voters), outgoing: [], learners: ids(learners), learnersNext: [] },
    wanted,
    replaceDeadAfterMs,
    desiredRoleOf: (node) => desiredRoles[node] ?? null,
    isAlive: (node) => !dead.includes(node),
    isResponding: (node) => !dead.includes(node),
    isCaughtUp: (node) => !dead.includes(node) && !behind.includes(node),
    silentMs: (node) => (dead.includes(node) ? silentMs : 0),
  };
}

/** The voters and learners after the planned change, or null. */
function planned(some: Some): readonly [voters: string, learners: string] | null {
  const { configuration } = picture(some);
  const plan = planVoters(picture(some));
  if (plan === null) return null;
  const next = planChange(configuration, plan.change);
  if (next === null) throw new Error(`the core would refuse ${JSON.stringify(plan)}`);
  const { voters, learners } = leaveJoint(next);
  return [voters.toSorted().join(''), learners.toSorted().join('')];
}

describe('the desired number of voters', () => {
  it('is reached by one promotion at a time up to three', () => {
    expect(planned({ voters: 'a', learners: 'b' })).toEqual(['ab', '']);
    expect(planned({ voters: 'ab', learners: 'cd' })).toEqual(['abc', 'd']);
    expect(planned({ voters: 'abc', learners: 'd' })).toBe(null);
  });

  it('of five is reached from three by promoting two learners at once, never by way of four', () => {
    expect(planned({ voters: 'abc', learners: 'd', wanted: 5 })).toBe(null);
    expect(planned({ voters: 'abc', learners: 'de', wanted: 5 })).toEqual(['abcde', '']);
    expect(planned({ voters: 'abcd', learners: 'e', wanted: 5 })).toEqual(['abcde', '']);
  });

  it('is not reached with learners that are dead, lag behind, or are requested not to vote', () => {
    expect(planned({ voters: 'ab', learners: 'c', dead: 'c' })).toBe(null);
    expect(planned({ voters: 'ab', learners: 'c', behind: 'c' })).toBe(null);
    expect(planned({ voters: 'ab', learners: 'c', desiredRoles: { c: 'learner' } })).toBe(null);
    expect(planned({ voters: 'abc', learners: 'de', wanted: 5, behind: 'e' })).toBe(null);
  });

  it('is reached after a decrease by demoting dead voters first and the leader never', () => {
    expect(planned({ voters: 'abcde', wanted: 3, dead: 'd' })).toEqual(['abce', 'd']);
    expect(planned({ voters: 'abc', wanted: 1 })).toEqual(['ac', 'b']);
    expect(planned({ voters: 'ab', wanted: 1 })).toEqual(['a', 'b']);
  });
});

describe('requested roles', () => {
  it('come before the desired number of voters', () => {
    expect(planned({ voters: 'abcde', wanted: 3, desiredRoles: { e: 'leave' } })).toEqual(['abcd', '']);
  });

  it('are applied: leave, vote, do not vote', () => {
    expect(planned({ voters: 'abc', desiredRoles: { b: 'leave' } })).toEqual(['ac', '']);
    expect(planned({ voters: 'abc', desiredRoles: { a: 'leave' } })).toEqual(['bc', '']);
    expect(planned({ voters: 'abc', desiredRoles: { b: 'learner' } })).toEqual(['ac', 'b']);
    expect(planned({ voters: 'ac', learners: 'b', desiredRoles: { b: 'learner' } })).toBe(null);
    expect(planned({ voters: 'abc', learners: 'de', wanted: 5, desiredRoles: { e: 'voter' } })).toEqual(['abce', 'd']);
  });

  it('to leave are applied to learners first', () => {
    expect(planned({ voters: 'abc', learners: 'd', desiredRoles: { d: 'leave' } })).toEqual(['abc', '']);
    expect(planned({ voters: 'abc', learners: 'd', desiredRoles: { b: 'leave', d: 'leave' } })).toEqual(['abc', '']);
    expect(planned({ voters: 'ab', learners: 'c', desiredRoles: { c: 'leave' } })).toEqual(['ab', '']);
  });

  it('to vote replace a dead voter when there are enough voters', () => {
    const full = { voters: 'abc', learners: 'd', desiredRoles: { d: 'voter' } } as const;
    expect(planned(full)).toBe(null);
    expect(planned({ ...full, dead: 'c' })).toEqual(['abd', 'c']);
  });

  it('wait while they would lose the quorum', () => {
    expect(planned({ voters: 'abc', dead: 'c', desiredRoles: { b: 'leave' } })).toBe(null);
    expect(planned({ voters: 'abc', dead: 'c', desiredRoles: { b: 'learner' } })).toBe(null);
    expect(planned({ voters: 'abc', dead: 'c', desiredRoles: { b: 'leave', c: 'leave' } })).toEqual(['ab', '']);
    expect(planned({ voters: 'a', desiredRoles: { a: 'leave' } })).toBe(null);
  });
});

describe('the replacement of a dead voter', () => {
  const five: Some = { voters: 'abcde', learners: 'f', wanted: 5, dead: 'e', replaceDeadAfterMs: 1000, silentMs: 1000 };

  it('promotes a learner that has caught up after the grace time, and demotes the dead voter', () => {
    expect(planned(five)).toEqual(['abcdf', 'e']);
    expect(planned({ ...five, silentMs: 999 })).toBe(null);
    expect(planned({ ...five, behind: 'f' })).toBe(null);
  });

  it('does not happen when the policy is off', () => {
    expect(planned({ ...five, replaceDeadAfterMs: null, silentMs: 10 ** 9 })).toBe(null);
  });

  it('comes after requested roles and promotions', () => {
    expect(planned({ ...five, learners: 'fg', desiredRoles: { g: 'leave' } })).toEqual(['abcde', 'f']);
    expect(planned({ ...five, voters: 'abce', wanted: 5 })).toEqual(['abcef', '']);
  });

  it('does not promote the dead one again', () => {
    expect(planned({ ...five, voters: 'abcdf', learners: 'e' })).toBe(null);
  });
});

describe('any plan', () => {
  const letters = 'abcdefghi';
  const some = fc
    .record({
      voterCount: fc.integer({ min: 1, max: 7 }),
      learnerCount: fc.integer({ min: 0, max: 2 }),
      wanted: fc.constantFrom(1, 3, 5, 7),
      dead: fc.subarray(letters.slice(1).split('')),
      behind: fc.subarray(letters.split('')),
      replaceDeadAfterMs: fc.constantFrom(null, 0),
      desiredRoles: fc.dictionary(fc.constantFrom(...letters.split('')), fc.constantFrom('voter', 'learner', 'leave')),
    })
    .map(({ voterCount, learnerCount, dead, behind, desiredRoles, ...rest }) => ({
      ...rest,
      desiredRoles: desiredRoles as Record<string, DesiredRole>,
      voters: letters.slice(0, voterCount),
      learners: letters.slice(voterCount, voterCount + learnerCount),
      dead: dead.join(''),
      behind: behind.join(''),
    }));

  it('keeps a live majority of the voters, also in each half of a joint configuration', async () => {
    await fc.assert(
      fc.property(some, (drawn) => {
        const { configuration, isAlive } = picture(drawn);
        const plan = planVoters(picture(drawn));
        fc.pre(plan !== null);
        const next = planChange(configuration, plan.change)!;
        expect(quorumMargin(next, isAlive)).toBeGreaterThanOrEqual(0);
        expect(quorumMargin(leaveJoint(next), isAlive)).toBeGreaterThanOrEqual(0);
      }),
    );
  });

  it('is finite: after a number of changes nothing is left to do', async () => {
    await fc.assert(
      fc.property(some, (drawn) => {
        let { configuration } = picture(drawn);
        for (let steps = 0; steps < 20; steps += 1) {
          const plan = planVoters({ ...picture(drawn), configuration, leader: 'a' as NodeId });
          if (plan === null) return;
          configuration = leaveJoint(planChange(configuration, plan.change)!);
          // Like the leader, clear a request to vote once it is fulfilled.
          for (const node of configuration.voters)
            if (drawn.desiredRoles[node] === 'voter') delete drawn.desiredRoles[node];
        }
        throw new Error('the plans go round in a circle');
      }),
    );
  });
});
