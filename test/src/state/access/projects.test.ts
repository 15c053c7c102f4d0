import { describe, expect, it } from 'vitest';
import { jobPrincipal } from '../../../../src/access/auth.ts';
import type { FinalJob } from '../../../../src/jobs/job.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { DEFAULT_PROJECT } from '../../../../src/projects/project-settings.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  assign,
  bearer,
  createSchedule,
  createToken,
  ended,
  FAILED,
  I1,
  jobId,
  R1,
  register,
  setProject,
  submit,
  TestReplica,
} from '../../builders.ts';

const DONE = { ok: true };
const refused = (code: string) => expect.objectContaining({ ok: false, code });
const NONE = DEFAULT_PROJECT.limits;

function founded(): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  return replica;
}

describe('a project', () => {
  it('keeps omitted settings, and has the defaults after its settings are deleted', () => {
    const replica = founded();
    replica.local(setProject('team-a', { weight: 3, limits: { queued: 5 } }));
    replica.local(setProject('team-a', { limits: { cpuMilli: 2000 } }));
    replica.reload();
    const limits = { ...NONE, queued: 5, cpuMilli: 2000 };
    expect(replica.state.projects.get('team-a')).toEqual({ weight: 3, limits, index: replica.index });
    const nothing = { kind: 'deleteProject', name: 'other' } as const;
    expect(replica.local({ kind: 'deleteProject', name: 'team-a' }, nothing)).toEqual([DONE, DONE]);
    expect(replica.disk.get('project team-a')?.value).toBe(null);
  });

  it.each([
    { weight: 0 },
    { weight: LIMITS.projectWeightMax + 1 },
    { limits: { queued: -1 } },
    { limits: { gpu: 1 } },
    { limits: null },
    { colour: 'red' },
  ])('is not set to %j', (change) => {
    const replica = founded();
    expect(replica.local(setProject('p', change as never))).toEqual([refused('invalidRequest')]);
  });

  it('can be changed only with the scope cluster:write', () => {
    const replica = new TestReplica();
    replica.system(
      { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
      { kind: 'raiseLevel', level: 2 },
      createToken('jobs', ['jobs:read', 'jobs:write']),
      createToken('cluster', ['cluster:write']),
    );
    expect(replica.propose(bearer('jobs'), [setProject('p', { weight: 2 })])).toEqual([refused('forbidden')]);
    expect(replica.propose(bearer('cluster'), [setProject('p', { weight: 2 })])).toEqual([DONE]);
  });

  it('counts for names with any number of levels, but has at most eight itself', () => {
    const replica = founded();
    const eight = 'a/b/c/d/e/f/g/h';
    const limits = { queued: 0 };
    expect(replica.local(setProject(`${eight}/i`, { limits }))).toEqual([refused('invalidRequest')]);
    replica.local(submit(1, { spec: { project: `${eight}/i/j/k` } }));
    // Each level is an account in memory.
    expect(replica.state.projectUse.accounts.size).toBe(9);
    replica.local(setProject(eight, { limits }));
    expect(replica.local(submit(2, { spec: { project: `${eight}/i/j/k` } }))).toEqual([refused('queueFull')]);
  });

  it('uses what its jobs and those below it use, in all queues', () => {
    const replica = founded();
    replica.system(register(R1, I1));
    const placement = { runner: R1, incarnation: I1 };
    replica.local(
      submit(1, { spec: { project: 'team-a', resources: { cpu: 1 } }, placement }),
      submit(2, { spec: { project: 'team-a/web', queue: 'other', resources: { cpu: 2 } }, placement }),
      submit(3, { spec: { project: 'team-a/web', dependsOn: [{ job: jobId(1) }] } }),
      submit(4, { spec: { project: 'team-ab' } }),
    );
    const { accounts } = replica.state.projectUse;
    expect(accounts.get('team-a')).toMatchObject({ queued: 1, use: { running: 2, taken: { cpuMilli: 3000 } } });
    expect(accounts.get('team-a/web')).toMatchObject({ queued: 1, use: { running: 1, taken: { cpuMilli: 2000 } } });
  });
});

describe('the limit of queued jobs of a project', () => {
  const message = 'the project team-a has reached its limit of queued jobs: 2 (queued)';
  const full = { ok: false, code: 'queueFull', message, limit: { name: 'queued', value: 2 } };
  const inTeam = (n: number, project = 'team-a') => submit(n, { spec: { project } });

  it('refuses further jobs in it or below it until a job starts or ends', () => {
    const replica = founded();
    replica.system(register(R1, I1));
    replica.local(setProject('team-a', { limits: { queued: 2 } }), setProject('team-a/web', { limits: { queued: 1 } }));
    const waiting = submit(1, { spec: { project: 'team-a/web', notBefore: '2040-01-01T00:00:00Z' } });
    expect(replica.local(waiting, inTeam(2, 'team-a/web'), inTeam(3))).toEqual([
      { ok: true, job: jobId(1) },
      expect.objectContaining({
        code: 'queueFull',
        message: expect.stringContaining('team-a/web has reached its limit'),
      }),
      { ok: true, job: jobId(3) },
    ]);
    expect(replica.local(inTeam(4), inTeam(4, 'team-a/x'), inTeam(5, 'team-ab'))).toEqual([
      full,
      full,
      { ok: true, job: jobId(5) },
    ]);
    replica.system(assign(3, 1));
    expect(replica.local(inTeam(4))).toEqual([{ ok: true, job: jobId(4) }]);
    // What the cluster itself queues again is never refused.
    replica.system({ kind: 'loseRunner', runner: R1, incarnation: I1 });
    expect(replica.state.projectUse.accounts.get('team-a')?.queued).toBe(3);
  });

  it('applies to retries, schedules and children', () => {
    const replica = founded();
    replica.system(register(R1, I1));
    replica.local(inTeam(1), inTeam(2), createSchedule('nightly', { spec: { command: ['true'], project: 'team-a' } }));
    replica.system(assign(1, 1), ended(1, 1, FAILED), assign(2, 1));
    replica.local(setProject('team-a', { limits: { queued: 0 } }));
    const none = expect.objectContaining({
      code: 'queueFull',
      message: expect.stringContaining('team-a has reached its limit'),
    });
    const retry: Command = { kind: 'retry', job: jobId(1), record: replica.job(1) as FinalJob };
    expect(replica.local(retry, { kind: 'triggerSchedule', name: 'nightly', job: jobId(3) })).toEqual([none, none]);
    const child = submit(4, { spec: { project: 'team-a', parent: jobId(2) } });
    expect(replica.propose(jobPrincipal({ id: jobId(2), attempt: 1 }), [child])).toEqual([none]);
  });
});
