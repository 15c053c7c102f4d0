import { expect, it } from 'vitest';
import { toJobView } from '../../../../src/api/views/job-view.ts';
import { compactJob } from '../../../../src/jobs/compact-job.ts';
import type { FinalJob } from '../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import {
  amounts,
  assign,
  ended,
  ending,
  FAILED,
  I1,
  jobId,
  R1,
  register,
  setProject,
  setQueue,
  submit,
  TestReplica,
} from '../../builders.ts';

const MIB = 2 ** 20;
const KILLED = ending({ outcome: 'failed', exitCode: 137, reason: 'outOfMemory: it used too much' });

function withJob(spec: Partial<JobSpec>): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 }, register(R1, I1, amounts({ memoryBytes: 4096 * MIB })));
  expect(replica.local(submit(1, { spec: { resources: { memory: '256MiB' }, ...spec } }))).toMatchObject([
    { ok: true },
  ]);
  return replica;
}

/** Lets the job run out of memory until it is final, and returns the MiB that each attempt has requested. */
function exhaust(replica: TestReplica): number[] {
  const requests: number[] = [];
  while (replica.job(1).state === 'queued') {
    const { plan, past } = replica.job(1);
    expect(compactJob(replica.job(1)).plan).toEqual(plan);
    requests.push(plan.demand.memoryBytes / MIB);
    replica.system(assign(1, past.length + 1), ended(1, past.length + 1, KILLED));
    replica.reload();
  }
  return requests;
}

it.each([
  [{ retry: { maxMemory: '1536MiB' } }, [256, 512, 1024, 1536], 'no more memory: its maximum is 1536MiB'],
  [{ retry: { maxMemory: '2GiB' }, limits: { memory: '1GiB' } }, [256, 2048], 'its maximum is 2GiB'],
  [
    { retry: { maxMemory: '1TiB' }, resources: { memory: '2GiB' } },
    [2048, 4096],
    'no more memory: none of the 1 runners',
  ],
  [{ retry: { maxMemory: '1GiB' }, resources: {} }, [0], 'it requests none'],
  [{}, [256], /too much$/],
])('a job with %j gets %j', (spec, requests, reason) => {
  const replica = withJob(spec);
  expect(exhaust(replica)).toEqual(requests);
  expect(replica.job(1)).toMatchObject({ state: 'failed', reason: expect.stringMatching(reason) });
});

it.each([
  [undefined, [256, 512, 1024]],
  [{ maxMemory: '512MiB' }, [256, 512]],
  ['never', [256]],
] as const)('in a queue with a maximum, a job with the retry %j gets %j', (retry, requests) => {
  const replica = withJob(retry === undefined ? {} : { retry });
  replica.local(setQueue('default', { retryMemoryBytes: 1024 * MIB }), setQueue('default', { weight: 2 }));
  expect(exhaust(replica)).toEqual(requests);
});

it.each([
  [{}, { state: 'succeeded' }],
  [{ labels: { 'quorate.declared-size': 'true' } }, { state: 'failed', past: [{ exitCode: null, signal: 'SIGKILL' }] }],
  [{ retry: { maxMemory: '1GiB' } }, { state: 'queued', past: [{ nextMemoryBytes: 512 * MIB }] }],
])('a job with %j that exits with 0 after a subprocess ran out of memory becomes %j', (spec, job) => {
  const replica = withJob(spec);
  replica.system(assign(1, 1), ended(1, 1, { ...KILLED, outcome: 'succeeded', exitCode: 0 }));
  expect(replica.job(1)).toMatchObject(job);
});

it('a job that fails because a subprocess ran out of memory keeps no outputs', () => {
  const replica = withJob({ labels: { 'quorate.declared-size': 'true' }, outputs: ['out'] });
  const outputs = { rootDigest: `sha256:${'a'.repeat(64)}`, entries: 1, bytes: 1 };
  replica.system(assign(1, 1), ended(1, 1, { ...KILLED, outcome: 'succeeded', exitCode: 0, outputs }));
  expect(replica.job(1).state).toBe('failed');
  expect(replica.job(1).past[0]).not.toHaveProperty('outputs');
});

it("a queue's maximum repeats no deployment", () => {
  const replica = withJob({ labels: { environment: 'production' } });
  replica.local(setQueue('default', { retryMemoryBytes: 1024 * MIB }));
  expect(exhaust(replica)).toEqual([256]);
});

it.each(['parent', 'awaitedBy'])("a queue's maximum repeats no job whose %s deploys, but lets it fail", (field) => {
  const replica = withJob({ labels: { environment: 'production' } });
  replica.local(setQueue('default', { retryMemoryBytes: 1024 * MIB }));
  replica.system(assign(1, 1));
  replica.local(submit(2, { spec: { [field]: jobId(1), resources: { memory: '256MiB' } } }));
  replica.system(assign(2, 1), ended(2, 1, { ...KILLED, outcome: 'succeeded', exitCode: 0 }));
  replica.reload();
  expect(toJobView(replica.job(2))).toMatchObject({
    state: 'failed',
    reason: expect.stringContaining('repeats no part of a deployment'),
    deploymentAbove: 'production',
  });
});

it('a job gets no more than its project may use, instead of waiting for ever', () => {
  const replica = withJob({ retry: { maxMemory: '4GiB' } });
  replica.local(setProject('default', { limits: { memoryBytes: 600 * MIB } }));
  expect(exhaust(replica)).toEqual([256, 512]);
  expect((replica.job(1) as FinalJob).reason).toContain('the project default may use at most');
});

it('a retry with more memory uses none of the other retries, and later attempts keep the memory', () => {
  const replica = withJob({ retry: { max: 1, maxMemory: '1GiB', backoff: { initial: '0s' } } });
  replica.system(assign(1, 1), ended(1, 1, KILLED), ended(1, 1, KILLED), assign(1, 2), ended(1, 2, FAILED));
  replica.system(assign(1, 3), ended(1, 3, FAILED));
  const record = replica.job(1) as FinalJob;
  expect(toJobView(record).attempts.map(({ raisedMemoryBytes }) => raisedMemoryBytes)).toEqual([
    undefined,
    512 * MIB,
    512 * MIB,
  ]);
  replica.local({ kind: 'retry', job: jobId(1), record });
  expect(exhaust(replica)).toEqual([512, 1024]);
});
