import { describe, expect, it } from 'vitest';
import { ROLES } from '../../../../src/access/grants.ts';
import { toJobView } from '../../../../src/api/views/job-view.ts';
import type { FinalJob } from '../../../../src/jobs/job.ts';
import { whyNotReusable } from '../../../../src/jobs/reusable-job.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { isReplaced } from '../../../../src/state/tables/replaced-results.ts';
import { secretsVersionOf } from '../../../../src/state/jobs/result-keys.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import {
  assign,
  bearer,
  cancel,
  createToken,
  ended,
  ending,
  FAILED,
  I1,
  jobId,
  R1,
  register,
  setQueue,
  submit,
  TestReplica,
} from '../../builders.ts';
import { resultKey, sourceAttempt } from '../../reuse-builders.ts';

const setSecret = (sealed: string): Command => ({ kind: 'setSecret', project: 'default', name: 'TOKEN', sealed });

/** A cluster whose job 1 waits for its look-up, and the commands with which the leader would end that. */
function waiting(spec: Partial<JobSpec> = {}) {
  const replica = TestReplica.withRunner();
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  replica.local(setSecret('first'));
  const placement = { runner: R1, incarnation: I1 };
  replica.local(submit(1, { spec: { reuse: { system: 'test' }, secrets: ['TOKEN'], ...spec }, placement }));
  const key = resultKey({ readAt: replica.index, secretsVersion: secretsVersionOf(replica.state, replica.job(1)) });
  const named = { job: jobId(1), index: replica.job(1).index, key };
  const hit: Command = {
    kind: 'reuseResult',
    ...named,
    source: jobId(9),
    attempt: sourceAttempt(),
    log: null,
    ranMs: 7,
  };
  const miss: Command = { kind: 'missResult', ...named, miss: { cause: 'new' } };
  return { replica, hit, miss, key };
}

describe('a job that asks for reuse', () => {
  it('waits for its look-up although a runner is free, in a form that released clients know', () => {
    const { replica } = waiting();
    replica.reload();
    expect(toJobView(replica.job(1))).toMatchObject({ state: 'waiting', waitsFor: { why: 'dependencies' } });
  });

  it.each(['hit', 'miss'] as const)(
    'is looked up only in its turn, and keeps that until its %s has ended',
    (outcome) => {
      const { replica, ...commands } = waiting({ resourceGroup: 'staging' });
      replica.local(submit(2, { spec: { reuse: {}, resourceGroup: 'staging' } }));
      replica.reload();
      expect(replica.job(1)).toMatchObject({ why: 'reuse' });
      expect(replica.job(2)).toMatchObject({ why: 'resourceGroup' });
      replica.system(commands[outcome]);
      if (outcome === 'miss') {
        expect(replica.job(1).state).toBe('queued');
        expect(replica.job(2)).toMatchObject({ why: 'resourceGroup' });
        replica.system(assign(1, 1), ended(1, 1));
      }
      expect(replica.job(2)).toMatchObject({ why: 'reuse' });
    },
  );

  it.each([
    [null, null],
    [500, 'tainted'],
  ])('whose submitter has a token that ends after %s ms counts as %s', (lifetime, expected) => {
    const { replica } = waiting();
    replica.local(createToken('dev', ROLES.submitter, lifetime && replica.at + lifetime));
    replica.propose(bearer('dev'), [submit(2, { spec: { reuse: { system: 'test' }, access: 'project' } })]);
    const key = resultKey({ readAt: replica.index, secretsVersion: secretsVersionOf(replica.state, replica.job(2)) });
    const miss = {
      kind: 'missResult',
      job: jobId(2),
      index: replica.job(2).index,
      key,
      miss: { cause: 'new' },
    } as const;
    replica.system(miss, assign(2, 1));
    replica.at += 1000;
    replica.system(ended(2, 1));
    expect(replica.job(2).state).toBe('succeeded');
    expect(whyNotReusable(replica.job(2))).toBe(expected);
  });

  it.each([
    ['its stdout is incomplete, because this machine could not store it: ENOSPC', 'tainted'],
    ['the image app has fields without effect: Volumes', null],
    ['one of its services failed or was not ready', 'tainted'],
    ['the image app has fields without effect: Volumes; its machine could not enforce its limits: memory', 'tainted'],
  ])('and succeeds with the note "%s" counts as %s', (reason, expected) => {
    const { replica, miss } = waiting();
    replica.system(miss, assign(1, 1), ended(1, 1, ending({ reason })));
    expect(whyNotReusable(replica.job(1))).toBe(expected);
  });

  it('succeeds with the outputs of its source, and releases the jobs that wait for it', () => {
    const { replica, hit } = waiting();
    replica.local(submit(2, { spec: { dependsOn: [{ job: jobId(1) }] } }));
    expect(replica.system(hit, hit)).toMatchObject([{ ok: true }, { ok: false }]);
    const { outputs } = sourceAttempt();
    expect(replica.job(1)).toMatchObject({ state: 'succeeded', past: [{ attempt: 1, outputs, usage: null }] });
    expect(replica.job(2).state).toBe('queued');
  });

  it.each([
    ['it was cancelled', cancel(1)],
    ['a secret has changed', setSecret('second')],
    ['the results were discarded', { kind: 'discardBuildCache', project: 'default' } as const],
  ])('gets no late hit after %s', (_, change) => {
    const { replica, hit } = waiting();
    expect(replica.local(change)).toMatchObject([{ ok: true }]);
    expect(replica.system(hit)).toMatchObject([{ ok: false }]);
  });

  it.each([
    [null, []],
    ['tainted', [setSecret('second')]],
    ['tainted', [setQueue('default', { memory: 'reserve' })]],
    ['tainted', [register(R1, I1, undefined, { os: 'linux', arch: 'arm64' })]],
  ])('leaves a result that is %s after %j', (expected, meanwhile) => {
    const { replica, miss } = waiting();
    replica.system(miss, assign(1, 1));
    for (const command of meanwhile)
      expect(command.kind === 'registerRunner' ? replica.system(command) : replica.local(command)).toMatchObject([
        { ok: true },
      ]);
    replica.system(ended(1, 1));
    expect(replica.job(1).state).toBe('succeeded');
    expect(whyNotReusable(replica.job(1))).toBe(expected);
  });

  it.each([
    ['is new', 'new', [], false],
    ['is fresh', 'fresh', [], true],
    ['has failed', 'new', [assign(1, 1), ended(1, 1, FAILED)], true],
  ] as const)('replaces earlier results in the state if it %s', (_, cause, steps, expected) => {
    const { replica, miss, key } = waiting();
    replica.system({ ...miss, miss: { cause } }, ...steps);
    replica.reload();
    const isGone = (some: object) => isReplaced(replica.state, replica.job(1), { ...key, ...some });
    expect(isGone({ readAt: key.readAt - 1 })).toBe(expected);
    expect(isGone({ readAt: replica.index })).toBe(false);
    expect(isGone({ readAt: 0, hash: 'another' })).toBe(false);
  });

  it('is looked up again when a user retries it, but gets no hit', () => {
    const { replica, hit, miss } = waiting();
    replica.system(miss, assign(1, 1), ended(1, 1, FAILED));
    replica.local({ kind: 'retry', job: jobId(1), record: replica.job(1) as FinalJob });
    expect(replica.job(1)).toMatchObject({ state: 'waiting', why: 'reuse' });
    const { index } = replica.job(1);
    expect(replica.system({ ...hit, index }, { ...miss, index })).toMatchObject([{ ok: false }, { ok: true }]);
  });

  it('leaves no result if its log was cut', () => {
    const { replica, miss } = waiting();
    replica.system(miss, assign(1, 1), ended(1, 1, ending({ cut: ['stdout'] })));
    expect(whyNotReusable(replica.job(1))).toBe('tainted');
  });

  it('leaves no result if its machine could not enforce its limits', () => {
    const { replica, miss } = waiting();
    const reason = 'its machine could not enforce its limits: memory';
    replica.system(miss, assign(1, 1), ended(1, 1, ending({ outcome: 'succeeded', exitCode: 0, reason })));
    expect(replica.job(1).state).toBe('succeeded');
    expect(whyNotReusable(replica.job(1))).toBe('tainted');
  });

  it('leaves no result from the attempt after a lost one, which sees another number', () => {
    const { replica, miss } = waiting();
    replica.system(miss, assign(1, 1), ended(1, 1, ending({ outcome: 'lost', exitCode: null })));
    replica.at += 60_000;
    replica.system(assign(1, 2), ended(1, 2));
    expect(replica.job(1).state).toBe('succeeded');
    expect(whyNotReusable(replica.job(1))).toBe('unsuccessful');
  });

  it('leaves no result if a user has retried it after an attempt', () => {
    const { replica, miss } = waiting();
    replica.system(miss, assign(1, 1));
    replica.local(cancel(1));
    replica.system(ended(1, 1, ending({ outcome: 'cancelled' })));
    replica.local({ kind: 'retry', job: jobId(1), record: replica.job(1) as FinalJob });
    replica.system({ ...miss, index: replica.job(1).index }, assign(1, 2), ended(1, 2));
    expect(replica.job(1).state).toBe('succeeded');
    expect(whyNotReusable(replica.job(1))).toBe('unsuccessful');
  });

  it('gets a sandbox, and is refused as a plain process without a system', () => {
    const { replica } = waiting({ reuse: {} });
    expect(replica.job(1).spec.isolation).toBe('sandbox');
    const plain = submit(2, { spec: { reuse: {}, isolation: 'process' } });
    expect(replica.local(plain)).toMatchObject([{ ok: false, field: 'reuse.system' }]);
  });

  it('is refused with a helper, unless it names its system', () => {
    const { replica } = waiting();
    const spec = { image: 'example/app', helper: { before: ['true'] } };
    expect(replica.local(submit(2, { spec: { ...spec, reuse: {} } }))).toMatchObject([
      { ok: false, field: 'reuse.system' },
    ]);
    expect(replica.local(submit(2, { spec: { ...spec, reuse: { system: 'test' } } }))).toMatchObject([{ ok: true }]);
  });

  it('is refused below level 6', () => {
    const replica = TestReplica.withRunner();
    replica.system({ kind: 'raiseLevel', level: 5 });
    expect(replica.local(submit(1, { spec: { reuse: {} } }))).toMatchObject([{ ok: false }]);
  });
});
