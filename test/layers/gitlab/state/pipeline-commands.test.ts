import { describe, expect, it } from 'vitest';
import { detach } from '../../../../layers/gitlab/state/restore.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { jobPrincipal, type Principal } from '../../../../src/access/auth.ts';
import { ROLES } from '../../../../src/access/grants.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { FinalJob } from '../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { secretOfVariable } from '../../../../layers/gitlab/rules/pipelines/pipeline-settings.ts';
import { usesOf } from '../../../../src/state/access/tokens.ts';
import type { ResumePipelineCommand } from '../../../../layers/gitlab/state/pipeline-commands.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ChangeSet } from '../../../../src/state/tables/change-set.ts';
import { lower } from '../../../tooling/shared-limits/contest.ts';
import {
  assign,
  bearer,
  createGroup,
  createToken,
  ended,
  FAILED,
  groupId,
  I1,
  jobId,
  R1,
  register,
  started,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import {
  createPipeline,
  notePipeline,
  ownSecret,
  pipelineOf,
  RECORD,
  setPipelineSettings,
} from '../../../src/pipeline-builders.ts';

const ADMIN = bearer('admin');
const ANN = bearer('ann');
const BOB = bearer('bob');
const OTHER = bearer('other');
const OK = [expect.objectContaining({ ok: true })];
const refused = (code: string) => [expect.objectContaining({ ok: false, code })];
const over = (name: string) => [expect.objectContaining({ limit: expect.objectContaining({ name }) })];
const CANCEL: Command = { kind: 'cancelPipeline', id: groupId(1) };

/** Ann submits to the project `a`, Bob maintains it, and the other token maintains `b`. */
function cluster(): TestReplica {
  const replica = new TestReplica();
  const token = (id: string, project: string, role: keyof typeof ROLES) =>
    ({ ...createToken(id, []), grants: [{ projects: [project], scopes: ROLES[role] }] }) as Command;
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: 2 },
    { kind: 'raiseLevel', level: 3 },
    createToken('admin', ['admin']),
    token('ann', 'a', 'submitter'),
    token('bob', 'a', 'maintainer'),
    token('other', 'b', 'maintainer'),
  );
  replica.system(register(R1, I1, undefined, { 'isolation.sandbox': 'yes' }));
  return replica;
}

function create(n: number, some: Parameters<typeof createPipeline>[1] = {}) {
  return createPipeline(n, { project: 'a', ...some });
}

function withSecret(n: number, sealed = 'x') {
  return { ...create(n), secrets: [{ name: ownSecret(n), sealed }] };
}

function withPipeline(): TestReplica {
  const replica = cluster();
  expect(replica.propose(ANN, [withSecret(1)])).toEqual(OK);
  return replica;
}

function resume(some: Partial<ResumePipelineCommand> = {}): Command {
  return { kind: 'resumePipeline', id: groupId(1), ifEnded: 'keep', ...some };
}

function run(replica: TestReplica, n: number, spec: Partial<JobSpec> = { group: groupId(1) }, by = ANN): Principal {
  expect(replica.propose(by, [submit(n, { spec: { project: 'a', resources: { cpu: 0 }, ...spec } })])).toEqual(OK);
  replica.system(assign(n, 1), started(n, 1));
  return jobPrincipal({ id: jobId(n), attempt: 1 });
}

function withFailedJob(): TestReplica {
  const replica = withPipeline();
  run(replica, 1, { group: groupId(1), secrets: [ownSecret(1)] });
  replica.system(ended(1, 1, FAILED));
  return replica;
}

function retry(replica: TestReplica, n: number): Command {
  return { kind: 'retry', job: jobId(n), record: replica.job(n) as FinalJob, outcomes: [], readAt: replica.index };
}

describe('the number of a pipeline', () => {
  it('does not exist below level 4, and neither does its title', () => {
    const replica = cluster();
    expect(replica.propose(ANN, [{ ...create(1), title: 'Fix' }])).toEqual(refused('needsUpgrade'));
    replica.propose(ANN, [create(1)]);
    expect(pipelineOf(replica, 1)).not.toHaveProperty('number');
  });

  it('counts in its project, and is not used again', () => {
    const replica = cluster();
    replica.system({ kind: 'raiseLevel', level: 4 });
    replica.propose(ADMIN, [create(1), create(2, { project: 'b' }), create(3)]);
    expect([1, 2, 3].map((n) => pipelineOf(replica, n).number)).toEqual([1, 1, 2]);
    replica.pass(LIMITS.pipelineTtlMs);
    replica.reload();
    expect(replica.state.of(GitlabTables).pipelines.size).toBe(0);
    replica.propose(ANN, [create(4)]);
    expect(pipelineOf(replica, 4).number).toBe(3);
  });

  it('is missing only in the team that has used up the counters', () => {
    lower('pipelineCounters', 20);
    const replica = cluster();
    replica.system({ kind: 'raiseLevel', level: 4 });
    for (let n = 1; n <= 40; n += 1) replica.propose(ADMIN, [create(n, { project: `a/${n}` })]);
    replica.propose(ADMIN, [create(41, { project: 'a/1' }), create(42, { project: 'b' })]);
    expect([40, 41, 42].map((n) => pipelineOf(replica, n).number)).toEqual([undefined, 2, 1]);
  });
});

describe('creating a pipeline', () => {
  it('creates its group and its secrets, which count towards neither limit, and needs no secrets:write', () => {
    const replica = withPipeline();
    replica.reload();
    expect(pipelineOf(replica, 1)).toMatchObject({ status: 'running', owner: { id: 'token:ann', token: 'ann' } });
    expect(replica.group(1)).toMatchObject({ state: 'open', labels: { pipeline: RECORD }, rights: { scopes: [] } });
    const { groups, secrets, pipelineSecretBytes } = replica.state.holdings;
    expect(groups.total).toBe(0);
    expect(secrets.total).toBe(0);
    expect(pipelineSecretBytes.total).toBe(1);
  });

  it('happens once for a key', () => {
    const replica = cluster();
    const keyed = (n: number) => ({ ...withSecret(1), id: groupId(n), idempotency: { key: 'k', bodyHash: 'h' } });
    replica.propose(ANN, [keyed(1)]);
    expect(replica.propose(ANN, [keyed(2)])).toEqual([{ ok: true, group: groupId(1), existed: true }]);
    expect(replica.state.of(GitlabTables).pipelines.size).toBe(1);
  });

  it('cannot replace a secret, and leaves nothing when it is refused', () => {
    const replica = withPipeline();
    expect(replica.propose(ANN, [{ ...withSecret(1, 'y'), id: groupId(2) }])).toEqual(refused('conflict'));
    expect(replica.state.groups.size).toBe(1);
  });

  it('and changing it are refused to other projects', () => {
    const replica = withPipeline();
    for (const command of [create(2), resume(), CANCEL])
      expect(replica.propose(OTHER, [command])).toEqual(refused('forbidden'));
  });
});

describe('a job', () => {
  it('needs access to its project, and its pipeline continues with the token of its submitter', () => {
    const replica = cluster();
    expect(replica.propose(run(replica, 1, {}), [create(1)])).toMatchObject([{ code: 'forbidden', field: 'access' }]);
    const job = run(replica, 2, { access: 'project' });
    expect(replica.propose(job, [create(1, { project: 'b' })])).toEqual(refused('forbidden'));
    expect(replica.propose(job, [create(1, { job: jobId(1) })])).toEqual(refused('forbidden'));
    expect(replica.propose(job, [create(1)])).toEqual(OK);
    expect(pipelineOf(replica, 1)).toMatchObject({ job: jobId(2), owner: { token: 'ann' } });
    expect(replica.propose(job, [CANCEL])).toEqual(OK);
  });

  it('cannot take over or cancel the pipeline that it runs in', () => {
    const replica = withPipeline();
    const job = run(replica, 1, { access: 'project', group: groupId(1) });
    for (const command of [resume(), CANCEL]) expect(replica.propose(job, [command])).toEqual(refused('forbidden'));
  });

  it('cannot avoid the limits by making a pipeline of its own group', () => {
    const replica = cluster();
    const commands = [createGroup(1, { project: 'a', labels: { pipeline: RECORD } }), resume()];
    expect(replica.propose(run(replica, 1, { access: 'project' }), commands)).toEqual([...OK, ...refused('forbidden')]);
  });

  it('can be named by a token of its project, and is ignored once it has ended', () => {
    const replica = cluster();
    run(replica, 1, {});
    expect(replica.propose(OTHER, [create(1, { project: 'b', job: jobId(1) })])).toEqual(refused('forbidden'));
    replica.propose(BOB, [create(1, { job: jobId(1) })]);
    replica.system(ended(1, 1));
    replica.propose(BOB, [create(2, { job: jobId(1) })]);
    expect([1, 2].map((n) => pipelineOf(replica, n).job)).toEqual([jobId(1), null]);
  });

  it('starts a limited number of pipelines, also through its children and their pipelines', () => {
    lower('startedPipelines', 3);
    const replica = cluster();
    const job = run(replica, 1, { access: 'project' });
    const child = run(replica, 2, { access: 'project', parent: jobId(1) }, job);
    expect(replica.propose(job, [create(1)])).toEqual(OK);
    expect(replica.propose(child, [create(2)])).toEqual(OK);
    const inner = run(replica, 3, { access: 'project', group: groupId(2) });
    expect(replica.propose(inner, [create(3)])).toEqual(OK);
    for (const caller of [job, child, inner])
      expect(replica.propose(caller, [create(4)])).toEqual(over('startedPipelines'));
    expect(replica.propose(run(replica, 4, { access: 'project' }), [create(4)])).toEqual(OK);
  });

  it('ends a chain of pipelines that each start the next one and end', () => {
    const replica = withPipeline();
    for (let n = 1; n <= LIMITS.pipelineDepth + 1; n += 1) {
      const result = replica.propose(run(replica, n, { access: 'project', group: groupId(n) }), [create(n + 1)]);
      expect(result).toEqual(n <= LIMITS.pipelineDepth ? OK : over('pipelineDepth'));
      replica.system(ended(n, 1));
    }
  });
});

describe('the summary', () => {
  it('closes the group when it is final, unless a job can still be played', () => {
    const replica = withPipeline();
    replica.propose(ANN, [create(2)]);
    replica.system(notePipeline(replica, 1), notePipeline(replica, 2, { counts: { manual: 1 } }));
    expect(replica.group(1).state).toBe('finished');
    expect(replica.group(2).state).toBe('open');
    expect(pipelineOf(replica, 1).finishedAt).toBe(replica.at);
    run(replica, 1, { group: groupId(2) });
    expect(pipelineOf(replica, 2)).toMatchObject({ status: 'running', finishedAt: null });
  });

  it('is computed again when the group of a pipeline that waits for a manual job is closed', () => {
    const replica = withPipeline();
    replica.system(notePipeline(replica, 1, { status: 'manual', counts: { manual: 1 } }));
    expect(replica.propose(ANN, [{ kind: 'closeGroup', id: groupId(1) }])).toEqual(OK);
    expect(pipelineOf(replica, 1).status).toBe('running');
  });

  it('is refused if a newer one was written, or if it ends the pipeline although a job has changed', () => {
    const replica = withPipeline();
    const early = notePipeline(replica, 1, { status: 'running' });
    const final = notePipeline(replica, 1);
    run(replica, 1);
    expect(replica.system(final)).toEqual(refused('conflict'));
    expect(replica.system(notePipeline(replica, 1, { status: 'running' }))).toEqual(OK);
    expect(replica.system(early)).toEqual(refused('conflict'));
  });

  it('of an old controller changes nothing after the end, nor after a retry', () => {
    const replica = withFailedJob();
    const late = notePipeline(replica, 1, { status: 'running', problem: 'old' });
    replica.system(notePipeline(replica, 1, { status: 'failed', asOf: late.asOf }));
    expect(replica.system(late)).toEqual(refused('conflict'));
    replica.propose(ANN, [retry(replica, 1)]);
    expect(replica.system(late)).toEqual(refused('conflict'));
  });
});

describe('cancelling', () => {
  it.each([CANCEL, { kind: 'cancelGroup', id: groupId(1) } as const])('needs no controller ($kind)', (command) => {
    const replica = withPipeline();
    replica.propose(ANN, [submit(1, { spec: { project: 'a', group: groupId(1) } })]);
    replica.system(notePipeline(replica, 1, { status: 'running', counts: { success: 1, running: 1, blocked: 2 } }));
    replica.propose(BOB, [command]);
    expect(pipelineOf(replica, 1)).toMatchObject({ status: 'canceled', finishedAt: replica.at });
    expect(pipelineOf(replica, 1).counts).toEqual({ success: 1, canceled: 3 });
    expect(replica.job(1).state).toBe('cancelled');
    expect(replica.propose(BOB, [CANCEL])).toEqual(OK);
  });

  it('lets the controller correct the counts once, but not the status', () => {
    const replica = withPipeline();
    replica.propose(ANN, [CANCEL]);
    const counts = { canceled: 1, skipped: 3 };
    const note = (status: 'canceled' | 'success') => replica.system(notePipeline(replica, 1, { status, counts }));
    expect(note('success')).toEqual(refused('conflict'));
    expect(note('canceled')).toEqual(OK);
    expect(note('canceled')).toEqual(refused('conflict'));
    expect(pipelineOf(replica, 1)).toMatchObject({ status: 'canceled', counts });
  });

  it('does not change the result of a pipeline that has ended', () => {
    const replica = withPipeline();
    replica.system(notePipeline(replica, 1));
    expect(replica.propose(ANN, [CANCEL])).toEqual(refused('alreadyFinal'));
  });
});

describe('retrying', () => {
  it.each(['failed', 'canceled'] as const)('one job reopens a pipeline that is %s, for the caller', (status) => {
    const replica = withFailedJob();
    if (status === 'failed') replica.system(notePipeline(replica, 1, { status }));
    else replica.propose(ANN, [CANCEL]);
    expect(replica.propose(BOB, [retry(replica, 1)])).toEqual(OK);
    expect(pipelineOf(replica, 1)).toMatchObject({ status: 'running', finishedAt: null, owner: { token: 'bob' } });
    expect(replica.group(1)).toMatchObject({ state: 'open', cancelled: null });
    run(replica, 2, { group: groupId(1), secrets: [ownSecret(1)] });
  });

  it('waits until a cancellation has reached all jobs', () => {
    const replica = withFailedJob();
    const results = replica.propose(ANN, [CANCEL, retry(replica, 1), resume({ ifEnded: 'reopen' })]);
    expect(results).toEqual([...OK, ...refused('wrongState'), ...refused('wrongState')]);
  });

  it('and playing replace only the decisions that they have seen, and playing does not undo a cancellation', () => {
    const replica = withPipeline();
    replica.system(notePipeline(replica, 1, { status: 'manual' }));
    const decide = (from: string | null, to: string, ifEnded: 'keep' | 'reopen' = 'keep') =>
      replica.propose(BOB, [resume({ ifEnded, decisions: { from, to } })]);
    expect(decide(null, 'first')).toEqual(OK);
    expect(pipelineOf(replica, 1).status).toBe('running');
    expect(decide(null, 'second')).toEqual(refused('conflict'));
    replica.propose(ANN, [CANCEL]);
    expect(decide('first', 'second')).toEqual(refused('wrongState'));
    expect(decide('first', 'second', 'reopen')).toEqual(OK);
    expect(replica.group(1)).toMatchObject({ state: 'open', labels: { 'pipeline.decisions': 'second' } });
  });
});

describe('resuming', () => {
  it('changes the owner and clears the problem, and leaves a result as it is', () => {
    const replica = withPipeline();
    replica.system(notePipeline(replica, 1, { status: 'running', problem: 'revoked' }));
    replica.propose(BOB, [resume()]);
    expect(pipelineOf(replica, 1)).toMatchObject({ problem: null, owner: { token: 'bob' }, epoch: 1 });
    replica.system(notePipeline(replica, 1));
    replica.propose(ANN, [resume()]);
    expect(pipelineOf(replica, 1).status).toBe('success');
  });

  it.each([
    [ANN, []],
    [BOB, [ownSecret(1)]],
  ])('adopts a pipeline of version 0.2, with the secrets that the caller may delete', (caller, secrets) => {
    const replica = cluster();
    replica.propose(BOB, [
      createGroup(1, { project: 'a', labels: { pipeline: RECORD } }),
      createGroup(2, { project: 'a' }),
      { kind: 'setSecret', project: 'a', name: ownSecret(1), sealed: 'x' },
    ]);
    const adopt = { commit: 'c', ref: 'main', source: 'push', secrets: [ownSecret(1), ownSecret(2)] };
    expect(replica.propose(caller, [resume({ adopt })])).toEqual(OK);
    expect(pipelineOf(replica, 1)).toMatchObject({ status: 'running', record: RECORD, ref: 'main', secrets });
    expect(replica.propose(caller, [resume({ id: groupId(2) })])).toEqual(refused('notFound'));
  });

  it('is not needed after its token was rotated', () => {
    const replica = withPipeline();
    expect(usesOf(replica.state, new Set(['ann' as TokenId])).ofLayers).toHaveLength(1);
    replica.propose(ADMIN, [{ kind: 'rotateToken', id: 'ann' as TokenId, newId: 'new' as TokenId, hash: 'h' }]);
    expect(pipelineOf(replica, 1).owner.token).toBe('new');
  });

  it.each([
    { level: 4, counts: {}, token: 'new' },
    { level: 5, counts: { manual: 1 }, token: 'new' },
    { level: 5, counts: {}, token: 'ann' },
  ])('keeps a rotated token only if nothing of the pipeline can start: %j', ({ level, counts, token }) => {
    const replica = withPipeline();
    replica.system({ kind: 'raiseLevel', level }, notePipeline(replica, 1, { counts }));
    replica.propose(ADMIN, [{ kind: 'rotateToken', id: 'ann' as TokenId, newId: 'new' as TokenId, hash: 'h' }]);
    expect(pipelineOf(replica, 1).owner.token).toBe(token);
  });
});

describe('retention', () => {
  it('keeps group and secrets as long as the pipeline, and nobody can change those secrets', () => {
    const replica = withPipeline();
    replica.system(notePipeline(replica, 1));
    replica.reload();
    replica.pass(LIMITS.pipelineTtlMs - 1);
    const secret = { project: 'a', name: ownSecret(1) };
    expect(replica.propose(BOB, [{ kind: 'deleteSecret', ...secret }])).toEqual(refused('forbidden'));
    expect(replica.propose(BOB, [{ kind: 'setSecret', ...secret, sealed: 'y' }])).toEqual(refused('forbidden'));
    const sizes = () => [
      replica.state.of(GitlabTables).pipelines.size,
      replica.state.groups.size,
      replica.state.secrets.size,
    ];
    expect(sizes()).toEqual([1, 1, 1]);
    replica.pass(1);
    expect(sizes()).toEqual([0, 0, 0]);
  });

  it('cancels the jobs of a pipeline that expires, which cannot be adopted afterwards', () => {
    const replica = withPipeline();
    replica.propose(ANN, [submit(1, { spec: { project: 'a', group: groupId(1), notBefore: '2040-01-01T00:00:00Z' } })]);
    replica.pass(LIMITS.pipelineTtlMs);
    expect(replica.job(1).state).toBe('cancelled');
    expect(replica.propose(ANN, [resume({ ifEnded: 'reopen' })])).toEqual(refused('gone'));
  });

  it.each([
    ['pipelines', 3],
    ['pipelineSecretBytes', 30],
  ] as const)(
    'removes the oldest finished pipeline for %s, then manual ones, and never a running one',
    (name, limit) => {
      lower(name, limit);
      const replica = cluster();
      const add = (n: number) => replica.propose(ANN, [withSecret(n, 'x'.repeat(10))]);
      for (const n of [1, 2, 3]) add(n);
      replica.system(notePipeline(replica, 2, { status: 'manual' }), notePipeline(replica, 3));
      add(4);
      expect([...replica.state.of(GitlabTables).pipelines.keys()]).toEqual([1, 2, 4].map(groupId));
      add(5);
      expect(add(6)).toEqual(over(name));
      expect([...replica.state.groups.keys()]).toEqual([1, 4, 5].map(groupId));
      expect(replica.state.secrets.size).toBe(3);
    },
  );
});

describe('the settings of a project', () => {
  const plain = { key: 'A', scope: '*', value: 'a', protected: false, file: false, raw: false };
  const hidden = (key: string, some = {}) => ({ ...plain, key, value: null, sealed: 'x', ...some });
  const change = (replica: TestReplica, some: Parameters<typeof setPipelineSettings>[1], by = BOB) =>
    replica.propose(by, [setPipelineSettings('a', some)]);
  const secretsOf = ({ state }: TestReplica) => [...state.secrets.values()].map(({ name }) => name);

  it('keep what is left out, and have a secret for exactly each private variable', () => {
    const replica = cluster();
    change(replica, { set: [hidden('B'), plain], defaultImage: 'debian' });
    expect(secretsOf(replica)).toEqual([secretOfVariable(hidden('B'))]);
    change(replica, { set: [hidden('B', { protected: true })] });
    expect(secretsOf(replica)).toEqual([expect.stringMatching(/^PIPELINE_PROTECTED_B_/)]);
    expect(change(replica, { remove: [{ key: 'B', scope: 'review' }] })).toEqual(refused('notFound'));
    change(replica, { remove: [hidden('B')] });
    expect(replica.state.of(GitlabTables).pipelineSettings.get('a')).toMatchObject({
      variables: [plain],
      defaultImage: 'debian',
    });
    expect(secretsOf(replica)).toEqual([]);
    change(replica, { set: [hidden('C')] });
    replica.propose(BOB, [{ kind: 'deletePipelineSettings', project: 'a' }]);
    expect(replica.state.of(GitlabTables).pipelineSettings.size).toBe(0);
    expect(replica.state.secrets.size).toBe(0);
  });

  it('keep the protection by the forge and its host when all others are deleted', () => {
    const replica = cluster();
    replica.system({ kind: 'raiseLevel', level: 6 });
    change(replica, { set: [hidden('A')], allowHosts: ['git.example'], protectedBy: 'forge' }, ADMIN);
    replica.propose(BOB, [{ kind: 'deletePipelineSettings', project: 'a' }]);
    const kept = replica.state.of(GitlabTables).pipelineSettings.get('a');
    expect(kept).toMatchObject({ variables: [], allowHosts: ['git.example'], protectedBy: 'forge' });
    expect(replica.state.secrets.size).toBe(0);
  });

  it('are changed by its maintainers, and only an administrator adds a host', () => {
    const replica = cluster();
    for (const by of [ANN, OTHER]) expect(change(replica, { set: [plain] }, by)).toEqual(refused('forbidden'));
    expect(change(replica, { allowIncludes: ['a.example'] })).toEqual(refused('forbidden'));
    expect(change(replica, { allowIncludes: ['a.example', 'b.example'] }, ADMIN)).toEqual(OK);
    expect(change(replica, { allowIncludes: ['b.example'] })).toEqual(OK);
    expect(change(replica, { allowIncludes: ['a.example'] })).toEqual(refused('forbidden'));
  });

  it('leave room for those of other projects', () => {
    lower('allPipelineSettingsLength', 2000);
    const replica = cluster();
    const results = Array.from({ length: 40 }, (_, n) => change(replica, { set: [{ ...plain, key: `V${n}` }] }));
    expect(results.at(-1)).toEqual(over('allPipelineSettingsLength'));
    expect(replica.propose(OTHER, [setPipelineSettings('b', { set: [plain] })])).toEqual(OK);
  });

  it('have no more private variables than one job can get', () => {
    const replica = cluster();
    const set = Array.from({ length: LIMITS.pipelinePrivateVariables - 1 }, (_, n) => hidden(`V${n}`));
    expect(change(replica, { set: [...set, hidden('X', { scope: 'one' }), hidden('X', { scope: 'two' })] })).toEqual(
      OK,
    );
    expect(change(replica, { set: [hidden('Y', { scope: 'one' })] })).toEqual(over('pipelinePrivateVariables'));
  });
});

it('a restore cancels the running pipelines of connected repositories, and no others', () => {
  const replica = withPipeline();
  replica.propose(ANN, [create(2)]);
  const { pipelines } = replica.state.of(GitlabTables);
  pipelines.set(groupId(2), { ...pipelines.get(groupId(2))!, event: 'push' });
  detach(new ChangeSet(replica.state, { at: 0, index: replica.index }), 'continue');
  expect(pipelines.get(groupId(1))?.status).toBe('running');
  expect(pipelines.get(groupId(2))?.status).toBe('canceled');
});

it('a restore ends the events that could deploy an old commit', () => {
  const replica = withPipeline();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const { repositoryEvents } = replica.state.of(GitlabTables);
  const events = [
    ['refs/heads/main', 'delivery', 'received'],
    ['refs/heads/main', 'delivery', 'preparing'],
    ['refs/heads/main', 'web', 'received'],
    ['refs/tags/v1', 'poll', 'received'],
  ].map(([ref, cause, kind], at) => ({
    id: `e${at}`,
    repository: 'r',
    project: 'a',
    ref,
    cause,
    commit: null,
    stage: { kind },
    createdAt: at,
  }));
  for (const event of events) repositoryEvents.set(event.id, event as never);
  detach(new ChangeSet(replica.state, { at: 0, index: replica.index }), 'continue');
  expect(events.map(({ id }) => repositoryEvents.get(id)?.stage.kind)).toEqual(events.map(() => 'failed'));
});
