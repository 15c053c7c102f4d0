import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { allows, type Scope, SCOPES } from '../../../../src/access/grants.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import type { Command, CommandKind } from '../../../../src/state/proposal.ts';
import { COMMANDS as DEFINITIONS } from '../../../support/state-layers.ts';
import {
  archiveLogs,
  assign,
  bearer,
  cancel,
  changeNames,
  createGroup,
  createSchedule,
  createToken,
  ended,
  groupId,
  I1,
  jobId,
  LOCAL,
  noteInvocation,
  R1,
  register,
  setQueue,
  START,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';
import { setPool } from '../../machine-builders.ts';
import { createPipeline, setPipelineSettings } from '../../pipeline-builders.ts';
import { REPOSITORY_COMMANDS } from '../../repository-builders.ts';
import { resultKey, sourceAttempt } from '../../reuse-builders.ts';
import { createTestRun, updateTestRun } from '../../test-run-builders.ts';

const refused = (code: string) => expect.objectContaining({ ok: false, code });
const FORBIDDEN = refused('forbidden');

/** One well-formed command of each kind. */
const COMMANDS: Readonly<Record<CommandKind, Command>> = {
  ...REPOSITORY_COMMANDS,
  submit: submit(1),
  assign: assign(1, 1),
  handBack: { kind: 'handBack', job: jobId(1), index: 1 },
  preempt: { kind: 'preempt', job: jobId(1), attempt: 1, placement: { runner: R1, incarnation: I1 }, victims: [] },
  lendPermit: { kind: 'lendPermit', job: jobId(1) },
  endDeadlock: { kind: 'endDeadlock', job: jobId(1), index: 1, reason: 'deadlock' },
  reuseResult: {
    kind: 'reuseResult',
    job: jobId(1),
    index: 1,
    key: resultKey(),
    source: jobId(2),
    attempt: sourceAttempt(),
    log: null,
    ranMs: 1,
  },
  missResult: { kind: 'missResult', job: jobId(1), index: 1, miss: { cause: 'new' } },
  awaitEqualJob: { kind: 'awaitEqualJob', job: jobId(1), index: 1, equal: jobId(2) },
  taintResult: { kind: 'taintResult', job: jobId(1) },
  started: started(1, 1),
  ended: ended(1, 1),
  cancel: cancel(1),
  addWaiter: { kind: 'addWaiter', job: jobId(1) },
  removeWaiter: { kind: 'removeWaiter', job: jobId(1) },
  retry: { kind: 'retry', job: submit(1).kind as never, record: null as never },
  createGroup: createGroup(1),
  closeGroup: { kind: 'closeGroup', id: groupId(1) },
  deleteJob: { kind: 'deleteJob', purged: { job: jobId(9), index: 1, project: 'p' }, readAt: 1 },
  cancelGroup: { kind: 'cancelGroup', id: groupId(1) },
  expireGroupLease: { kind: 'expireGroupLease', id: groupId(1) },
  createPipeline: createPipeline(1),
  notePipeline: {
    kind: 'notePipeline',
    id: groupId(1),
    epoch: 0,
    asOf: 0,
    status: 'running',
    counts: {},
    problem: null,
  },
  resumePipeline: { kind: 'resumePipeline', id: groupId(1), ifEnded: 'keep' },
  cancelPipeline: { kind: 'cancelPipeline', id: groupId(1) },
  setPipelineSettings: setPipelineSettings('p'),
  deletePipelineSettings: { kind: 'deletePipelineSettings', project: 'p' },
  createSchedule: createSchedule('nightly'),
  setSchedule: { kind: 'setSchedule', name: 'nightly', change: {} },
  deleteSchedule: { kind: 'deleteSchedule', name: 'nightly' },
  triggerSchedule: { kind: 'triggerSchedule', name: 'nightly', job: jobId(9) },
  planSchedule: { kind: 'planSchedule', name: 'nightly', revision: 1, after: START, next: null, problem: null },
  fireSchedule: {
    kind: 'fireSchedule',
    name: 'nightly',
    revision: 1,
    due: START,
    latest: START,
    next: null,
    missed: { count: 0, of: 'exact' },
    job: jobId(9),
  },
  setSecret: { kind: 'setSecret', project: 'p', name: 'TOKEN', sealed: 'x' },
  deleteSecret: { kind: 'deleteSecret', project: 'p', name: 'TOKEN' },
  changeNames: changeNames(['cache', 'p', 'deps']),
  deleteManifest: { kind: 'deleteManifest', project: 'p', path: 'app', digest: 'sha256:1' },
  deleteUnusedImage: {
    kind: 'deleteUnusedImage',
    project: 'p',
    path: 'app',
    digest: 'sha256:1',
    reason: 'replaced',
    usedAt: 1,
  },
  sizeName: { kind: 'sizeName', space: 'image', project: 'p', name: 'app:1', changedAt: 1, sizes: [1] },
  useName: { kind: 'useName', space: 'cache', project: 'p', name: 'deps' },
  archiveLogs: archiveLogs(`sha256:${'0'.repeat(64)}`, 1),
  keepLog: { kind: 'keepLog', job: jobId(1), attempt: 1, times: 0, stdout: 1, stderr: 0, bytes: 'eA==' },
  noteInvocation: noteInvocation('build', 0, 1),
  createTestRun: createTestRun('run'),
  updateTestRun: updateTestRun('run', 1),
  cancelTestRun: { kind: 'cancelTestRun', id: 'run' },
  setQueue: setQueue('nightly', { weight: 2 }),
  resetQueue: { kind: 'resetQueue', name: 'nightly' },
  setProject: { kind: 'setProject', name: 'team-a', change: { weight: 2 } },
  discardBuildCache: { kind: 'discardBuildCache', project: 'team-a' },
  deleteProject: { kind: 'deleteProject', name: 'team-a' },
  registerRunner: register(R1, I1),
  admitWorker: { kind: 'admitWorker', token: 't' as TokenId, hash: 'h', name: 'host' },
  moveWorker: { kind: 'moveWorker', runner: 'w-1' as NodeId, from: null, to: 'place' },
  admitMachine: { kind: 'admitMachine', machine: 'ci-a', hash: 'h', name: 'host' },
  setPool: setPool(),
  pausePool: { kind: 'pausePool', name: 'ci', mode: 'pause' },
  deletePool: { kind: 'deletePool', name: 'ci' },
  setPoolManager: { kind: 'setPoolManager', pool: 'ci', node: R1 },
  changeMachines: { kind: 'changeMachines', pool: 'ci', manager: { node: R1, epoch: 1 }, changes: [] },
  registerWorker: { ...register(R1, I1), kind: 'registerWorker' } as Command,
  leaveRunner: { kind: 'leaveRunner', runner: R1, incarnation: I1 },
  stopRunner: { kind: 'stopRunner', runner: R1, incarnation: I1 },
  loseRunner: { kind: 'loseRunner', runner: R1, incarnation: I1 },
  drainRunner: { kind: 'drainRunner', runner: R1, mode: 'drain' },
  purge: { kind: 'purge', jobs: [] },
  clock: { kind: 'clock' },
  setClock: { kind: 'setClock', at: 1 },
  restartWaits: { kind: 'restartWaits', jobs: [] },
  announceNode: { kind: 'announceNode', node: 'n' as NodeId, addresses: [], http: null, version: '1' },
  setDesiredRole: { kind: 'setDesiredRole', node: 'n' as NodeId, role: 'none' },
  setVoterPolicy: { kind: 'setVoterPolicy', voters: 5, replaceDead: null },
  forgetNode: { kind: 'forgetNode', node: 'n' as NodeId },
  createToken: createToken('new', []),
  revokeToken: { kind: 'revokeToken', id: 'none' as TokenId },
  rotateToken: { kind: 'rotateToken', id: 'none' as TokenId, newId: 'n' as TokenId, hash: 'h' },
  recoverToken: { kind: 'recoverToken', id: 'r' as TokenId, hash: 'h' },
  exchangeToken: {
    kind: 'exchangeToken',
    id: 'x' as TokenId,
    hash: 'h',
    provider: 'gitlab',
    index: 1,
    subject: 'me',
    claims: {},
    until: START + 1000,
  },
  setIdentityProvider: {
    kind: 'setIdentityProvider',
    name: 'gitlab',
    issuer: 'https://gitlab.example',
    audience: 'quorate',
    ttlMs: 1000,
    rules: [],
  },
  deleteIdentityProvider: { kind: 'deleteIdentityProvider', name: 'gitlab' },
  setGitlabConnection: {
    kind: 'setGitlabConnection',
    name: 'gitlab',
    url: 'https://gitlab.example',
    sealed: 'x',
    maxJobs: 4,
    template: {},
  },
  noteBackup: { kind: 'noteBackup', scope: 'state', target: '/backup', id: null, error: null },
  setBackupSchedule: {
    kind: 'setBackupSchedule',
    cron: '@daily',
    timeZone: 'UTC',
    target: '/backups',
    keep: null,
    sealed: 'x',
    hasPassphrase: false,
    hasCredentials: false,
  },
  deleteBackupSchedule: { kind: 'deleteBackupSchedule' },
  startBackup: { kind: 'startBackup', revision: 1, dueAt: 0, run: 'run', node: R1 },
  endBackup: { kind: 'endBackup', run: 'run', id: null, error: 'failed', dueAt: 0 },
  setBucket: { kind: 'setBucket', address: 's3://bucket/prefix', sealed: null, spaceBytes: null },
  appendBucketSegment: { kind: 'appendBucketSegment', segment: { id: 'a', sha256: 'h', bytes: 1 }, round: 0 },
  storeBucketCheckpoint: { kind: 'storeBucketCheckpoint', position: 1, segment: 'a', parts: [], round: 0 },
  moveBucket: { kind: 'moveBucket', address: 's3://other', sealed: null, spaceBytes: null, after: 0, isReturn: false },
  endBucketMove: { kind: 'endBucketMove', movedIn: 0 },
  beginBucketRelease: { kind: 'beginBucketRelease', jobs: [], round: 0 },
  acceptBucketGaps: { kind: 'acceptBucketGaps' },
  setBucketHold: { kind: 'setBucketHold', isHeld: true },
  endBucketRelease: { kind: 'endBucketRelease', round: 0 },
  beginBucketRound: { kind: 'beginBucketRound' },
  deleteGitlabConnection: { kind: 'deleteGitlabConnection', name: 'gitlab' },
  noteGitlabLog: { kind: 'noteGitlabLog', connection: 'gitlab', id: 1, attempt: 2, start: 7 },
  noteGitlabProblem: { kind: 'noteGitlabProblem', name: 'gitlab', problem: null },
  replaceGitlabToken: { kind: 'replaceGitlabToken', name: 'gitlab', previous: 'x', sealed: 'y' },
  receiveGitlabJob: {
    kind: 'receiveGitlabJob',
    connection: 'gitlab',
    id: 1,
    job: jobId(9),
    sealed: 'x',
  },
  submitGitlabJob: {
    kind: 'submitGitlabJob',
    connection: 'gitlab',
    id: 1,
    sealed: 'x',
    spec: { command: ['true'] },
    secrets: [],
  },
  endGitlabJob: { kind: 'endGitlabJob', connection: 'gitlab', id: 1, mode: 'forget' },
  createJoinToken: { kind: 'createJoinToken', id: 'j' as TokenId, hash: 'h', uses: 1, expiresAt: START + 1 },
  useJoinToken: {
    kind: 'useJoinToken',
    id: 'j' as TokenId,
    hash: 'h',
    node: 'n' as NodeId,
    addresses: [],
    version: '1',
  },
  createCluster: { kind: 'createCluster', clusterId: 'other', auth: 'required' },
  noteAccess: { kind: 'noteAccess', accesses: [] },
  compareState: { kind: 'compareState', from: '' },
  raiseLevel: { kind: 'raiseLevel', level: 2 },
  setUpgradePolicy: { kind: 'setUpgradePolicy', after: 1000 },
  rotateKey: { kind: 'rotateKey' },
  advanceKeyRotation: { kind: 'advanceKeyRotation', rotation: 1, step: { kind: 'finish' } },
  reseal: { kind: 'reseal', table: 'secrets', key: 'a B', tag: 't', sealed: 's' },
  setIssuerUrl: { kind: 'setIssuerUrl', issuer: null },
  forkCluster: { kind: 'forkCluster', clusterId: 'other', keep: 'n' as NodeId },
};
const KINDS = (Object.keys(COMMANDS) as CommandKind[]).filter((kind) => kind !== 'retry');

/** A cluster that asks for tokens, with one for each list of scopes. */
function withTokens(tokens: Readonly<Record<string, readonly Scope[]>>): TestReplica {
  const replica = new TestReplica();
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    ...Object.entries(tokens).map(([name, scopes]) => createToken(name, scopes)),
  );
  return replica;
}

describe('a client', () => {
  it('needs the scope of the command or admin, and may never propose commands of the cluster itself', async () => {
    await fc.assert(
      fc.property(fc.subarray([...SCOPES]), fc.constantFrom(...KINDS), (scopes, kind) => {
        const replica = withTokens({ t: scopes });
        const [result] = replica.propose(bearer('t'), [COMMANDS[kind]]);
        const { scope } = DEFINITIONS[kind];
        if (scope !== null && allows(scopes, scope)) expect(result).not.toEqual(FORBIDDEN);
        else expect(result).toEqual(FORBIDDEN);
      }),
    );
  });

  it('may do nothing with an empty list of scopes', () => {
    const replica = withTokens({ t: [] });
    for (const kind of KINDS) expect(replica.propose(bearer('t'), [COMMANDS[kind]])).toEqual([FORBIDDEN]);
  });

  it('is unauthenticated unless the state currently has its token', () => {
    const replica = withTokens({ admin: ['admin'] });
    expect(replica.propose(bearer('nobody'), [submit(1)])).toEqual([refused('unauthenticated')]);
    expect(replica.propose({ id: 'x', token: null, kind: 'token' }, [submit(1)])).toEqual([refused('unauthenticated')]);
    expect(replica.propose(LOCAL, [submit(1)])).toEqual([refused('unauthenticated')]);
    replica.propose(bearer('admin'), [{ kind: 'revokeToken', id: 'admin' as TokenId }]);
    expect(replica.propose(bearer('admin'), [submit(1)])).toEqual([refused('unauthenticated')]);
  });

  it('is refused when its token has expired, by the time of the entry', () => {
    const replica = withTokens({ admin: ['admin'] });
    replica.propose(bearer('admin'), [createToken('t', ['jobs:write'], START + 1000)]);
    expect(replica.propose(bearer('t'), [submit(1)])).toMatchObject([{ ok: true }]);
    replica.at += 1000;
    expect(replica.propose(bearer('t'), [submit(2)])).toEqual([refused('tokenExpired')]);
    replica.pass(24 * 60 * 60 * 1000);
    expect(replica.propose(bearer('t'), [submit(2)])).toEqual([refused('unauthenticated')]);
  });

  it('is named by its token, whatever the proposal says', () => {
    const replica = withTokens({ alice: ['jobs:write'] });
    replica.propose(bearer('alice', 'token:bob'), [submit(1)]);
    expect(replica.job(1).submittedBy).toBe('token:alice');
  });

  it('has idempotency keys of its own', () => {
    const replica = withTokens({ alice: ['jobs:write'], bob: ['jobs:write'] });
    const keyed = (n: number) => submit(n, { idempotency: { key: 'k', bodyHash: 'h' } });
    replica.propose(bearer('alice'), [keyed(1)]);
    expect(replica.propose(bearer('bob'), [keyed(2)])[0]).not.toHaveProperty('existed');
  });

  it('needs no token on loopback if the cluster allows that, and still cannot act as the cluster', () => {
    const replica = TestReplica.founded('loopbackOpen');
    expect(replica.local(submit(1))).toMatchObject([{ ok: true }]);
    expect(replica.local(COMMANDS.clock)).toEqual([FORBIDDEN]);
  });
});

describe('delegation', () => {
  it('only narrows', async () => {
    const scopes = fc.subarray([...SCOPES]);
    await fc.assert(
      fc.property(scopes, scopes, (held, given) => {
        const scopesHeld = [...new Set<Scope>([...held, 'tokens:write'])];
        const replica = withTokens({ maker: scopesHeld });
        const [result] = replica.propose(bearer('maker'), [createToken('made', given)]);
        const mayGive = given.every((scope) => allows(scopesHeld, scope));
        expect(result?.ok).toBe(mayGive);
        expect(replica.state.tokens.has('made' as TokenId)).toBe(mayGive);
      }),
    );
  });

  it('does not outlive the token that delegates', () => {
    const replica = withTokens({ admin: ['admin'] });
    replica.propose(bearer('admin'), [createToken('maker', ['tokens:write'], START + 1000)]);
    expect(replica.propose(bearer('maker'), [createToken('a', [], null)])).toEqual([FORBIDDEN]);
    expect(replica.propose(bearer('maker'), [createToken('a', [], START + 1001)])).toEqual([FORBIDDEN]);
    expect(replica.propose(bearer('maker'), [createToken('a', [], START + 1000)])).toEqual([{ ok: true }]);
  });
});

describe('a join token', () => {
  const join = (id: string, expiresAt: number) =>
    ({ kind: 'createJoinToken', id: id as TokenId, hash: 'h', uses: 1, expiresAt }) as const;

  it('does not outlive the token that creates it, from level 2 on', () => {
    const replica = withTokens({ admin: ['admin'] });
    replica.propose(bearer('admin'), [createToken('operator', ['cluster:write'], START + 1000)]);
    const late = join('late', START + 1001);
    expect(replica.propose(bearer('operator'), [late])).toEqual([{ ok: true }]);
    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(replica.propose(bearer('operator'), [join('later', START + 1001), join('b', START + 1000)])).toEqual([
      FORBIDDEN,
      { ok: true },
    ]);
    expect(replica.propose(bearer('admin'), [join('c', START + 1001)])).toEqual([{ ok: true }]);
  });

  it('is revoked with the tokens that another one created', () => {
    const replica = withTokens({ admin: ['admin'] });
    replica.system({ kind: 'raiseLevel', level: 2 });
    replica.propose(bearer('admin'), [createToken('a', ['admin'])]);
    replica.propose(bearer('a'), [createToken('b', ['admin'])]);
    replica.propose(bearer('b'), [join('j', START + 1000)]);
    const revoke = (id: string, some = {}) => ({ kind: 'revokeToken', id: id as TokenId, ...some }) as const;
    replica.propose(bearer('admin'), [revoke('b')]);
    expect(replica.state.joinTokens.get('j' as TokenId)).toMatchObject({ createdWith: 'a' });
    replica.propose(bearer('admin'), [revoke('a', { created: 'revoke' })]);
    expect([...replica.state.tokens.keys(), ...replica.state.joinTokens.keys()]).toEqual(['admin']);
  });
});

describe('revoking', () => {
  it('itself is allowed to every token, from level 2 on', () => {
    const replica = withTokens({ admin: ['admin'], reader: ['jobs:read'], other: ['jobs:read'] });
    const revokeAs = (by: string, id: string) =>
      replica.propose(bearer(by), [{ kind: 'revokeToken', id: id as TokenId }]);
    expect(revokeAs('reader', 'reader')).toEqual([FORBIDDEN]);
    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(revokeAs('reader', 'other')).toEqual([FORBIDDEN]);
    expect(revokeAs('reader', 'reader')).toEqual([{ ok: true }]);
  });

  const revoke = (id: string, created?: 'revoke') =>
    ({ kind: 'revokeToken', id: id as TokenId, ...(created && { created }) }) as const;

  function withChain() {
    const replica = withTokens({ admin: ['admin'] });
    replica.system({ kind: 'raiseLevel', level: 2 });
    replica.propose(bearer('admin'), [createToken('a', ['tokens:write', 'jobs:read'])]);
    replica.propose(bearer('a'), [createToken('b', ['tokens:write'])]);
    replica.propose(bearer('b'), [createToken('c', [])]);
    return { replica, left: () => [...replica.state.tokens.keys()] };
  }

  it('can include the tokens that were created with a token', () => {
    const one = withChain();
    one.replica.propose(bearer('admin'), [revoke('a')]);
    expect(one.left()).toEqual(['admin', 'b', 'c']);
    const all = withChain();
    all.replica.propose(bearer('admin'), [revoke('a', 'revoke')]);
    expect(all.left()).toEqual(['admin']);
  });

  it('keeps the token of the caller that replaces a token, and tracks what others created', () => {
    const { replica, left } = withChain();
    replica.propose(bearer('admin'), [createToken('next', ['admin'])]);
    expect(replica.propose(bearer('next'), [revoke('admin', 'revoke')])).toEqual([{ ok: true }]);
    expect(left()).toEqual(['next']);
    const other = withChain();
    other.replica.propose(bearer('admin'), [revoke('b'), revoke('a', 'revoke')]);
    expect(other.left()).toEqual(['admin']);
  });

  it('keeps one administrator whose token does not expire', () => {
    const { replica, left } = withChain();
    replica.propose(bearer('admin'), [createToken('soon', ['admin'], START + 1000)]);
    expect(replica.propose(bearer('admin'), [revoke('admin')])).toEqual([refused('conflict')]);
    replica.propose(bearer('admin'), [createToken('second', ['admin'])]);
    expect(replica.propose(bearer('admin'), [revoke('admin', 'revoke')])).toEqual([refused('conflict')]);
    expect(replica.propose(bearer('admin'), [revoke('admin')])).toEqual([{ ok: true }]);
    expect(left()).toContain('second');
  });
});

describe('the cluster itself', () => {
  it('may do its own work and nothing of a client', () => {
    for (const kind of KINDS) {
      const replica = withTokens({ admin: ['admin'] });
      const [result] = replica.system(COMMANDS[kind]);
      if (DEFINITIONS[kind].system === 'may') expect(result).not.toEqual(FORBIDDEN);
      else expect(result).toEqual(FORBIDDEN);
    }
  });

  it('creates tokens only in the proposal that creates the cluster', () => {
    const replica = withTokens({ first: ['admin'], second: ['jobs:read'] });
    expect([...replica.state.tokens.keys()]).toEqual(['first', 'second']);
    const founding: Command = { kind: 'createCluster', clusterId: 'cluster', auth: 'required' };
    expect(replica.system(founding, createToken('third', ['admin']))).toEqual([{ ok: true }, FORBIDDEN]);
  });

  it('is one cluster', () => {
    const replica = TestReplica.founded();
    expect(replica.system(COMMANDS.createCluster)).toEqual([refused('wrongCluster')]);
    expect(replica.state.cluster?.clusterId).toBe('cluster');
  });

  it('accepts no job before it is created', () => {
    const replica = new TestReplica();
    replica.system(createToken('t', ['admin']));
    expect(replica.propose(bearer('t'), [submit(1)])).toEqual([refused('wrongState')]);
  });
});

describe('the table', () => {
  it('allows clients no command of a runner or of the leader', () => {
    const own: CommandKind[] = [
      'assign',
      'handBack',
      'lendPermit',
      'endDeadlock',
      'started',
      'ended',
      'registerRunner',
      'admitWorker',
      'admitMachine',
      'moveWorker',
      'setPoolManager',
      'changeMachines',
      'registerWorker',
      'loseRunner',
      'leaveRunner',
      'stopRunner',
      'clock',
      'expireGroupLease',
      'useJoinToken',
    ];
    for (const kind of own) expect(DEFINITIONS[kind]).toMatchObject({ scope: null, system: 'may' });
  });

  it('refuses a whole proposal if its principal is unknown', () => {
    const replica = withTokens({});
    replica.system(register(R1, I1));
    expect(replica.propose(bearer('x'), [submit(1), submit(2)])).toEqual([
      refused('unauthenticated'),
      refused('unauthenticated'),
    ]);
  });
});
