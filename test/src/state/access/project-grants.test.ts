import { describe, expect, it } from 'vitest';
import { jobPrincipal } from '../../../../src/access/auth.ts';
import { type Grant, PROJECT_SCOPES } from '../../../../src/access/grants.ts';
import { explainJobState } from '../../../../src/scheduling/explain.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  assign,
  bearer,
  cancel,
  changeNames,
  createGroup,
  createToken,
  I1,
  I2,
  jobId,
  R1,
  R2,
  register,
  submit,
  TestReplica,
} from '../../builders.ts';

const refused = (code: string) => expect.objectContaining({ ok: false, code });
const all = (project: string, more: Partial<Grant> = {}): Grant => ({
  projects: [project],
  scopes: PROJECT_SCOPES,
  ...more,
});

/** A cluster with tokens that are limited to projects, and one for everything. */
function withGrants(grants: Readonly<Record<string, readonly Grant[]>>): TestReplica {
  const replica = new TestReplica();
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level: 2 },
    createToken('admin', ['admin']),
    ...Object.entries(grants).map(([name, some]) => ({ ...createToken(name, []), grants: some }) as Command),
  );
  return replica;
}

describe('a token that is limited to a project', () => {
  it('submits and cancels jobs there and nowhere else', () => {
    const replica = withGrants({ a: [all('a')], b: [all('b')] });
    const inProject = (n: number, project: string) => submit(n, { spec: { project } });
    expect(replica.propose(bearer('a'), [inProject(1, 'a'), inProject(2, 'b')])).toEqual([
      expect.objectContaining({ ok: true }),
      refused('forbidden'),
    ]);
    expect(replica.propose(bearer('b'), [{ kind: 'cancel', job: jobId(1), mode: 'any' }])).toEqual([
      refused('forbidden'),
    ]);
    expect(replica.propose(bearer('a'), [{ kind: 'cancel', job: jobId(1), mode: 'any' }])).toEqual([{ ok: true }]);
    const [unnamed] = replica.propose(bearer('a'), [submit(3)]);
    expect(unnamed).toMatchObject({ code: 'forbidden', message: expect.stringContaining('in the project default') });
  });

  it('cannot refer to what belongs to others: it does not exist for it', () => {
    const replica = withGrants({ a: [all('a')], b: [all('b')] });
    replica.propose(bearer('a'), [submit(1, { spec: { project: 'a' } }), createGroup(1, { project: 'a' })]);
    const refer = (spec: object) => replica.propose(bearer('b'), [submit(2, { spec: { project: 'b', ...spec } })]);
    const group = replica.state.groups.keys().next().value;
    expect(refer({ dependsOn: [{ job: jobId(1) }] })).toEqual([refused('unknownDependency')]);
    expect(refer({ parent: jobId(1) })).toEqual([refused('unknownParent')]);
    expect(refer({ group })).toEqual([refused('unknownGroup')]);
  });

  it('needs the right to read or submit jobs for those that it refers to', () => {
    const other: Grant = { projects: ['b'], scopes: ['secrets:read'] };
    const replica = withGrants({ a: [all('a'), other], b: [all('b')] });
    replica.propose(bearer('b'), [submit(1, { spec: { project: 'b' } })]);
    const spec = { project: 'a', dependsOn: [{ job: jobId(1) }] };
    expect(replica.propose(bearer('a'), [submit(2, { spec })])).toEqual([refused('unknownDependency')]);
  });

  it('uses no images of other projects, and does not learn whether there are any', () => {
    const replica = withGrants({ a: [all('a')] });
    const use = (image: string) => replica.propose(bearer('a'), [submit(1, { spec: { project: 'a', image } })]);
    const before = use('b/app:1');
    replica.propose(bearer('admin'), [changeNames(['image', 'b', 'app:1'])]);
    expect(before).toEqual([refused('forbidden')]);
    expect(use('b/app:1')).toEqual(before);
    expect(use('docker.io/b/app:1')).toMatchObject([{ ok: true }]);
  });

  it('retries jobs only within its limits', () => {
    const replica = withGrants({ a: [all('a', { queues: ['ci'] })] });
    const ask = (queue: string) => {
      replica.propose(bearer('admin'), [submit(1, { spec: { project: 'a', queue } }), cancel(1)]);
      const record = replica.job(1) as never;
      return replica.propose(bearer('a'), [{ kind: 'retry', job: jobId(1), record, outcomes: [] }]);
    };
    expect(ask('prod')).toEqual([refused('forbidden')]);
  });

  it('may use only the queues and priorities that it has, and plain processes only if they are allowed', () => {
    const replica = withGrants({
      a: [all('a', { queues: ['ci', 'team/*'], priority: 5 })],
      trusted: [all('a', { isolation: ['process', 'sandbox', 'image'] })],
    });
    const ask = (spec: object, token = 'a', n = 1) =>
      replica.propose(bearer(token), [submit(n, { spec: { project: 'a', ...spec } })]);
    expect(ask({})).toEqual([refused('forbidden')]);
    expect(ask({ queue: 'ci', priority: 6 })).toEqual([refused('forbidden')]);
    expect(ask({ queue: 'ci' })).toMatchObject([{ ok: true }]);
    expect(replica.job(1).plan.priority).toBe(5);
    replica.propose(bearer('admin'), [cancel(1)]);
    expect(ask({ queue: 'ci', isolation: 'process' })).toEqual([refused('forbidden')]);
    expect(ask({ queue: 'team/x', priority: 5 }, 'a', 3)).toMatchObject([{ ok: true }]);
    expect(replica.job(3).spec.isolation).toBe('sandbox');
    replica.propose(bearer('trusted'), [submit(2, { spec: { project: 'a' } })]);
    expect(replica.job(2).spec.isolation).toBeUndefined();
  });
});

describe('the jobs of a limited token', () => {
  const withLimits = (limits: Partial<Grant>) => {
    const replica = withGrants({ a: [all('a', limits)] });
    let n = 0;
    const ask = (spec: object) => {
      n += 1;
      const [result] = replica.propose(bearer('a'), [submit(n, { spec: { project: 'a', ...spec } })]);
      return result?.ok === true ? replica.job(n) : result;
    };
    return { replica, ask };
  };

  it('may use only the isolations that it allows', () => {
    expect(withLimits({ isolation: ['image'] }).ask({})).toEqual(refused('forbidden'));
    expect(withLimits({ isolation: ['image'] }).ask({ isolation: 'sandbox' })).toEqual(refused('forbidden'));
    expect(withLimits({ isolation: ['sandbox'] }).ask({ image: 'debian' })).toEqual(refused('forbidden'));
    expect(withLimits({ isolation: ['sandbox'] }).ask({})).toMatchObject({ spec: { isolation: 'sandbox' } });
  });

  it.each([
    ['docker.io/library/*', 'debian:12', true],
    ['docker.io/library/debian', 'debian@sha256:'.concat('0'.repeat(64)), true],
    ['docker.io/library/debian', 'docker.io/debian', true],
    ['docker.io/library/*', 'docker.io/evil/debian', false],
    ['docker.io/library/*', 'quay.io/library/debian', false],
    ['a/*', 'a/app:1', true],
    ['a/*', 'debian', false],
    ['registry.example:5000/*', 'registry.example:5000/x/y:1', true],
  ])('with the images %s: %s: %s', (pattern, image, isAllowed) => {
    const { ask } = withLimits({ images: [pattern] });
    expect('spec' in (ask({ image }) as object)).toBe(isAllowed);
    const services = [{ image, alias: 'x' }];
    const { ask: askTwo } = withLimits({ images: [pattern, 'docker.io/library/alpine'] });
    expect('spec' in (askTwo({ image: 'alpine', services }) as object)).toBe(isAllowed);
  });

  it('may use only its secrets, also for the credentials of images', () => {
    const { replica, ask } = withLimits({ secrets: ['CI_*', 'TOKEN'] });
    for (const name of ['CI_KEY', 'TOKEN', 'TOKENS']) {
      replica.propose(bearer('admin'), [{ kind: 'setSecret', project: 'a', name, sealed: 'x' }]);
    }
    expect(ask({ secrets: ['CI_KEY', 'TOKEN'] })).toMatchObject({ state: 'queued' });
    expect(ask({ secrets: ['TOKENS'] })).toEqual(refused('forbidden'));
    const image = { name: 'debian', credentials: 'TOKENS' };
    expect(ask({ image })).toMatchObject({ code: 'forbidden', field: 'image.credentials' });
  });

  it('run only in its pools, and explain says why they wait', () => {
    const { replica, ask } = withLimits({ pools: ['gpu'] });
    replica.system(register(R1, I1, undefined, { pool: 'cpu', 'isolation.sandbox': 'yes' }));
    const job = ask({ constraints: ['pool == cpu'] });
    expect(job).toMatchObject({ spec: { constraints: ['pool == cpu', 'pool == gpu'] } });
    ask({});
    expect(replica.system(assign(2, 1))).toEqual([expect.objectContaining({ ok: false })]);
    expect(explainJobState(replica.state, jobId(2))).toMatchObject({
      able: 0,
      reasons: [{ kind: 'constraint', constraint: 'pool == gpu' }],
    });
    replica.system(register(R2, I2, undefined, { pool: 'gpu', 'isolation.sandbox': 'yes' }));
    expect(replica.system(assign(2, 1, R2, I2))).toEqual([{ ok: true }]);
  });

  it('get the pools of the caller that retries them', () => {
    const replica = withGrants({ gpu: [all('a', { pools: ['gpu'] })], cpu: [all('a', { pools: ['cpu'] })] });
    replica.propose(bearer('gpu'), [submit(1, { spec: { project: 'a', constraints: ['os == linux'] } })]);
    const constraints = ['cpu', 'admin', 'gpu'].map((token) => {
      replica.propose(bearer('admin'), [cancel(1)]);
      const record = replica.job(1) as never;
      const retried = replica.propose(bearer(token), [{ kind: 'retry', job: jobId(1), record, outcomes: [] }]);
      expect(retried).toMatchObject([{ ok: true }]);
      return replica.job(1).spec.constraints?.join(', ');
    });
    expect(constraints).toEqual(['os == linux, pool == cpu', 'os == linux, pool == cpu', 'os == linux, pool == gpu']);
  });

  it('belong to the widest of several grants that allow them', () => {
    const replica = withGrants({ a: [all('a', { priority: 5 }), all('a', { queues: ['ci'] }), all('a')] });
    replica.propose(bearer('a'), [submit(1, { spec: { project: 'a', priority: 3, queue: 'ci' } })]);
    expect(replica.job(1).limits).toEqual({});
  });
});

describe('a job of such a token', () => {
  it('submits children only into its own project, with the same limits', () => {
    const replica = withGrants({ a: [all('a', { queues: ['ci'] })] });
    replica.system({ ...register(R1, I1), labels: { 'isolation.sandbox': 'yes' } } as Command);
    replica.propose(bearer('a'), [submit(1, { spec: { project: 'a', queue: 'ci' } })]);
    replica.system(assign(1, 1));
    const parent = jobPrincipal({ id: jobId(1), attempt: 1 });
    const child = (n: number, spec: object) =>
      replica.propose(parent, [submit(n, { spec: { parent: jobId(1), queue: 'ci', ...spec } })]);
    expect(child(2, {})).toMatchObject([{ ok: true }]);
    expect(replica.job(2)).toMatchObject({ plan: { project: 'a' }, spec: { isolation: 'sandbox' } });
    for (const more of [{ project: 'b' }, { queue: 'other' }, { isolation: 'process' }]) {
      expect(child(3, more)).toEqual([refused('forbidden')]);
    }
    expect(replica.propose(parent, [createGroup(1, { project: 'b' })])).toEqual([refused('forbidden')]);
    replica.system(assign(2, 1));
    const grandchild = submit(4, { spec: { parent: jobId(2), queue: 'other' } });
    expect(replica.propose(jobPrincipal({ id: jobId(2), attempt: 1 }), [grandchild])).toEqual([refused('forbidden')]);
  });
});
