import { describe, expect, it } from 'vitest';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { replaceDeadAfterMs, voterPolicyOf } from '../../../../src/state/cluster/policies.ts';
import {
  amounts,
  assign,
  createToken,
  ended,
  ending,
  FAILED,
  I1,
  I2,
  R1,
  R2,
  register,
  START,
  submit,
  TestReplica,
} from '../../builders.ts';

const OK = { ok: true };
const refused = (code: string) => expect.objectContaining({ ok: false, code });
const lose: Command = { kind: 'loseRunner', runner: R1, incarnation: I1 };
const placement = { runner: R1, incarnation: I1 };

describe('a runner that comes back under another incarnation', () => {
  it('loses the attempts of the previous one in the same entry, and their jobs are queued again', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1, { placement }));
    replica.system(register(R1, I2));
    expect(replica.job(1)).toMatchObject({ state: 'queued', past: [{ attempt: 1, outcome: 'lost', incarnation: I1 }] });
    expect(replica.system(ended(1, 1))).toEqual([refused('staleAttempt')]);
    expect(replica.system(assign(1, 2), assign(1, 2, R1, I2))).toEqual([refused('staleRunner'), OK]);
  });

  it('keeps its attempts when it registers again with other resources', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1, { placement }));
    replica.at += 1;
    replica.system(register(R1, I1, amounts({ cpuMilli: 500 })));
    expect(replica.job(1).state).toBe('assigned');
    replica.local(submit(2, { placement, spec: { resources: { cpu: 0 } } }));
    expect(replica.job(2).state).toBe('queued');
    replica.system(ended(1, 1));
    expect(replica.state.allocations.get(R1)?.free).toEqual(amounts({ cpuMilli: 500 }));
  });

  it('stays draining', () => {
    const replica = TestReplica.withRunner();
    replica.local({ kind: 'drainRunner', runner: R1, mode: 'drain' });
    replica.system(register(R1, I2));
    expect(replica.state.runners.get(R1)?.state).toBe('draining');
  });
});

describe('loseRunner', () => {
  it('counts lost attempts apart from failed ones, up to lostMax', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1, { spec: { retry: { max: 1, lostMax: 2, backoff: { initial: '0s' } } } }));
    for (const attempt of [1, 2]) {
      replica.system(register(R1, I1), assign(1, attempt), lose);
      expect(replica.job(1).state).toBe('queued');
    }
    replica.system(register(R1, I1), assign(1, 3), ended(1, 3, FAILED));
    expect(replica.job(1).state).toBe('queued');
    replica.system(assign(1, 4), lose);
    expect(replica.job(1)).toMatchObject({ state: 'lost', reason: expect.stringContaining('lease') });
  });

  it('ends a job that must never be retried', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1, { placement, spec: { retry: 'never' } }));
    replica.system(lose);
    expect(replica.job(1).state).toBe('lost');
  });

  it('is refused for an incarnation that is not current, and repeats without effect', () => {
    const replica = TestReplica.withRunner();
    expect(replica.system({ ...lose, incarnation: I2 }, { ...lose, runner: R2 })).toEqual([
      refused('staleRunner'),
      refused('unknownRunner'),
    ]);
    replica.system(lose);
    expect(replica.system(lose)).toEqual([OK]);
    expect(replica.last.events).toEqual([]);
  });

  it('accepts the same incarnation again, without attempts', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1, { placement }));
    replica.system(lose, register(R1, I1), assign(1, 2));
    expect(replica.job(1)).toMatchObject({ state: 'assigned', current: { attempt: 2 } });
    expect(replica.system(ended(1, 1))).toEqual([refused('staleAttempt')]);
  });
});

describe('a draining runner', () => {
  it('finishes its attempts and receives no new ones', () => {
    const replica = TestReplica.withRunner();
    replica.local(
      submit(1, { placement }),
      { kind: 'drainRunner', runner: R1, mode: 'drain' },
      submit(2, { placement }),
    );
    expect(replica.job(2).state).toBe('queued');
    expect(replica.system(assign(2, 1))).toEqual([refused('wrongState')]);
    expect(replica.system(ended(1, 1, ending()))).toEqual([OK]);
    replica.local({ kind: 'drainRunner', runner: R1, mode: 'undrain' });
    expect(replica.system(assign(2, 1))).toEqual([OK]);
  });

  it('is distinguished from a lost or unknown one', () => {
    const replica = TestReplica.withRunner();
    replica.system(lose);
    const drain = (runner: NodeId): Command => ({ kind: 'drainRunner', runner, mode: 'drain' });
    expect(replica.local(drain(R1), drain(R2))).toEqual([refused('wrongState'), refused('notFound')]);
  });
});

describe('forgetNode', () => {
  it('removes the runner and its attempts', () => {
    const replica = TestReplica.withRunner();
    replica.system({ kind: 'announceNode', node: R1, addresses: ['/a'], http: null, version: '1' });
    replica.local(submit(1, { placement }));
    replica.local({ kind: 'forgetNode', node: R1 });
    expect(replica.state.runners.size + replica.state.nodes.size).toBe(0);
    expect(replica.job(1)).toMatchObject({ state: 'queued', past: [{ outcome: 'lost' }] });
    expect(replica.last.events.map(({ kind }) => kind)).toEqual(['job', 'runner', 'node']);
    expect(replica.disk.get(`runner ${R1}`)?.value).toBe(null);
  });

  it('is permanent: later commands of the node are refused', () => {
    const replica = TestReplica.withRunner();
    const announce: Command = { kind: 'announceNode', node: R1, addresses: ['/a'], http: null, version: '1' };
    replica.system(announce, { kind: 'forgetNode', node: R1 });
    replica.local({ kind: 'createJoinToken', id: 'j' as TokenId, hash: 'h', uses: 1, expiresAt: START + 1000 });
    replica.reload();
    const join: Command = {
      kind: 'useJoinToken',
      id: 'j' as TokenId,
      hash: 'h',
      node: R1,
      addresses: ['/a'],
      version: '1',
    };
    const gone = refused('memberRemoved');
    expect(replica.system(announce, register(R1, I2), join)).toEqual([gone, gone, gone]);
    expect(replica.state.joinTokens.get('j' as TokenId)?.usedBy).toEqual([]);
    expect(replica.system({ ...announce, node: R2 })).toEqual([OK]);
  });
});

describe('setDesiredRole', () => {
  const announce: Command = { kind: 'announceNode', node: R1, addresses: ['/a'], http: null, version: '1' };
  const setRole = (what: 'voter' | 'learner' | 'leave' | 'none'): Command => ({
    kind: 'setDesiredRole',
    node: R1,
    role: what,
  });

  it('is kept when the node announces its addresses again, until it is removed', () => {
    const replica = TestReplica.founded();
    replica.system(announce);
    replica.local(setRole('learner'));
    replica.system({ ...announce, addresses: ['/b'] });
    replica.reload();
    expect(replica.state.nodes.get(R1)).toMatchObject({ addresses: ['/b'], desiredRole: 'learner' });
    replica.local(setRole('none'));
    expect(replica.state.nodes.get(R1)).not.toHaveProperty('desiredRole');
  });

  it('assigns no more jobs to a runner that is to leave', () => {
    const replica = TestReplica.withRunner();
    replica.system(announce);
    replica.local(setRole('leave'), submit(1, { placement }));
    expect(replica.state.runners.get(R1)?.state).toBe('draining');
    expect(replica.job(1).state).toBe('queued');
  });

  it('is refused for an unknown node', () => {
    const replica = TestReplica.withRunner();
    expect(replica.local(setRole('leave'))).toEqual([refused('notFound')]);
  });
});

describe('setVoterPolicy', () => {
  it('changes only the given fields', () => {
    const replica = TestReplica.founded();
    expect(voterPolicyOf(replica.state)).toEqual({ voters: 3, replaceDead: 'automatic' });
    replica.local({ kind: 'setVoterPolicy', voters: 5, replaceDead: null });
    replica.local({ kind: 'setVoterPolicy', voters: null, replaceDead: 60_000 });
    replica.reload();
    expect(voterPolicyOf(replica.state)).toEqual({ voters: 5, replaceDead: 60_000 });
  });

  it.each([0, 2, 4, 9, -1, 1.5, '3'])('refuses %s voters', (voters) => {
    const replica = TestReplica.founded();
    const command = { kind: 'setVoterPolicy', voters, replaceDead: null } as unknown as Command;
    expect(replica.local(command)).toEqual([refused('invalidRequest')]);
  });

  it('by default replaces dead voters only where more than three vote', () => {
    const automatic = { voters: 5, replaceDead: 'automatic' } as const;
    expect([1, 3].map((voters) => replaceDeadAfterMs(automatic, voters))).toEqual([null, null]);
    expect(replaceDeadAfterMs(automatic, 5)).toBe(600_000);
    expect(replaceDeadAfterMs({ voters: 5, replaceDead: 'never' }, 5)).toBe(null);
    expect(replaceDeadAfterMs({ voters: 3, replaceDead: 1 }, 3)).toBe(1);
  });
});

describe('forkCluster', () => {
  const fork: Command = { kind: 'forkCluster', clusterId: 'another', keep: R2 };
  const announce = (node: NodeId): Command => ({
    kind: 'announceNode',
    node,
    addresses: ['/a'],
    http: null,
    version: '1',
  });

  it('changes the cluster id and keeps one node with its runner and attempts', () => {
    const replica = TestReplica.withRunner();
    replica.system(announce(R1), announce(R2), register(R2, I2));
    replica.local(
      submit(1, { placement }),
      submit(2, { placement: { runner: R2, incarnation: I2 } }),
      createToken('t', []),
    );
    replica.local({ kind: 'createJoinToken', id: 'j' as TokenId, hash: 'h', uses: 1, expiresAt: START + 1000 });
    expect(replica.system(fork)).toEqual([OK]);
    expect(replica.state.cluster).toMatchObject({ clusterId: 'another', submissions: 2 });
    expect([...replica.state.nodes.keys(), ...replica.state.runners.keys()]).toEqual([R2, R2]);
    expect(replica.job(1)).toMatchObject({ state: 'queued', past: [{ outcome: 'lost' }] });
    expect(replica.job(2)).toMatchObject({ state: 'assigned', past: [] });
    expect(replica.state.tokens.size).toBe(1);
    expect(replica.state.joinTokens.size).toBe(0);
    expect(replica.system(announce(R1))).toEqual([refused('memberRemoved')]);
    const before = replica.state;
    replica.reload();
    expect(replica.state.cluster).toEqual(before.cluster);
    expect([...replica.state.nodes.keys(), ...replica.state.joinTokens.keys()]).toEqual([R2]);
  });

  it('accepts the remaining node again if it was removed, and removes its desired role', () => {
    const replica = TestReplica.founded();
    replica.system(announce(R2));
    replica.local({ kind: 'forgetNode', node: R2 });
    replica.system(fork);
    expect(replica.system(announce(R2))).toEqual([OK]);
    replica.reload();
    expect(replica.system(announce(R2))).toEqual([OK]);
  });

  it('accepts it again also in the entry that removed it', () => {
    const replica = TestReplica.founded();
    replica.system(announce(R2));
    expect(replica.system({ kind: 'forgetNode', node: R2 }, fork, announce(R2))).toEqual([OK, OK, OK]);
    expect(replica.state.removed.size).toBe(0);
    replica.reload();
    expect([...replica.state.nodes.keys()]).toEqual([R2]);
  });

  it('ends the attempts of other nodes in the order of their ids, in whatever order the nodes joined', () => {
    const attempts = [submit(1, { placement: { runner: R2, incarnation: I2 } }), submit(2, { placement })];
    const lost = [[register(R1, I1), register(R2, I2)] as const, [register(R2, I2), register(R1, I1)] as const].map(
      (runners) => {
        const replica = TestReplica.founded();
        replica.system(...runners);
        replica.local(...attempts);
        replica.system({ ...fork, keep: 'stays' as NodeId });
        return replica.last.events.flatMap((event) => (event.kind === 'job' ? [event.job.id] : []));
      },
    );
    expect(lost[0]).toHaveLength(2);
    expect(lost[0]).toEqual(lost[1]);
  });

  it('is refused where there is no cluster', () => {
    expect(new TestReplica().system(fork)).toEqual([refused('wrongState')]);
  });
});

describe('join tokens', () => {
  const use = (node: string, some: Partial<Extract<Command, { kind: 'useJoinToken' }>> = {}): Command => ({
    kind: 'useJoinToken',
    id: 'j' as TokenId,
    hash: 'h',
    node: node as NodeId,
    addresses: ['/a'],
    version: '1',
    ...some,
  });
  const withToken = (uses: number): TestReplica => {
    const replica = TestReplica.founded();
    replica.local({ kind: 'createJoinToken', id: 'j' as TokenId, hash: 'h', uses, expiresAt: START + 1000 });
    return replica;
  };

  it('admit the given number of nodes, and each of them repeatedly', () => {
    const replica = withToken(2);
    expect(replica.system(use('a'), use('b'), use('a'), use('c'))).toEqual([OK, OK, OK, refused('tokenUsedUp')]);
    expect([...replica.state.nodes.keys()]).toEqual(['a', 'b']);
  });

  it('are refused with another secret, when unknown, revoked or expired', () => {
    const replica = withToken(5);
    expect(replica.system(use('a', { hash: 'x' }), use('a', { id: 'k' as TokenId }))).toEqual([
      refused('joinRefused'),
      refused('joinRefused'),
    ]);
    replica.system(use('a'));
    replica.at += 1000;
    expect(replica.system(use('b'), use('a'))).toEqual([refused('tokenExpired'), OK]);
    replica.local({ kind: 'revokeToken', id: 'j' as TokenId });
    expect(replica.system(use('a'))).toEqual([refused('joinRefused')]);
  });

  it('are removed some time after they expire', () => {
    const replica = withToken(1);
    replica.pass(1000 + 24 * 60 * 60 * 1000);
    expect(replica.state.joinTokens.size).toBe(0);
  });

  it('have a limit of uses', () => {
    const command = { kind: 'createJoinToken', id: 'k' as TokenId, hash: 'h', expiresAt: START } as const;
    expect(TestReplica.founded().local({ ...command, uses: LIMITS.joinTokenUses + 1 })).toEqual([refused('tooLarge')]);
  });
});

describe('tokens', () => {
  it('are created once per id', () => {
    const replica = TestReplica.founded();
    expect(replica.local(createToken('t', []), createToken('t', []))).toEqual([OK, OK]);
    expect(replica.local({ ...createToken('t', []), hash: 'other' } as Command)).toEqual([refused('conflict')]);
  });

  it('cause events when they are created and removed', () => {
    const replica = TestReplica.founded();
    replica.local(createToken('t', []));
    expect(replica.last.events).toMatchObject([{ kind: 'token', id: 't', token: { name: 't' } }]);
    replica.local({ kind: 'revokeToken', id: 't' as TokenId });
    expect(replica.last.events).toEqual([{ kind: 'token', id: 't', token: null }]);
    expect(replica.local({ kind: 'revokeToken', id: 't' as TokenId })).toEqual([refused('notFound')]);
  });
});
