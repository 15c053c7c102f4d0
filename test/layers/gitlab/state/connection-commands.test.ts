import { expect, it } from 'vitest';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { limitOf } from '../../../../src/state/tables/limit-of.ts';
import {
  assign,
  bearer,
  createToken,
  I1,
  jobId,
  R1,
  register,
  submit as submitJob,
  TestReplica,
} from '../../../src/builders.ts';

const JOB = { connection: 'gitlab', id: 7 };
const receive: Command = { kind: 'receiveGitlabJob', ...JOB, job: jobId(1), sealed: 'all' };
const end = (mode: 'cancel' | 'forget'): Command => ({ kind: 'endGitlabJob', ...JOB, mode });

function submit(project = 'team-a', secrets = ['VARIABLES']): Command {
  const spec = { command: ['true'], project, secrets };
  const sealed = secrets.map((name) => ({ name, sealed: 'x' }));
  return { kind: 'submitGitlabJob', ...JOB, spec, sealed: 'token', secrets: sealed };
}

function connected(): TestReplica {
  const replica = TestReplica.founded('required');
  replica.system({ kind: 'raiseLevel', level: 2 }, createToken('admin', ['admin']));
  const connection = { name: 'gitlab', url: 'https://gitlab.example', sealed: 'x', maxJobs: 1, template: {} };
  expect(replica.propose(bearer('admin'), [{ kind: 'setGitlabConnection', ...connection }])).toEqual([{ ok: true }]);
  return replica;
}

it('a job of GitLab has its secrets from its submission until GitLab knows its end', () => {
  const replica = connected();
  expect(replica.system(receive, receive)).toEqual([{ ok: true }, { ok: true, existed: true }]);
  replica.reload();
  expect(replica.system(submit(), submit())).toMatchObject([{ job: jobId(1) }, { job: jobId(1), existed: true }]);
  expect(replica.job(1)).toMatchObject({ submittedBy: 'token:admin', plan: { project: 'team-a' } });
  expect([...replica.state.secrets.keys()]).toEqual(['team-a VARIABLES']);
  replica.system(end('cancel'));
  expect(replica.job(1).state).toBe('cancelled');
  expect(replica.state.secrets.size).toBe(1);
  replica.system(end('forget'));
  expect(replica.state.secrets.size).toBe(0);
  expect(replica.state.of(GitlabTables).gitlab.jobs.size).toBe(0);
});

it('a job of GitLab submits others only in its project and queue, although an admin connected the server', () => {
  const replica = connected();
  replica.system(register(R1, I1), receive, submit(), assign(1, 1));
  const caller = { id: 'job', token: null, kind: 'job', job: { id: jobId(1), attempt: 1 } } as const;
  const child = (n: number, spec: object) =>
    replica.propose(caller, [submitJob(n, { spec: { ...spec, parent: jobId(1) } })]);
  expect(child(2, { project: 'team-b' })).toMatchObject([{ code: 'forbidden', field: 'project' }]);
  expect(child(2, { queue: 'release' })).toMatchObject([{ code: 'forbidden', field: 'queue' }]);
  expect(child(2, { priority: 100 })).toMatchObject([{ code: 'forbidden', field: 'priority' }]);
  expect(child(2, { isolation: 'process' })).toMatchObject([{ code: 'forbidden', field: 'isolation' }]);
  expect(child(2, {})).toMatchObject([{ job: jobId(2) }]);
  expect(replica.job(2).plan).toMatchObject({ project: 'team-a' });
});

it('a refused job leaves no secrets, and replaces none', () => {
  const replica = connected();
  replica.system(receive);
  replica.propose(bearer('admin'), [{ kind: 'setSecret', project: 'team-a', name: 'OWN', sealed: 'y' }]);
  expect(replica.system(submit('team-a', ['OWN']))).toMatchObject([{ code: 'conflict' }]);
  replica.propose(bearer('admin'), [createToken('other', ['admin'])]);
  const revoke: Command = { kind: 'revokeToken', id: 'admin' as TokenId };
  expect(replica.propose(bearer('other'), [revoke])).toEqual([{ ok: true }]);
  expect(replica.system(submit())).toMatchObject([{ code: 'unauthenticated' }]);
  expect([...replica.state.secrets.values()]).toMatchObject([{ name: 'OWN', sealed: 'y' }]);
});

it('the secrets of its jobs do not keep users from creating their own', () => {
  const replica = connected();
  replica.system(receive, submit());
  replica.state.holdings.secrets.add('team-a', limitOf(replica.state, 'secrets') - 1);
  const create = (name: string): Command => ({ kind: 'setSecret', project: 'team-a', name, sealed: 'y' });
  expect(replica.propose(bearer('admin'), [create('LAST'), create('MORE')])).toMatchObject([
    { ok: true },
    { code: 'tooManyRequests' },
  ]);
});

it('a disconnected server stays until its last job has ended', () => {
  const replica = connected();
  replica.system(receive);
  const disconnect: Command = { kind: 'deleteGitlabConnection', name: 'gitlab' };
  expect(replica.propose(bearer('admin'), [disconnect])).toEqual([{ ok: true }]);
  expect(replica.state.of(GitlabTables).gitlab.connections.get('gitlab')).toMatchObject({ closing: true });
  expect(replica.system(submit())).toMatchObject([{ ok: true }]);
  replica.system(end('forget'));
  expect(replica.job(1).state).toBe('cancelled');
  expect(replica.state.of(GitlabTables).gitlab.connections.size).toBe(0);
});

it('the token of a runner is replaced only from level 5, and only if it is the expected one', () => {
  const replica = connected();
  const replace: Command = { kind: 'replaceGitlabToken', name: 'gitlab', previous: 'x', sealed: 'y' };
  replica.system({ kind: 'raiseLevel', level: 3 }, { kind: 'raiseLevel', level: 4 });
  expect(replica.system(replace)).toMatchObject([{ code: 'needsUpgrade' }]);
  replica.system({ kind: 'raiseLevel', level: 5 });
  expect(replica.system(replace, { ...replace, sealed: 'z' })).toMatchObject([{ ok: true }, { code: 'conflict' }]);
  expect(replica.state.of(GitlabTables).gitlab.connections.get('gitlab')).toMatchObject({ sealed: 'y' });
});

it('a connection has a default image from level 5', () => {
  const replica = connected();
  const settings = { name: 'gitlab', url: 'https://gitlab.example', sealed: 'x', maxJobs: 1, template: {} };
  const set: Command = { kind: 'setGitlabConnection', ...settings, defaultImage: 'debian' };
  replica.system({ kind: 'raiseLevel', level: 3 }, { kind: 'raiseLevel', level: 4 });
  expect(replica.propose(bearer('admin'), [set])).toMatchObject([{ code: 'needsUpgrade' }]);
  replica.system({ kind: 'raiseLevel', level: 5 });
  replica.propose(bearer('admin'), [set]);
  expect(replica.state.of(GitlabTables).gitlab.connections.get('gitlab')).toMatchObject({ defaultImage: 'debian' });
});
