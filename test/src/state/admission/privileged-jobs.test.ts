import { beforeEach, expect, it } from 'vitest';
import type { Principal } from '../../../../src/access/auth.ts';
import { type Grant, PROJECT_SCOPES, type Scope } from '../../../../src/access/grants.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  assign,
  bearer,
  cancel,
  createSchedule,
  createToken,
  groupId,
  I1,
  jobId,
  R1,
  register,
  submit,
  TestReplica,
} from '../../builders.ts';
import { createPipeline } from '../../pipeline-builders.ts';

const spec: JobSpec = { command: [], image: 'docker', services: [{ image: 'docker:dind', privileged: true }] };
const PLAIN: Grant = { projects: ['default'], scopes: PROJECT_SCOPES };
const PRIVILEGED: Grant = { ...PLAIN, privileged: true };
const WITHOUT_RIGHT = ['admin', 'team', 'cluster', 'elsewhere'];
const FIRST_JOB: Principal = { id: 'job', token: null, kind: 'job', job: { id: jobId(1), attempt: 1 } };
const CONNECT = {
  kind: 'setGitlabConnection',
  name: 'g',
  url: 'https://g.example',
  sealed: 'x',
  maxJobs: 1,
  template: {},
} as const;
let replica: TestReplica;

beforeEach(() => {
  replica = new TestReplica();
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: 4 },
    createToken('admin', ['admin']),
    createToken('cluster', [...PROJECT_SCOPES, 'tokens:write']),
    grantToken('team', [], [PLAIN]),
    grantToken('builder', ['tokens:write'], [PRIVILEGED]),
    grantToken('elsewhere', [], [PLAIN, { ...PRIVILEGED, projects: ['other'] }]),
    grantToken('pooled', ['jobs:write'], [PLAIN, { ...PRIVILEGED, pools: ['docker'] }]),
  );
});

function grantToken(name: string, scopes: Scope[], grants: Grant[]): Command {
  return { ...createToken(name, scopes), grants } as Command;
}

/** @returns `ok`, or the code and the field of the refusal */
function attempt(by: string | Principal, command: Command): string {
  const result = replica.propose(typeof by === 'string' ? bearer(by) : by, [command])[0]!;
  return result.ok ? 'ok' : `${result.code} ${result.field ?? ''}`.trim();
}

function runFirstJob(token: string): void {
  attempt(token, submit(1, { spec: { ...spec, access: 'project' } }));
  replica.system(
    register(R1, I1, undefined, { 'isolation.image': 'yes', 'isolation.privileged': 'yes' }),
    assign(1, 1),
  );
}

function nextOfPipeline(n: number): Command {
  const idempotency = { key: `job-${n}`, bodyHash: 'hash' };
  return { ...submit(n, { spec: { ...spec, group: groupId(1) } }), keyScope: 'group', idempotency } as Command;
}

it.each(WITHOUT_RIGHT)('the token %s cannot submit, retry, schedule or trigger a privileged job', (token) => {
  replica.propose(bearer('builder'), [submit(1, { spec }), cancel(1), createSchedule('s', { spec })]);
  replica.reload();
  const commands: Command[] = [
    submit(2, { spec }),
    { kind: 'retry', job: jobId(1), record: replica.job(1) as never, outcomes: [] },
    createSchedule('other', { spec }),
    { kind: 'setSchedule', name: 's', project: 'default', change: { cron: '@daily' } },
    { kind: 'triggerSchedule', name: 's', project: 'default', job: jobId(3) },
  ];
  for (const command of commands) {
    expect(attempt(token, command), command.kind).toMatch(/^forbidden/);
    expect(attempt('builder', command), command.kind).toBe('ok');
  }
});

it('the limits of the privileged grant apply, although the token has wider rights for other jobs', () => {
  attempt('pooled', submit(1, { spec }));
  expect(replica.job(1).spec.constraints).toEqual(['pool == docker']);
});

it('a job passes the right to no child or pipeline', () => {
  runFirstJob('builder');
  expect(attempt(FIRST_JOB, submit(2, { spec: { ...spec, parent: jobId(1) } }))).toBe('forbidden services');
  expect(attempt(FIRST_JOB, createPipeline(1))).toBe('ok');
  expect(attempt('builder', nextOfPipeline(2))).toBe('forbidden services');
});

it.each([
  ['builder', 'builder', 'ok'],
  ['builder', 'team', 'forbidden services'],
  ['team', 'builder', 'forbidden services'],
  ['cluster', 'admin', 'forbidden services'],
])('a pipeline of %s that %s continues: %s', (author, caller, expected) => {
  expect(attempt(author, createPipeline(1))).toBe('ok');
  replica.reload();
  expect(attempt(caller, nextOfPipeline(1))).toBe(expected);
});

it.each<Command>([
  grantToken('new', [], [PRIVILEGED]),
  { kind: 'rotateToken', id: 'builder' as TokenId, newId: 'new' as TokenId, hash: 'new' },
])('only an administrator obtains such a token by $kind', (command) => {
  for (const token of ['builder', 'cluster']) expect(attempt(token, command)).toMatch(/^forbidden/);
  expect(attempt('admin', command)).toBe('ok');
});

it('a GitLab server needs the right itself, although an administrator has connected it', () => {
  const job = { connection: 'g', id: 7, sealed: 'x' };
  const submission: Command = { kind: 'submitGitlabJob', ...job, spec, secrets: [] };
  attempt('admin', CONNECT);
  replica.system({ kind: 'receiveGitlabJob', ...job, job: jobId(1) });
  expect(replica.system(submission)).toMatchObject([{ message: expect.stringContaining('gitlab connect') }]);
  attempt('admin', { ...CONNECT, privileged: true });
  expect(replica.system(submission)).toMatchObject([{ ok: true }]);
});

it('a machine with images is not enough', () => {
  replica.system(register(R1, I1, undefined, { 'isolation.image': 'yes' }));
  expect(attempt('builder', submit(1, { spec: { ...spec, infeasible: 'refuse' } }))).toBe('infeasible services');
});

it('the audit log names the submitter and the machine', () => {
  runFirstJob('builder');
  const entry = { chain: 'access', action: 'runPrivileged', principal: 'token:builder', objects: [jobId(1), R1] };
  expect(Array.from(replica.disk.values(), ({ value }) => value)).toContainEqual(expect.objectContaining(entry));
});

it('is refused while members may ignore it', () => {
  const old = TestReplica.founded();
  old.system({ kind: 'raiseLevel', level: 3 });
  const results = old.local(submit(1, { spec }), grantToken('new', [], [PRIVILEGED]), { ...CONNECT, privileged: true });
  expect(results).toMatchObject(Array(3).fill({ code: 'needsUpgrade' }));
});
