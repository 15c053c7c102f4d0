import { describe, expect, it } from 'vitest';
import type { TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { NO_PROJECT } from '../../../../src/base/shares.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { bearer, createSchedule, createToken, jobId, START, submit, TestReplica } from '../../builders.ts';

const HOUR = 60 * 60 * 1000;
const refused = (code: string) => expect.objectContaining({ ok: false, code });
const grant = { projects: ['team-a'], scopes: ['jobs:write'] as const };
const provider = {
  kind: 'setIdentityProvider',
  name: 'gitlab',
  issuer: 'https://gitlab.example',
  audience: 'quorate',
  ttlMs: HOUR,
  rules: [{ claims: { project_path: 'team-a/*' }, scopes: [], grants: [grant] }],
} satisfies Command;

function founded(): TestReplica {
  const replica = new TestReplica();
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: 2 },
    createToken('admin', ['admin']),
  );
  expect(replica.propose(bearer('admin'), [provider])).toEqual([{ ok: true }]);
  return replica;
}

type ExchangeToken = Extract<Command, { kind: 'exchangeToken' }>;

function exchange(replica: TestReplica, some: Partial<ExchangeToken> = {}) {
  return replica.system(exchangeToken(replica, some));
}

function exchangeToken(replica: TestReplica, some: Partial<ExchangeToken>): ExchangeToken {
  const index = replica.state.identityProviders.get('gitlab')?.index ?? 0;
  const claims = { project_path: ['team-a/app'] };
  return {
    kind: 'exchangeToken',
    id: 't' as TokenId,
    hash: 'hash',
    provider: 'gitlab',
    index,
    subject: 'app',
    claims,
    until: replica.at + 60_000,
    ...some,
  };
}

describe('a token that an identity token is exchanged for', () => {
  it('has the rights that the rules of the state give it, for a limited time', () => {
    const replica = founded();
    expect(exchange(replica)).toEqual([{ ok: true }]);
    expect(exchange(replica)).toEqual([{ ok: true, existed: true }]);
    const token = replica.state.tokens.get('t' as TokenId);
    expect(token).toMatchObject({ name: 'gitlab:app', scopes: [], grants: [grant], expiresAt: START + HOUR });
    replica.reload();
    const ask = (project: string) => replica.propose(bearer('t'), [submit(1, { spec: { project } })]);
    expect(ask('team-b')).toMatchObject([{ code: 'forbidden' }]);
    expect(ask('team-a')).toMatchObject([{ ok: true }]);
    replica.at += HOUR;
    expect(ask('team-a')).toEqual([refused('tokenExpired')]);
    expect(exchange(replica)).toEqual([refused('identityRefused')]);
  });

  it('is valid as long as the identity token of a long pipeline, up to a limit', () => {
    const replica = founded();
    exchange(replica, { until: START + 3 * HOUR });
    exchange(replica, { id: 'u' as TokenId, until: START + 1000 * HOUR });
    const expiries = ['t', 'u'].map((id) => replica.state.tokens.get(id as TokenId)?.expiresAt);
    expect(expiries).toEqual([START + 3 * HOUR, START + LIMITS.exchangedTokenTtlMaxMs]);
  });

  it('stays revoked for as long as the identity token is accepted', () => {
    const replica = founded();
    const until = START + 50 * HOUR;
    exchange(replica, { until });
    replica.propose(bearer('admin'), [{ kind: 'revokeToken', id: 't' as TokenId }]);
    replica.pass(49 * HOUR);
    replica.reload();
    expect(exchange(replica, { until })).toEqual([refused('identityRefused')]);
    replica.pass(HOUR + LIMITS.clockDifferenceMs);
    expect(replica.state.exchanges.size).toBe(0);
    expect(exchange(replica, { until })).toEqual([refused('identityRefused')]);
  });

  it('is refused without a rule that matches, and by a node that knows other settings', () => {
    const replica = founded();
    expect(exchange(replica, { claims: { project_path: ['team-b/app'] } })).toEqual([refused('forbidden')]);
    expect(exchange(replica, { claims: {} })).toEqual([refused('forbidden')]);
    expect(exchange(replica, { index: 1 })).toEqual([refused('conflict')]);
    expect(exchange(replica, { provider: 'github' })).toEqual([refused('conflict')]);
    expect(replica.state.tokens.size).toBe(1);
  });

  it('shares its idempotency keys with the other logins of a pipeline, and with no other pipeline', () => {
    const replica = founded();
    exchange(replica);
    exchange(replica, { id: 'u' as TokenId });
    exchange(replica, { id: 'v' as TokenId, subject: 'other' });
    const [first, again, other] = ['t', 'u', 'v'].map(
      (token, n) =>
        replica.propose(bearer(token), [
          submit(n + 1, { spec: { project: 'team-a' }, idempotency: { key: 'pipeline-7', bodyHash: 'hash' } }),
        ])[0],
    );
    expect(first).toEqual({ ok: true, job: jobId(1) });
    expect(again).toEqual({ ok: true, job: jobId(1), existed: true });
    expect(other).toEqual({ ok: true, job: jobId(3) });
  });

  it('leaves room for those of others', () => {
    const replica = founded();
    const ids = Array.from({ length: LIMITS.exchangedTokensEach }, (_, n) => `t${n}` as TokenId);
    replica.system(...ids.map((id) => exchangeToken(replica, { id })));
    expect(exchange(replica, { id: 'u' as TokenId })).toEqual([refused('tooManyRequests')]);
    expect(exchange(replica, { id: 'u' as TokenId, subject: 'other' })).toEqual([{ ok: true }]);
  });

  it('does not count among the tokens that administrators can create', () => {
    const replica = founded();
    replica.state.holdings.tokens.add(NO_PROJECT, LIMITS.tokens - 2);
    exchange(replica);
    const results = replica.propose(bearer('admin'), [createToken('last', []), createToken('more', [])]);
    expect(results).toEqual([{ ok: true }, refused('tooManyRequests')]);
  });
});

describe('a schedule', () => {
  it('cannot be owned by a login, which expires, but can be paused by one', () => {
    const replica = founded();
    const rules = [{ claims: {}, scopes: ['jobs:write' as const, 'tokens:write' as const], grants: [] }];
    replica.propose(bearer('admin'), [{ ...provider, rules }, createSchedule('nightly')]);
    exchange(replica);
    replica.propose(bearer('t'), [createToken('child', ['jobs:write'], replica.at + 1000)]);
    const change = (some: object) => ({ kind: 'setSchedule', name: 'nightly', change: some }) as const;
    for (const by of ['t', 'child']) {
      const refusal = expect.objectContaining({ message: expect.stringContaining('quorate token create') });
      const answers = replica.propose(bearer(by), [
        createSchedule('hourly'),
        change({ spec: { command: ['false'] } }),
        change({ mode: 'paused' }),
      ]);
      expect(answers).toEqual([refusal, refusal, { ok: true }]);
    }
    expect(replica.state.schedules.get('nightly')).toMatchObject({ mode: 'paused', owner: { token: 'admin' } });
  });
});

describe('an identity provider', () => {
  it('is set by administrators only, and has an issuer of its own', () => {
    const replica = founded();
    replica.propose(bearer('admin'), [createToken('maker', ['tokens:write', 'cluster:write'])]);
    expect(replica.propose(bearer('maker'), [provider])).toEqual([refused('forbidden')]);
    expect(replica.propose(bearer('admin'), [{ ...provider, name: 'other' }])).toEqual([refused('conflict')]);
    expect(replica.propose(bearer('admin'), [provider])).toEqual([{ ok: true, existed: true }]);
  });

  it('revokes the tokens of its identities and those that they created when it is deleted', () => {
    const replica = founded();
    const rules = [{ claims: {}, scopes: ['admin' as const], grants: [] }];
    replica.propose(bearer('admin'), [{ ...provider, rules }]);
    exchange(replica);
    const expiresAt = replica.at + 1000;
    replica.propose(bearer('t'), [createToken('child', ['admin'], expiresAt)]);
    const join = { kind: 'createJoinToken', id: 'j' as TokenId, hash: 'h', uses: 1, expiresAt } as const;
    expect(replica.propose(bearer('child'), [join])).toEqual([{ ok: true }]);
    const remove = { kind: 'deleteIdentityProvider', name: 'gitlab' } as const;
    expect(replica.propose(bearer('admin'), [remove, remove])).toEqual([{ ok: true }, refused('notFound')]);
    expect([...replica.state.tokens.keys(), ...replica.state.joinTokens.keys()]).toEqual(['admin']);
    replica.propose(bearer('admin'), [provider]);
    expect(exchange(replica)).toEqual([refused('identityRefused')]);
  });

  it('has names that no other tokens can have', () => {
    const replica = founded();
    const create = (name: string) => ({ ...createToken('fake', []), name }) as Command;
    const ask = (...commands: Command[]) => replica.propose(bearer('admin'), commands);
    expect(ask(create('gitlab:app'))).toEqual([refused('forbidden')]);
    expect(ask(create('github:app'))).toEqual([{ ok: true }]);
    const other = { ...provider, name: 'github', issuer: 'https://github.example' };
    expect(ask(other, { kind: 'revokeToken', id: 'fake' as TokenId }, other)).toEqual([
      refused('conflict'),
      { ok: true },
      { ok: true },
    ]);
  });

  it('needs level 2', () => {
    const replica = TestReplica.founded();
    expect(replica.local(provider)).toEqual([refused('needsUpgrade')]);
  });
});
