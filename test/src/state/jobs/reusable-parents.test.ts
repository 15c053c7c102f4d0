import { expect, it } from 'vitest';
import { jobPrincipal } from '../../../../src/access/auth.ts';
import { makeWorkerCredential } from '../../../../src/access/worker-credential.ts';
import { whyNotReusable } from '../../../../src/jobs/reusable-job.ts';
import { SYSTEM_LABEL, TEST_JOB_LABEL } from '../../../../src/jobs/reuse.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { LEVEL_LABEL } from '../../../../src/resources/constraint.ts';
import { secretsVersionOf } from '../../../../src/state/jobs/result-keys.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import {
  amounts,
  assign,
  createGroup,
  ended,
  ending,
  FAILED,
  groupId,
  I1,
  jobId,
  R1,
  R2,
  register,
  submit,
  TestReplica,
} from '../../builders.ts';
import { announceEngines, setPool } from '../../machine-builders.ts';
import { NO_FACTS, resultKey } from '../../reuse-builders.ts';
import { createTestRun, updateTestRun } from '../../test-run-builders.ts';

const TAG = 'team/app:1';
const PINNED = `${TAG}@sha256:${'a'.repeat(64)}`;
const FIRST = {
  os: 'linux',
  arch: 'amd64',
  'isolation.sandbox': 'yes',
  'isolation.image': 'yes',
  [SYSTEM_LABEL]: 'one',
};
const OTHER_FILES = { [SYSTEM_LABEL]: 'two' };
const SMALL = { resources: { cpu: 0.1 } };
const TEST_JOB = { labels: { [TEST_JOB_LABEL]: 'true' } };

/** Job 1 asks for reuse and runs on the first machine. Its child runs on a second one, which has these labels. */
function family(parent: Partial<JobSpec>, child: Partial<JobSpec>, labels: Record<string, string> = {}) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  replica.system(register(R1, I1, undefined, FIRST), register(R2, I1, undefined, { ...FIRST, ...labels }));
  replica.local(submit(1, { spec: { reuse: {}, ...SMALL, ...parent } }));
  const facts = { ...NO_FACTS, images: parent.image === undefined ? [] : [PINNED] };
  const key = resultKey({ facts, secretsVersion: secretsVersionOf(replica.state, replica.job(1)) });
  const miss = { kind: 'missResult', job: jobId(1), index: replica.job(1).index, key, miss: { cause: 'new' } } as const;
  expect(replica.system(miss, assign(1, 1))).toMatchObject([{ ok: true }, { ok: true }]);
  const submitChild = (of: number, spec: Partial<JobSpec>) => {
    const command = submit(of + 1, { spec: { parent: jobId(of), ...SMALL, ...TEST_JOB, ...spec } });
    expect(replica.propose(jobPrincipal({ id: jobId(of), attempt: 1 }), [command])).toMatchObject([{ ok: true }]);
  };
  submitChild(1, child);
  if (child.reuse === undefined) expect(replica.system(assign(2, 1, R2))).toMatchObject([{ ok: true }]);
  return { replica, submitChild };
}

it.each([
  ['is like it', null, {}, {}, {}],
  ['is no test job', 'tainted', {}, { labels: {} }, {}],
  ['sees other system files', 'tainted', {}, {}, OTHER_FILES],
  ['sees other files of a system that it has named', null, { reuse: { system: 'test' } }, {}, OTHER_FILES],
  ['is in another project', 'tainted', {}, { project: 'other' }, {}],
  ['names its digest', null, { image: TAG }, { image: PINNED }, OTHER_FILES],
  ['has an image, unlike itself', 'tainted', {}, { image: PINNED }, {}],
  ['has its tag', null, { image: TAG }, { image: TAG }, OTHER_FILES],
  ['has another tag', 'tainted', { image: TAG }, { image: 'team/app:2' }, {}],
  ['has another architecture', 'tainted', { image: TAG }, { image: TAG }, { arch: 'arm64' }],
  ['sees system files, unlike itself', 'tainted', { image: TAG }, {}, {}],
  ['has a helper', 'tainted', { image: TAG }, { image: TAG, helper: { before: ['true'] } }, {}],
  ['asks for reuse', 'tainted', {}, { reuse: {} }, {}],
])('a job whose child %s is %s', (_, expected, parent, child, labels) => {
  expect(whyNotReusable(family(parent, child, labels).replica.job(1))).toBe(expected);
});

it.each([
  ['5', 'tainted'],
  ['6', null],
])('a job whose child runs on a worker of level %s is %s', (level, expected) => {
  const { replica } = family({}, {});
  const { id, hash } = makeWorkerCredential(new Uint8Array(32));
  replica.system(announceEngines(R1));
  replica.local(setPool());
  replica.system({ kind: 'setPoolManager', pool: 'ci', node: R1 });
  const manager = replica.state.pools.get('ci')!.manager!;
  const results = [
    ...replica.system(
      {
        kind: 'changeMachines',
        pool: 'ci',
        manager,
        changes: [{ kind: 'request', name: 'ci-1' }],
      },
      { kind: 'admitMachine', machine: 'ci-1', hash, name: 'host' },
      {
        kind: 'registerWorker',
        runner: id,
        incarnation: I1,
        total: amounts(),
        labels: { ...FIRST, 'isolation.process': 'yes', [LEVEL_LABEL]: level },
      },
    ),
    ...replica.propose(jobPrincipal({ id: jobId(1), attempt: 1 }), [
      submit(3, { spec: { parent: jobId(1), ...SMALL, ...TEST_JOB } }),
    ]),
    ...replica.system(assign(3, 1, id)),
  ];
  expect(results.filter(({ ok }) => !ok)).toEqual([]);
  expect(whyNotReusable(replica.job(1))).toBe(expected);
});

it('a child gets the digest that the key of its parent has for a tag', () => {
  expect(family({ image: TAG }, { image: TAG }).replica.job(2).spec.image).toBe(PINNED);
});

it.each([
  ['the job', null],
  ['a user', 'tainted'],
])('a job whose queued child is cancelled by %s is %s', (who, expected) => {
  const { replica } = family({}, {});
  const asParent = jobPrincipal({ id: jobId(1), attempt: 1 });
  const commands = [submit(3, { spec: { parent: jobId(1), ...TEST_JOB } })];
  expect(replica.propose(asParent, commands)).toMatchObject([{ ok: true }]);
  const cancel = { kind: 'cancel', job: jobId(3), mode: 'any' } as const;
  expect(who === 'the job' ? replica.propose(asParent, [cancel]) : replica.local(cancel)).toMatchObject([{ ok: true }]);
  expect(whyNotReusable(replica.job(1))).toBe(expected);
});

it.each([
  [{}, null],
  [{ services: [{ image: TAG }] }, 'tainted'],
])('a job that cancels its running child with %j counts as %s', (spec, expected) => {
  const { replica } = family({ image: TAG }, { image: TAG, ...spec });
  replica.propose(jobPrincipal({ id: jobId(1), attempt: 1 }), [{ kind: 'cancel', job: jobId(2), mode: 'any' }]);
  expect(whyNotReusable(replica.job(1))).toBeNull();
  replica.system(ended(2, 1, ending({ outcome: 'cancelled' })));
  expect(whyNotReusable(replica.job(1))).toBe(expected);
});

it('a child that succeeds after a failed attempt taints a job', () => {
  const { replica } = family({}, { retry: { max: 1, on: ['failed'], backoff: { initial: '0s' } } });
  replica.system(ended(2, 1, FAILED), assign(2, 2, R2), ended(2, 2));
  expect(replica.job(2).state).toBe('succeeded');
  expect(whyNotReusable(replica.job(1))).toBe('tainted');
});

it.each([
  ['as its child', { parent: jobId(1) }],
  ['to its group', { group: groupId(1) }],
])('a job that a user submits %s taints a job', (_, spec) => {
  const { replica } = family({}, {});
  const asParent = jobPrincipal({ id: jobId(1), attempt: 1 });
  const own = submit(3, { spec: { parent: jobId(1), group: groupId(1), ...TEST_JOB } });
  expect(replica.propose(asParent, [createGroup(1), own])).toMatchObject([{ ok: true }, { ok: true }]);
  expect(whyNotReusable(replica.job(1))).toBeNull();
  expect(replica.local(submit(4, { spec }))).toMatchObject([{ ok: true }]);
  expect(whyNotReusable(replica.job(1))).toBe('tainted');
});

it.each([
  ['before', null],
  ['after', 'tainted'],
])('a job whose child ends %s it is %s', (order, expected) => {
  const { replica } = family({}, {});
  const ends = [ended(2, 1), ended(1, 1)];
  replica.system(...(order === 'before' ? ends : ends.toReversed()));
  expect(replica.job(1).state).toBe('succeeded');
  expect(whyNotReusable(replica.job(1))).toBe(expected);
});

it('a job gets no child before its look-up', () => {
  const { replica } = family({}, {});
  replica.local(submit(3, { spec: { reuse: {} } }));
  expect(replica.local(submit(4, { spec: { parent: jobId(3) } }))).toMatchObject([{ ok: false, code: 'wrongState' }]);
});

it.each([
  [updateTestRun('a', 1, { result: 'passed' }), null],
  [updateTestRun('a', 1, { result: 'failed' }), null],
  [updateTestRun('a', 1, { result: 'incomplete' }), 'tainted'],
  [updateTestRun('a', 1, { result: 'interrupted' }), 'tainted'],
  [{ kind: 'cancelTestRun', id: 'a' } as const, 'tainted'],
])('a test run without a verdict taints its job (%#)', (end, expected) => {
  const { replica } = family({}, {});
  const create = createTestRun('a', { job: { id: jobId(1), attempt: 1 } });
  expect(replica.local(create, end)).toMatchObject([{ ok: true }, { ok: true }]);
  expect(whyNotReusable(replica.job(1))).toBe(expected);
});

it.each([
  ['passed', null],
  [null, 'tainted'],
] as const)('a job that ends while the result of its test run is %s counts as %s', (result, expected) => {
  const { replica } = family({}, {});
  replica.system(ended(2, 1));
  replica.local(createTestRun('a', { job: { id: jobId(1), attempt: 1 } }), updateTestRun('a', 1, { result }));
  replica.system(ended(1, 1));
  expect(replica.job(1)).toMatchObject({ state: 'succeeded' });
  expect(whyNotReusable(replica.job(1))).toBe(expected);
});

it('a job that waits for one of another token is tainted', () => {
  const { replica } = family({}, {});
  expect(replica.local(submit(3, { spec: { awaitedBy: jobId(1), ...TEST_JOB } }))).toMatchObject([{ ok: true }]);
  expect(whyNotReusable(replica.job(1))).toBe('tainted');
});

it('a grandchild taints a job', () => {
  const { replica, submitChild } = family({}, {});
  submitChild(2, {});
  expect(whyNotReusable(replica.job(1))).toBe('tainted');
});

it('a job records each need of its children once', () => {
  const constraints = ['role == big'];
  const { replica } = family({}, { constraints }, { role: 'big' });
  replica.reload();
  expect(replica.job(1).reuse).toMatchObject({ children: [{ constraints, ...SMALL }] });
});
