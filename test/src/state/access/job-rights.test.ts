import { describe, expect, it } from 'vitest';
import { jobPrincipal, type Principal } from '../../../../src/access/auth.ts';
import { type Grant, ROLES } from '../../../../src/access/grants.ts';
import type { GroupId, TokenId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { FinalJob } from '../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { secretOfVariable } from '../../../../layers/gitlab/rules/pipelines/pipeline-settings.ts';
import { ownerFor } from '../../../../src/state/access/delegation.ts';
import { type Caller, identify } from '../../../../src/state/access/permissions.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { NO_PROGRESS } from '../../../../layers/test-runs/rules/test-run.ts';
import {
  assign,
  bearer,
  changeNames,
  createGroup,
  createSchedule,
  createToken,
  ended,
  FAILED,
  groupId,
  I1,
  jobId,
  noteInvocation,
  R1,
  register,
  setProject,
  START,
  started,
  submit,
  TestReplica,
} from '../../builders.ts';

const ADMIN = bearer('admin');
const TEAM = bearer('team');
const OK = expect.objectContaining({ ok: true });
const refused = (code: string, field?: string) => expect.objectContaining({ code, ...(field && { field }) });
const NO_ACCESS = refused('forbidden', 'access');
const NAME = changeNames(['cache', 'a', 'deps']);
const PRIVATE = ['PIPELINE_0123456789abcdef', 'GITLAB_JOB_1'];

function teamToken(id: string, some: Partial<Grant> = {}, expiresAt: number | null = null): Command {
  const grants = [{ projects: ['a', 'b'], scopes: ROLES.maintainer, ...some }];
  return { ...createToken(id, [], expiresAt), grants } as Command;
}

function withTeam(some: Partial<Grant> = {}, expiresAt: number | null = null): TestReplica {
  const replica = new TestReplica();
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: 2 },
    { kind: 'raiseLevel', level: 3 },
    createToken('admin', ['admin']),
    teamToken('team', some, expiresAt),
  );
  replica.system(register(R1, I1, undefined, { 'isolation.sandbox': 'yes' }));
  const secrets = ['KEY', ...PRIVATE].map((name): Command => ({ kind: 'setSecret', project: 'a', name, sealed: 'x' }));
  replica.propose(ADMIN, secrets);
  return replica;
}

/** A job of the project `a`, which is a child if a job submits it. */
function ask(replica: TestReplica, by: Principal, n: number, spec: Partial<JobSpec> = {}) {
  const parent = by.job && { parent: by.job.id };
  return replica.propose(by, [submit(n, { spec: { project: 'a', resources: { cpu: 0 }, ...parent, ...spec } })])[0];
}

function run(replica: TestReplica, by: Principal, n: number, spec: Partial<JobSpec> = { access: 'project' }) {
  expect(ask(replica, by, n, spec)).toEqual(OK);
  expect(replica.system(assign(n, 1), started(n, 1))).toEqual([OK, OK]);
  return jobPrincipal({ id: jobId(n), attempt: 1 });
}

function ownerOf({ state, at }: TestReplica, job: Principal) {
  return ownerFor(state, identify(state, job, at) as Caller);
}

describe('a job with access to its project', () => {
  it.each([TEAM, ADMIN])('changes names and reports builds there, and nowhere else ($token)', (submitter) => {
    const replica = withTeam();
    const job = run(replica, submitter, 1);
    const inProject = (project: string): Command[] => [
      changeNames(['cache', project, 'deps']),
      { ...noteInvocation('build', 0, 1), project } as Command,
      submit(project === 'a' ? 4 : 5, { spec: { project, parent: jobId(1), access: 'project' } }),
      submit(project === 'a' ? 6 : 7, { spec: { project, parent: jobId(1), secrets: ['KEY'] } }),
    ];
    expect(replica.propose(job, inProject('a'))).toEqual(Array(4).fill(OK));
    expect(replica.propose(job, inProject('b'))).toEqual(Array(4).fill(refused('forbidden')));
  });

  it('submits and cancels children in other projects if it could do so without access', () => {
    const replica = withTeam();
    const job = run(replica, ADMIN, 1);
    expect(ask(replica, job, 2, { project: 'b' })).toEqual(OK);
    expect(replica.job(2)).toMatchObject({ fromOtherProject: true });
    expect(ask(replica, job, 3, { dependsOn: [{ job: jobId(2) }] })).toEqual(OK);
    const commands: Command[] = [createGroup(1, { project: 'b' }), { kind: 'cancel', job: jobId(2), mode: 'any' }];
    expect(replica.propose(job, commands)).toEqual([OK, OK]);
    expect(ask(replica, run(replica, TEAM, 4), 5, { project: 'b' })).toEqual(refused('forbidden'));
  });

  describe('and the stored variables of pipelines', () => {
    const variables = [false, true].map((isProtected) => {
      const flags = { protected: isProtected, file: false, raw: false };
      return { key: isProtected ? 'DEPLOY' : 'TEST', scope: '*', value: null, sealed: 'x', ...flags };
    });
    const [given = '', denied = ''] = variables.map(secretOfVariable);
    const inGroup = (n: number, group: number, spec: Partial<JobSpec>) => {
      const idempotency = { key: String(n), bodyHash: 'h' };
      const whole = { project: 'a', resources: { cpu: 0 }, group: groupId(group), ...spec };
      return { ...submit(n, { spec: whole, idempotency }), keyScope: 'group' } as Command;
    };
    const spec: Partial<JobSpec> = { access: 'project', secrets: [given] };
    const STARTS = {
      pipeline(replica: TestReplica) {
        replica.propose(TEAM, [createGroup(9, { project: 'a' }), inGroup(1, 9, spec)]);
        replica.system(assign(1, 1));
        return jobPrincipal({ id: jobId(1), attempt: 1 });
      },
      gitlab: (replica: TestReplica) => run(replica, TEAM, 1, { ...spec, labels: { 'gitlab.job': '7' } }),
      plain: (replica: TestReplica) => run(replica, TEAM, 1, spec),
    };

    it.each([
      ['pipeline', refused('forbidden', 'secrets')],
      ['gitlab', refused('forbidden', 'secrets')],
      ['plain', OK],
    ] as const)('passes on those that it lacks only if it is no CI job (%s)', (origin, answer) => {
      const replica = withTeam();
      replica.propose(ADMIN, [{ kind: 'setPipelineSettings', project: 'a', set: variables, remove: [] }]);
      const job = STARTS[origin](replica);
      const child = run(replica, job, 2, spec);
      replica.reload();
      for (const [at, by] of [job, child].entries()) {
        const n = 10 * (at + 1);
        expect(ask(replica, by, n, { secrets: [denied] })).toEqual(answer);
        replica.propose(by, [createGroup(n, { project: 'a' })]);
        const next = [inGroup(n + 1, n, { secrets: [denied] }), inGroup(n + 2, n, { secrets: [given] })];
        expect(replica.propose(TEAM, next)).toEqual([answer, OK]);
      }
    });
  });

  it('creates nothing that would work with its rights later, and touches no job of others', () => {
    const replica = withTeam();
    const job = run(replica, ADMIN, 1);
    ask(replica, TEAM, 2);
    replica.propose(TEAM, [createGroup(1, { project: 'a' })]);
    const commands: Command[] = [
      createToken('more', []),
      createSchedule('later', { spec: { command: ['true'], project: 'a' } }),
      { kind: 'setSecret', project: 'a', name: 'KEY', sealed: 'y' },
      setProject('a', { weight: 9 }),
      { kind: 'cancel', job: jobId(2), mode: 'any' },
      { kind: 'removeWaiter', job: jobId(2) },
      { kind: 'cancelGroup', id: groupId(1) },
      submit(3, { spec: { project: 'a' } }),
      submit(3, { spec: { project: 'a', parent: jobId(1), group: groupId(1) } }),
    ];
    expect(replica.propose(job, commands)).toEqual(commands.map(() => refused('forbidden')));
  });

  it('cannot occupy the keys of its group', () => {
    const replica = withTeam();
    replica.propose(TEAM, [createGroup(1, { project: 'a' })]);
    const job = run(replica, TEAM, 1, { access: 'project', group: groupId(1) });
    const spec = { project: 'a', parent: jobId(1), group: groupId(1) };
    const keyed = { ...submit(2, { spec, idempotency: { key: 'deploy', bodyHash: 'h' } }), keyScope: 'group' };
    expect(replica.propose(job, [keyed as Command])).toEqual([refused('forbidden', 'keyScope')]);
  });

  it('uses secrets as its submitter could, except the variables of other jobs and pipelines', () => {
    const replica = withTeam();
    const job = run(replica, TEAM, 1, { access: 'project', secrets: ['GITLAB_JOB_1'] });
    expect(ask(replica, job, 2, { secrets: ['KEY', 'GITLAB_JOB_1'] })).toEqual(OK);
    const other = run(replica, TEAM, 3);
    for (const name of PRIVATE) expect(ask(replica, other, 4, { secrets: [name] })).toEqual(refused('forbidden'));
    const limited = withTeam({ secrets: ['CI_*'] });
    expect(ask(limited, run(limited, TEAM, 1), 2, { secrets: ['KEY'] })).toEqual(refused('forbidden'));
  });

  it('encloses the jobs that its submitter continues for it, as those of a pipeline', () => {
    const replica = withTeam();
    const job = run(replica, ADMIN, 1, { access: 'project', isolation: 'sandbox', network: 'none' });
    replica.propose(job, [createGroup(1, { project: 'a' })]);
    const next = (n: number, spec: Partial<JobSpec>) => {
      const idempotency = { key: String(n), bodyHash: 'h' };
      const command = submit(n, { spec: { project: 'a', group: groupId(1), ...spec }, idempotency });
      return replica.propose(ADMIN, [{ ...command, keyScope: 'group' } as Command])[0];
    };
    expect(next(2, { isolation: 'process' })).toEqual(refused('forbidden', 'isolation'));
    expect(next(2, { secrets: ['GITLAB_JOB_1'] })).toEqual(refused('forbidden'));
    expect(next(2, { access: 'project' })).toEqual(OK);
    expect(replica.job(2).spec).toMatchObject({ isolation: 'sandbox', network: 'none' });
    expect(replica.job(2).depth).toBe(1);
  });

  it('gives the jobs of a pipeline that it starts the private variables of that pipeline', () => {
    const replica = withTeam();
    const name = 'PIPELINE_aaaaaaaaaaaaaaaa';
    const subject = { commit: null, ref: null, source: null, origin: null, job: null };
    const spec = { project: 'a', name: null, record: 'r', ...subject };
    const secrets = [{ name, sealed: 'x' }];
    replica.propose(run(replica, TEAM, 1), [
      { kind: 'createPipeline', id: groupId(1), spec, secrets, idempotency: null },
    ]);
    const idempotency = { key: 'k', bodyHash: 'h' };
    const command = submit(2, { spec: { project: 'a', group: groupId(1), secrets: [name] }, idempotency });
    expect(replica.propose(TEAM, [{ ...command, keyScope: 'group' } as Command])).toEqual([OK]);
  });

  it('cannot cancel the work of others through a test run', () => {
    const replica = withTeam();
    const job = run(replica, TEAM, 1);
    const create = (id: string, group: GroupId | null): Command => {
      const origin = { project: 'a', key: id, suite: 's', branch: null, command: null, framework: null };
      const progress = { ...NO_PROGRESS, group, result: null };
      return { kind: 'createTestRun', id, origin: { ...origin, job: null, pipeline: null }, progress };
    };
    const cancel = (id: string): Command => ({ kind: 'cancelTestRun', id });
    replica.propose(TEAM, [createGroup(1, { project: 'a' }), create('other', groupId(1))]);
    const forbidden = refused('forbidden');
    expect(replica.propose(job, [create('own', groupId(1)), cancel('other')])).toEqual([forbidden, forbidden]);
    expect(replica.propose(job, [create('own', null), cancel('own')])).toEqual([OK, OK]);
  });

  it('records test runs only in its own name', () => {
    const replica = withTeam();
    const job = run(replica, TEAM, 1);
    run(replica, TEAM, 2);
    const creates = [1, 2].map((n): Command => {
      const origin = { project: 'a', key: `${n}`, suite: 's', branch: null, command: null, framework: null };
      const links = { job: { id: jobId(n), attempt: 1 }, pipeline: null };
      return { kind: 'createTestRun', id: `${n}`, origin: { ...origin, ...links }, progress: null };
    });
    expect(replica.propose(job, creates)).toEqual([OK, refused('forbidden', 'job')]);
  });

  it('is in the audit log with the token of its submitter', () => {
    const replica = withTeam();
    replica.propose(run(replica, run(replica, TEAM, 1), 2), [NAME]);
    const entry = { action: 'setName', principal: `job:${jobId(2)}`, token: 'team', project: 'a' };
    expect(replica.last.changes.map(({ value }) => value)).toContainEqual(expect.objectContaining(entry));
  });
});

describe('access to the project', () => {
  it('is needed, and the refusal names the field', () => {
    const replica = withTeam();
    const job = run(replica, ADMIN, 1, {});
    expect(replica.propose(job, [noteInvocation('build', 0, 1)])).toEqual([NO_ACCESS]);
    expect(ask(replica, job, 2, { access: 'project' })).toEqual(NO_ACCESS);
    expect(ownerOf(replica, job)).toEqual(NO_ACCESS);
  });

  it('is not passed to a child that does not ask for it', () => {
    const replica = withTeam();
    expect(ownerOf(replica, run(replica, run(replica, TEAM, 1), 2, {}))).toEqual(NO_ACCESS);
  });

  it.each<Partial<Grant>>([{ access: 'own' }, { scopes: ['jobs:read', 'jobs:write', 'blobs:read'] }])(
    'is refused to a token with %j',
    (limit) => {
      const replica = withTeam(limit);
      expect(ask(replica, TEAM, 1, { access: 'project' })).toEqual(NO_ACCESS);
      expect(ask(replica, run(replica, TEAM, 1, {}), 2, { access: 'project' })).toEqual(NO_ACCESS);
    },
  );

  it('needs level 3, as does the limit', () => {
    const replica = TestReplica.founded();
    replica.system({ kind: 'raiseLevel', level: 2 });
    const connection = { name: 'g', url: 'https://gitlab.example', sealed: 'x', maxJobs: 1 };
    const commands: Command[] = [
      submit(1, { spec: { access: 'project' } }),
      teamToken('team', { access: 'own' }),
      { kind: 'setGitlabConnection', ...connection, template: { access: 'project' } },
    ];
    expect(replica.local(...commands)).toEqual(commands.map(() => refused('needsUpgrade')));
  });

  it('ends with the attempt', () => {
    const replica = withTeam();
    const job = run(replica, TEAM, 1, { access: 'project', retry: { max: 1, backoff: { initial: '0s' } } });
    replica.system(ended(1, 1, FAILED));
    replica.pass(10);
    expect(replica.system(assign(1, 2))).toEqual([OK]);
    expect(replica.propose(job, [NAME])).toEqual([refused('unauthenticated')]);
    expect(replica.propose(jobPrincipal({ id: jobId(1), attempt: 2 }), [NAME])).toEqual([OK]);
  });

  it.each(['revoked', 'expired'])('ends for all descendants when the token is %s; children remain possible', (how) => {
    const replica = withTeam({}, START + 1000);
    const job = run(replica, run(replica, TEAM, 1), 2);
    if (how === 'expired') replica.pass(1000);
    else replica.propose(ADMIN, [{ kind: 'revokeToken', id: 'team' as TokenId }]);
    expect(ownerOf(replica, job)).toMatchObject({ field: 'access', message: expect.stringMatching(/revoked/) });
    expect(replica.propose(job, [NAME])).toEqual([refused('forbidden')]);
    expect(ask(replica, job, 3, { secrets: ['KEY'] })).toEqual(refused('forbidden'));
    expect(ask(replica, job, 3, { access: 'project' })).toEqual(NO_ACCESS);
    expect(ask(replica, job, 3)).toEqual(OK);
  });

  it('follows the token through rotations and a restart', () => {
    const replica = withTeam();
    const job = run(replica, TEAM, 1);
    const rotate = (id: string, newId: string, some = {}) =>
      replica.propose(ADMIN, [{ kind: 'rotateToken', id: id as TokenId, newId: newId as TokenId, hash: 'h', ...some }]);
    rotate('team', 'second', { graceMs: 1000 });
    expect(ownerOf(replica, job)).toEqual({ id: 'token:team', token: 'second', kind: 'token' });
    rotate('second', 'third');
    replica.pass(1000);
    replica.reload();
    expect(ownerOf(replica, job)).toMatchObject({ token: 'third' });
    replica.propose(ADMIN, [{ kind: 'revokeToken', id: 'third' as TokenId }]);
    expect(ownerOf(replica, job)).toEqual(NO_ACCESS);
  });

  it('passes to the token that retries the job, if that may give it', () => {
    const replica = withTeam();
    replica.propose(ADMIN, [teamToken('other'), teamToken('weak', { access: 'own' })]);
    run(replica, TEAM, 1);
    replica.system(ended(1, 1, FAILED));
    const retry: Command = { kind: 'retry', job: jobId(1), record: replica.job(1) as FinalJob };
    expect(replica.propose(bearer('weak'), [retry])).toEqual([NO_ACCESS]);
    expect(replica.propose(bearer('other'), [retry])).toEqual([OK]);
    expect(replica.job(1).submitterToken).toBe('other');
  });
});

describe('a job that does not stop', () => {
  /** @returns the first refusal */
  function repeat(attempt: (n: number) => { readonly ok: boolean } | undefined) {
    for (let n = 2; n < 100; n += 1) {
      const result = attempt(n);
      if (result?.ok !== true) return result;
    }
    return null;
  }

  it('submitting grandchildren reaches the limit of depth', () => {
    const replica = withTeam();
    let job = run(replica, TEAM, 1);
    for (let n = 1; n <= LIMITS.childDepth; n += 1) job = run(replica, job, n + 1);
    expect(ask(replica, job, 99)).toMatchObject({ code: 'childLimit', message: expect.stringMatching(/childDepth/) });
  });

  it('starting pipelines that start pipelines reaches it too, although each has ended before the next runs', () => {
    const replica = withTeam();
    let job = run(replica, TEAM, 1);
    const refusal = repeat((n) => {
      replica.propose(job, [createGroup(n, { project: 'a' })]);
      replica.system(ended(n - 1, 1));
      const spec = { project: 'a', group: groupId(n), access: 'project' } as const;
      const command = { ...submit(n, { spec, idempotency: { key: 'k', bodyHash: 'h' } }), keyScope: 'group' };
      const [result] = replica.propose(TEAM, [command as Command]);
      replica.system(assign(n, 1), started(n, 1));
      job = jobPrincipal({ id: jobId(n), attempt: 1 });
      return result;
    });
    expect(refusal).toMatchObject({ code: 'childLimit', message: expect.stringMatching(/childDepth/) });
  });

  it('submitting children or storing names reaches the limits of its project, and of no other', () => {
    const replica = withTeam();
    replica.propose(ADMIN, [setProject('a', { limits: { queued: 5, storageBytes: 5 } })]);
    const job = run(replica, TEAM, 1);
    expect(repeat((n) => ask(replica, job, n))).toMatchObject({ message: expect.stringMatching(/project a .*5/) });
    const named = (n: number) => changeNames(['files', 'a', `${n}`], { digest: `sha256:${`${n}`.padStart(64, '0')}` });
    expect(repeat((n) => replica.propose(job, [named(n)])[0])).toEqual(refused('storageFull'));
    expect(ask(replica, TEAM, 100, { project: 'b' })).toEqual(OK);
    expect(replica.propose(TEAM, [changeNames(['files', 'b', 'x'])])).toEqual([OK]);
  });

  it('creating groups and keys uses the share of its project', () => {
    const replica = withTeam();
    const job = run(replica, TEAM, 1);
    const create = { ...createGroup(1, { project: 'a' }), idempotency: { key: 'k', bodyHash: 'h' } };
    replica.propose(job, [create]);
    const { groups, idempotencyKeys } = replica.state.holdings;
    expect(groups.of('a')).toBe(1);
    expect(idempotencyKeys.of('a')).toBe(1);
  });
});

describe('protected refs', () => {
  const cache = { key: 'go (protected)', path: 'cache' };
  const OUTSIDE_CI = { access: 'project' } as const;
  const BRANCH = { access: 'project', labels: { 'gitlab.job': '7' } } as const;
  const MAIN = { access: 'project', labels: { ...BRANCH.labels, 'ref.protected': 'true' } } as const;
  const SET = changeNames(['cache', 'a', cache.key]);
  const DENIED = refused('forbidden', 'caches');
  const FORBIDDEN = refused('forbidden');
  const OLD = `sha256:${'1'.repeat(64)}`;
  const NEW = `sha256:${'2'.repeat(64)}`;

  function withJob(spec: Partial<JobSpec>) {
    const replica = withTeam();
    replica.system({ kind: 'raiseLevel', level: 4 });
    return { replica, job: run(replica, TEAM, 1, spec) };
  }

  /** The stored spec of a job in a pipeline that the job `starter` has started. */
  function inPipeline(starter: Partial<JobSpec>, given: Partial<JobSpec>) {
    const { replica, job } = withJob(starter);
    replica.propose(job, [createGroup(1, { project: 'a' })]);
    replica.reload();
    const spec = { ...given, project: 'a', group: groupId(1) };
    const keyed = { ...submit(3, { spec, idempotency: { key: 'test', bodyHash: 'h' } }), keyScope: 'group' };
    expect(replica.propose(TEAM, [keyed as Command])).toEqual([OK]);
    const { labels, caches } = replica.job(3).spec;
    return { labels, caches };
  }

  function push(tag: string, digest: string): Command {
    const set = [`app@${digest}`, `app:${tag}`].flatMap((name) => changeNames(['image', 'a', name], { digest }).set);
    return { ...SET, set };
  }
  const untag = (tag: string) => ({ ...SET, set: [], deleted: [{ space: 'image', project: 'a', name: `app:${tag}` }] });
  const remove = (digest: string): Command => ({ kind: 'deleteManifest', project: 'a', path: 'app', digest });

  it.each([MAIN, OUTSIDE_CI])('share caches and images with the job %j, its children and its pipelines', (spec) => {
    const { replica, job } = withJob(spec);
    replica.propose(TEAM, [push('1', OLD)]);
    const child = run(replica, job, 2, { access: 'project', caches: [cache] });
    expect(replica.propose(job, [SET, push('1', NEW)])).toEqual([OK, OK]);
    expect(replica.propose(child, [SET, push('1', OLD)])).toEqual([OK, OK]);
    expect(inPipeline(spec, { ...MAIN, caches: [cache] })).toEqual({ labels: MAIN.labels, caches: [cache] });
    expect(inPipeline(spec, BRANCH).labels).toEqual(BRANCH.labels);
  });

  it('have caches that other jobs cannot change', () => {
    const { replica, job } = withJob(BRANCH);
    expect(replica.propose(job, [SET, NAME])).toEqual([DENIED, OK]);
    expect(replica.propose(job, [changeNames(['cache', 'a', 'ci 1: npm-protected (server)'])])).toEqual([DENIED]);
  });

  it.each([BRANCH, {}])('have caches that the job %j cannot give to a child', (spec) => {
    const { replica, job } = withJob(spec);
    for (const mode of ['both', 'read', 'write', 'resident'] as const)
      expect(ask(replica, job, 2, { caches: [{ ...cache, mode }] })).toEqual(DENIED);
  });

  it('cannot be claimed for a child or a pipeline', () => {
    const { replica, job } = withJob(BRANCH);
    expect(replica.propose(run(replica, job, 2, MAIN), [SET])).toEqual([DENIED]);
    expect(replica.propose(run(replica, job, 3, OUTSIDE_CI), [SET])).toEqual([DENIED]);
    const open = { key: 'npm (unprotected)', path: 'npm' };
    expect(inPipeline(BRANCH, { ...MAIN, caches: [cache, open] })).toEqual({ labels: BRANCH.labels, caches: [open] });
  });

  it('have images that other jobs cannot replace or delete, even after pushing the same', () => {
    const { replica, job } = withJob(BRANCH);
    replica.propose(run(replica, TEAM, 2, MAIN), [push('1', OLD)]);
    expect(replica.propose(job, [push('1', OLD), push('branch', OLD)])).toEqual([OK, OK]);
    expect(replica.propose(job, [push('1', NEW), untag('1')])).toEqual([FORBIDDEN, FORBIDDEN]);
    replica.propose(TEAM, [untag('1')]);
    expect(replica.propose(job, [remove(OLD)])).toEqual([FORBIDDEN]);
  });

  it('have images without a tag that other jobs cannot turn into replaced ones', () => {
    const { replica, job } = withJob(BRANCH);
    replica.system({ kind: 'raiseLevel', level: 5 });
    replica.propose(TEAM, [changeNames(['image', 'a', `app@${OLD}`], { digest: OLD }), push('main', NEW)]);
    replica.propose(job, [push('branch', OLD), push('branch', NEW)]);
    replica.propose(TEAM, [untag('main')]);
    replica.propose(job, [untag('branch')]);
    const replaced = [...replica.state.names.values()].filter((name) => name.replaced);
    expect(replaced.map(({ digest }) => digest)).toEqual([NEW]);
  });

  it('leave other jobs their images, until they push these themselves', () => {
    const { replica, job } = withJob(BRANCH);
    replica.propose(run(replica, TEAM, 2, BRANCH), [push('1', OLD), push('2', OLD)]);
    replica.reload();
    expect(replica.propose(job, [push('1', NEW), untag('2'), remove(OLD)])).toEqual([OK, OK, OK]);
    replica.propose(run(replica, TEAM, 3, MAIN), [push('1', NEW)]);
    expect(replica.propose(job, [push('1', OLD), remove(NEW)])).toEqual([FORBIDDEN, FORBIDDEN]);
  });

  it("do not leave a submitter's images to other jobs if the project demands verified refs", () => {
    const { replica, job } = withJob(BRANCH);
    replica.system({ kind: 'raiseLevel', level: 5 }, { kind: 'raiseLevel', level: 6 });
    replica.propose(ADMIN, [teamToken('dev', { scopes: ROLES.submitter })]);
    const settings: Command = { kind: 'setPipelineSettings', project: 'a', set: [], remove: [], protectedBy: 'forge' };
    expect(replica.propose(TEAM, [settings, push('base', OLD)])).toEqual([OK, OK]);
    const submitter = bearer('dev');
    expect(replica.propose(submitter, [push('base', NEW), push('own', NEW)])).toEqual([FORBIDDEN, OK]);
    expect(replica.propose(job, [push('own', OLD), untag('own')])).toEqual([FORBIDDEN, FORBIDDEN]);
    expect(replica.propose(submitter, [push('own', OLD)])).toEqual([OK]);
    expect(replica.propose(job, [push('same', NEW)])).toEqual([OK]);
    expect(replica.propose(submitter, [push('same', NEW)])).toEqual([OK]);
    expect(replica.propose(job, [push('same', OLD), untag('same')])).toEqual([FORBIDDEN, FORBIDDEN]);
  });

  it('are ordinary ones in the logs of level 3', () => {
    const replica = withTeam();
    replica.propose(TEAM, [push('1', OLD)]);
    expect(replica.propose(run(replica, TEAM, 1, BRANCH), [SET, push('1', NEW)])).toEqual([OK, OK]);
    expect([...replica.state.names.values()].filter((name) => name.byUnprotectedJob)).toEqual([]);
  });
});
