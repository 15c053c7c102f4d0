import { describe, expect, it } from 'vitest';
import type { Grant, Scope } from '../../../../src/access/grants.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { usesOf } from '../../../../src/state/access/tokens.ts';
import type { RotateTokenCommand } from '../../../../src/state/commands/tokens.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { bearer, createSchedule, createToken, jobId, START, submit, TestReplica } from '../../builders.ts';

const DONE = { ok: true };
const id = (text: string): TokenId => text as TokenId;
const revoke = (token: string): Command => ({ kind: 'revokeToken', id: id(token) });
const rotate = (token: string, to: string, some: Partial<RotateTokenCommand> = {}): Command => ({
  kind: 'rotateToken',
  id: id(token),
  newId: id(to),
  hash: `hash-${to}`,
  ...some,
});
const refused = (code: string) => expect.objectContaining({ ok: false, code });
const inProject = (project: string): readonly Grant[] => [{ projects: [project], scopes: ['jobs:write'] }];

function setUp(level = 3) {
  const replica = new TestReplica();
  replica.system({ kind: 'createCluster', clusterId: 'cluster', auth: 'required' }, createToken('admin', ['admin']));
  replica.system({ kind: 'raiseLevel', level });
  const as = (token: string, command: Command) => replica.propose(bearer(token), [command])[0];
  function add(name: string, scopes: readonly Scope[], some: object = {}, by = 'admin'): void {
    expect(as(by, { ...createToken(name, scopes), ...some })).toEqual(DONE);
  }
  return { replica, as, add, token: (name: string) => replica.state.tokens.get(id(name)) };
}

describe.each([
  ['revoke', revoke],
  ['rotate', (token: string) => rotate(token, 'new')],
])('a token may %s', (_, command) => {
  const runners = { protocol: 'gitlab', labels: {}, maxJobs: 1, waitMs: 0 };

  it.each([
    ['an administrator', ['admin'], {}],
    ['a token with another scope', ['jobs:read', 'secrets:write'], {}],
    ['a token for another project', [], { grants: inProject('b') }],
    ['a token for runners', [], { runners }],
  ] as const)('%s only if it has those rights', (_what, scopes, some) => {
    const { as, add } = setUp();
    add('weak', ['tokens:write', 'jobs:read'], { grants: inProject('a') });
    add('other', scopes, some);
    expect(as('weak', command('other'))).toEqual(refused('forbidden'));
    expect(as('admin', command('other'))).toEqual(DONE);
  });

  it('a token that it could have created', () => {
    const { as, add } = setUp();
    add('weak', ['tokens:write', 'jobs:read'], { grants: inProject('a') });
    add('other', ['jobs:read'], { grants: inProject('a') });
    expect(as('weak', command('other'))).toEqual(DONE);
  });
});

describe('a revocation', () => {
  it('of a join token needs the scope cluster:write', () => {
    const { as, add } = setUp();
    add('weak', ['tokens:write']);
    as('admin', { kind: 'createJoinToken', id: id('join'), hash: 'h', uses: 1, expiresAt: START + 1000 });
    expect(as('weak', revoke('join'))).toEqual(refused('forbidden'));
    expect(as('admin', revoke('join'))).toEqual(DONE);
  });

  it('needs only the scope tokens:write at level 2', () => {
    const { as, add } = setUp(2);
    add('weak', ['tokens:write']);
    add('other', ['admin']);
    expect(as('weak', revoke('other'))).toEqual(DONE);
    expect(as('admin', rotate('weak', 'new'))).toEqual(refused('needsUpgrade'));
  });
});

describe('a rotation', () => {
  it('revokes the old token, and gives its rights, schedules, connections and tokens to the new one', () => {
    const { replica, as, add, token } = setUp();
    add('old', ['admin'], { grants: inProject('a') });
    add('child', ['jobs:read'], {}, 'old');
    as('old', createSchedule('nightly'));
    as('admin', createSchedule('other'));
    const connection = { name: 'gitlab', url: 'https://gitlab.example', sealed: 'x', maxJobs: 4, template: {} };
    as('old', { kind: 'setGitlabConnection', ...connection });
    expect(as('admin', rotate('old', 'new'))).toEqual(DONE);
    expect(as('old', submit(1))).toEqual(refused('unauthenticated'));
    const same = { name: 'old', scopes: ['admin'], grants: inProject('a'), expiresAt: null };
    expect(token('new')).toEqual({ ...same, id: 'new', hash: 'hash-new', firstId: 'old', createdWith: 'admin' });
    expect(token('child')?.createdWith).toBe('new');
    expect(usesOf(replica.state, new Set([id('new')]))).toMatchObject({
      schedules: [{ name: 'nightly' }],
      ofLayers: [{ field: 'gitlabConnections', name: 'gitlab' }],
    });
  });

  it('keeps the idempotency keys, also through a second one', () => {
    const { as, add } = setUp();
    const idempotency = { key: 'deploy', bodyHash: 'h' };
    add('first', ['jobs:write']);
    as('first', submit(1, { idempotency }));
    as('admin', rotate('first', 'second'));
    as('admin', rotate('second', 'third'));
    expect(as('third', submit(2, { idempotency }))).toEqual({ ok: true, job: jobId(1), existed: true });
  });

  it('can leave the old token valid for a while, but not longer than before', () => {
    const { replica, as, add, token } = setUp();
    add('old', ['jobs:write']);
    add('short', ['jobs:write'], { expiresAt: START + 500 });
    as('admin', rotate('old', 'new', { graceMs: 1000 }));
    as('admin', rotate('short', 'long', { graceMs: 1000, expiresAt: START + 9000 }));
    expect(['old', 'new', 'short', 'long'].map((name) => token(name)?.expiresAt)).toEqual([
      START + 1000,
      null,
      START + 500,
      START + 9000,
    ]);
    expect(as('old', submit(1))).toMatchObject(DONE);
    replica.at = START + 1000;
    expect(as('old', submit(2))).toEqual(refused('tokenExpired'));
    expect(as('admin', rotate('old', 'again'))).toEqual(refused('invalidRequest'));
  });

  it('gives the caller no token that outlives its own, and leaves an administrator who does not expire', () => {
    const { as, add } = setUp();
    add('soon', ['admin'], { expiresAt: START + 1000 });
    expect(as('soon', rotate('admin', 'new'))).toEqual(refused('forbidden'));
    expect(as('soon', rotate('admin', 'new', { expiresAt: START + 500 }))).toEqual(refused('conflict'));
    expect(as('admin', rotate('admin', 'new'))).toEqual(DONE);
  });

  it('does not make a token its own creator', () => {
    const { as, add, token } = setUp();
    add('child', ['admin']);
    as('child', rotate('admin', 'new', { graceMs: 1000 }));
    expect(['new', 'child', 'admin'].map((name) => token(name)?.createdWith)).toEqual([undefined, 'new', 'new']);
  });
});
