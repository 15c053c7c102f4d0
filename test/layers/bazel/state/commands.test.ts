import { describe, expect, it } from 'vitest';
import { BazelTables } from '../../../../layers/bazel/state/tables.ts';
import type { Principal } from '../../../../src/access/auth.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import { createToken, noteInvocation, START, TestReplica } from '../../../src/builders.ts';

const bearer = (id: string): Principal => ({ id: `token:${id}`, token: id as TokenId, kind: 'token' });

describe('the record of an invocation', () => {
  it('is extended, and kept across restarts', () => {
    const replica = TestReplica.founded();
    replica.local(noteInvocation('build', 0, 3, { command: 'build //...', startedAt: START }));
    replica.local(noteInvocation('build', 3, 9, { exitCode: 1 }));
    replica.reload();
    expect(replica.state.of(BazelTables).invocations.get('build')).toMatchObject({
      command: 'build //...',
      startedAt: START,
      exitCode: 1,
      events: { last: 9, packs: [{ bytes: 9 }] },
    });
  });

  it('is refused if it does not continue the known events, which another node received', () => {
    const replica = TestReplica.founded();
    replica.local(noteInvocation('build', 0, 3));
    expect(replica.local(noteInvocation('build', 0, 5))).toMatchObject([{ ok: false, code: 'conflict' }]);
    expect(replica.state.of(BazelTables).invocations.get('build')?.events.last).toBe(3);
  });

  it('is accepted only from the principal that began it', () => {
    const replica = new TestReplica();
    const tokens = [createToken('one', ['jobs:write']), createToken('other', ['jobs:write'])];
    replica.system({ kind: 'createCluster', clusterId: 'cluster', auth: 'required' }, ...tokens);
    expect(replica.propose(bearer('one'), [noteInvocation('build', 0, 1)])).toEqual([{ ok: true }]);
    expect(replica.propose(bearer('other'), [noteInvocation('build', 1, 2)])).toMatchObject([{ code: 'forbidden' }]);
  });

  it('is kept for a week after its last event', () => {
    const replica = TestReplica.founded();
    replica.local(noteInvocation('build', 0, 1));
    replica.pass(LIMITS.invocationTtlMs - 1);
    replica.local(noteInvocation('build', 1, 2));
    replica.pass(LIMITS.invocationTtlMs - 1);
    expect(replica.state.of(BazelTables).invocations.size).toBe(1);
    replica.pass(1);
    expect(replica.state.of(BazelTables).invocations.size).toBe(0);
  });

  it('is evicted for a new one if it is the least recently updated', () => {
    const replica = TestReplica.founded();
    const all = Array.from({ length: limitOf(replica.state, 'invocations') }, (_, n) =>
      noteInvocation(`build-${n}`, 0, 1),
    );
    replica.local(...all);
    replica.at += 1;
    replica.local(noteInvocation('build-0', 1, 2), noteInvocation('new', 0, 1));
    const { invocations } = replica.state.of(BazelTables);
    expect(invocations.size).toEqual(limitOf(replica.state, 'invocations'));
    expect(invocations.has('build-0')).toBe(true);
    expect(invocations.has('new')).toBe(true);
    expect(invocations.has('build-1')).toBe(false);
  });
});
