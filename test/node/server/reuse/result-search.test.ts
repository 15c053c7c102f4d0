import { expect, it } from 'vitest';
import { isWorthWaiting, ResultSearch } from '../../../../node/server/reuse/result-search.ts';
import type { Job } from '../../../../src/jobs/job.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import { I1, R1, R2, register, submit, TestReplica } from '../../../src/builders.ts';
import { resultKey, sourceAttempt } from '../../../src/reuse-builders.ts';

it.each([
  ['ready', 'small', undefined, { kind: 'hit' }],
  ['ready', 'small', { priority: 5 }, { kind: 'miss', miss: { cause: 'otherLimits' } }],
  ['ready', null, { priority: 5 }, { kind: 'miss', miss: { cause: 'otherLimits' } }],
  ['ready', 'big', undefined, { kind: 'miss', miss: { cause: 'otherSystem' } }],
  ['ready', 'missing', undefined, { kind: 'miss', miss: { cause: 'otherSystem' } }],
  ['draining', 'small', undefined, { kind: 'miss', miss: { cause: 'otherSystem' } }],
] as const)(
  'the only machine with the platform of a result is %s and small, and children need a %s one and had the limits %j',
  async (state, role, limits, outcome) => {
    const replica = TestReplica.founded();
    replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
    replica.system(register(R1, I1, undefined, { os: 'linux', arch: 'amd64', role: 'small' }));
    replica.system(register(R2, I1, undefined, { os: 'linux', arch: 'arm64', role: 'big' }));
    replica.local(submit(1, { spec: { reuse: { system: 'test' } } }));
    replica.state.runners.set(R1, { ...replica.state.runners.get(R1)!, state });

    const key = resultKey();
    const attempt = { ...sourceAttempt(), system: 'linux/amd64', silent: true };
    const reuse = {
      kind: 'miss',
      miss: { cause: 'new' },
      key,
      children: role === null ? [] : [{ constraints: [`role == ${role}`] }],
    };
    const earlier = {
      ...replica.job(1),
      state: 'succeeded',
      finalAt: 0,
      reuse,
      limits,
      past: [attempt],
    } as unknown as Job;
    const search = new ResultSearch({
      replica,
      runs: { withKey: async () => ({ job: earlier, key }) },
      jobs: { findWholeLog: async () => null },
      content: { keepResult: async () => true },
      startedAt: 0,
      now: () => 0,
      sleep: async () => {},
    });
    expect(await search.find(replica.job(1), key)).toMatchObject(outcome);
  },
);

it.each([
  [{}, true],
  [{ resourceGroup: 'staging' }, false],
])('a job with %j waits for an equal one that is queued: %s', (spec, expected) => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  replica.local(submit(1), submit(2, { spec }));
  expect(isWorthWaiting(replica.job(2), replica.job(1))).toBe(expected);
});
