import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../src/base/limits.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { DeadlockWatch, PATIENCE_MS } from '../../../src/scheduling/deadlock-watch.ts';
import { checkPoolFile, toPoolSettings } from '../../../src/pools/settings.ts';
import { explainJobState } from '../../../src/scheduling/explain.ts';
import { jobsForHosted } from '../../../src/scheduling/jobs-for-hosted.ts';
import { isAllBlockedByParents } from '../../../src/scheduling/parents.ts';
import { scheduleRound } from '../../../src/scheduling/place.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { isLive } from '../../../src/state/tables/state.ts';
import {
  amounts,
  assign,
  bearer,
  createGroup,
  createToken,
  ended,
  groupId,
  I1,
  jobId,
  R1,
  R2,
  register,
  registerHosted,
  setProject,
  setQueue,
  submit,
  TestReplica,
} from '../builders.ts';

const GIB = 2 ** 30;
const job = (n: number, spec: Partial<JobSpec> = {}) => submit(n, { spec });
const nested = (n: number, waiter: number, spec: Partial<JobSpec> = {}) =>
  job(n, { awaitedBy: jobId(waiter), ...spec });
const loan = (n: number, borrowsAt: number) => ({ ...assign(n, 1), borrowsAt }) as Command;
const on = (host: number) => ({ constraints: [`host == ${host}`] });

/** Runners with these processors and 8 GiB each. */
function clusterOf(...cpus: number[]): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 3 });
  for (const [at, cpu] of cpus.entries())
    replica.system(register(at === 0 ? R1 : R2, I1, amounts({ cpuMilli: cpu * 1000 }), { host: `${at + 1}` }));
  return replica;
}

/** Applies the commands and lets the leader schedule. @returns the numbers of all live jobs */
function play(replica: TestReplica, ...commands: Command[]): number[] {
  for (const command of commands) {
    const [result] = command.kind === 'ended' ? replica.system(command) : replica.local(command);
    expect(result).toMatchObject({ ok: true });
  }
  for (;;) {
    const round = scheduleRound(replica.state, { limit: 100, random: () => 0.5 }).commands;
    if (round.length === 0) break;
    expect(replica.system(...round).filter(({ ok }) => !ok)).toEqual([]);
  }
  const live = [...replica.state.jobs.values()].filter(isLive);
  return live.map(({ id }) => Number(id.slice(-12))).toSorted((a, b) => a - b);
}

describe('lending', () => {
  it('runs three levels on one processor, one job of each at a time', () => {
    const replica = clusterOf(1);
    expect(play(replica, job(1), job(2))).toEqual([1]);
    expect(play(replica, nested(3, 1), nested(4, 1))).toEqual([1, 3]);
    expect(play(replica, job(5, { parent: jobId(3) }))).toEqual([1, 3, 5]);
    expect(explainJobState(replica.state, jobId(1))).toMatchObject({ lendsTo: 2 });
    replica.reload();
    expect(play(replica, ended(5, 1), ended(3, 1))).toEqual([1, 4]);
    expect(play(replica, ended(4, 1))).toEqual([1]);
  });

  it('adds up what several parents lend, also for children of other machines', () => {
    const replica = clusterOf(1, 1);
    const half = { resources: { cpu: 0.5 }, ...on(1) };
    play(replica, job(1, half), job(2, half), job(3, on(2)));
    expect(play(replica, nested(4, 3, on(1)), nested(5, 1, on(1)))).toEqual([1, 2, 3]);
    expect(play(replica, nested(6, 2, on(2)))).toEqual([1, 2, 3, 4, 6]);
  });

  it('starts nothing else on processors that are still borrowed when their lender ends', () => {
    const replica = clusterOf(1);
    play(replica, job(1), job(2));
    play(replica, nested(3, 1), nested(4, 1));
    expect(play(replica, ended(1, 1))).toEqual([3]);
    expect(replica.system(loan(4, 1))).toMatchObject([{ code: 'conflict' }]);
  });

  it('does not keep out jobs without processors', () => {
    const replica = clusterOf(1);
    play(replica, job(1));
    play(replica, nested(2, 1));
    expect(play(replica, job(3, { resources: { cpu: 0 } }))).toEqual([1, 2, 3]);
  });

  it.each([
    ['the jobs of a queue', setQueue('default', { limits: { running: 1 } })],
    ['the processors of a project in a queue', setQueue('default', { projectLimits: { cpuMilli: 1000 } })],
    ['the processors of a project', setProject('default', { limits: { cpuMilli: 1000 } })],
  ])('passes on the place within the limit of %s', (_, limit) => {
    const replica = clusterOf(8);
    play(replica, limit, job(1), job(2));
    expect(play(replica, nested(3, 1), nested(4, 1))).toEqual([1, 3]);
    expect(replica.system(loan(4, 1))).toMatchObject([{ code: 'conflict' }]);
  });

  it('passes on the permit of a group', () => {
    const replica = clusterOf(8);
    const group = groupId(1);
    play(replica, createGroup(1, { maxRunning: 1 }), job(1, { group }), job(2, { group }));
    expect(play(replica, nested(3, 1, { group }), nested(4, 1, { group }))).toEqual([1, 3]);
    expect(replica.system({ kind: 'lendPermit', job: jobId(4) })).toMatchObject([{ code: 'conflict' }]);
  });

  it('serves the team with the smaller share first', () => {
    const replica = clusterOf(3);
    play(replica, job(1, { project: 'a', resources: { cpu: 2 } }), job(2, { project: 'b' }));
    const many = [3, 4, 5].map((n) => nested(n, 1, { project: 'a' }));
    expect(play(replica, ...many, nested(6, 2, { project: 'b' }))).toEqual([1, 2, 3, 4, 6]);
  });

  it('lets a drain finish, and prefers other runners meanwhile', () => {
    const replica = clusterOf(1, 1);
    play(replica, job(1, on(1)));
    play(replica, { kind: 'drainRunner', runner: R1, mode: 'drain' });
    expect(play(replica, nested(2, 1), job(3))).toEqual([1, 2]);
    expect(replica.job(2)).toMatchObject({ current: { runner: R2 } });
    expect(play(replica, nested(4, 1, on(1)))).toEqual([1, 2, 4]);
  });

  it('passes a reservation for a large job that waits for the lender', () => {
    const replica = clusterOf(2);
    play(replica, job(1), job(2, { resources: { cpu: 2 } }));
    replica.pass(61_000);
    expect(play(replica, job(3))).toEqual([1]);
    expect(play(replica, nested(4, 1))).toEqual([1, 4]);
  });

  it('works at hosted runners', () => {
    const replica = clusterOf();
    replica.system(registerHosted(R1, { resources: 'counted' }, {}));
    replica.local(job(1, { resources: { cpu: 4 } }), nested(2, 1));
    replica.system(assign(1, 1));
    expect(jobsForHosted(replica.state, R1, { random: () => 0, limit: 1 })).toEqual([loan(2, 1)]);
    expect(replica.system(loan(2, 1))).toEqual([{ ok: true }]);
  });

  it('never preempts a job that waits for the new one', () => {
    const replica = clusterOf(1);
    const large = { resources: { memory: 6 * GIB } };
    play(replica, setQueue('default', { preemption: 'requeue' }), job(1, large));
    play(replica, nested(2, 1));
    play(replica, nested(3, 2, { ...large, priority: 90 }));
    expect(replica.job(1)).not.toHaveProperty('preempt');
  });

  it('does not happen below level 3', () => {
    const replica = TestReplica.withRunner();
    play(replica, job(1, { resources: { cpu: 4 } }));
    expect(play(replica, job(2, { parent: jobId(1) }))).toEqual([1]);
    expect(replica.system(loan(2, 1))).toMatchObject([{ code: 'needsUpgrade' }]);
    expect(replica.local(nested(3, 1))).toMatchObject([{ code: 'needsUpgrade' }]);
    expect(explainJobState(replica.state, jobId(1))).not.toHaveProperty('lendsTo');
  });
});

describe('awaitedBy', () => {
  it('is ignored for a job that has ended, and counts for the depth otherwise', () => {
    const replica = clusterOf();
    replica.local(nested(1, 99));
    expect(replica.job(1).depth).toBe(0);
    for (let n = 1; n <= LIMITS.childDepth; n += 1) replica.local(nested(n + 1, n));
    expect(replica.local(nested(50, LIMITS.childDepth + 1))).toMatchObject([
      { code: 'childLimit', field: 'awaitedBy' },
    ]);
  });

  it('needs the right to submit in the project of the waiting job', () => {
    const replica = clusterOf();
    const grants = [{ projects: ['a'], scopes: ['jobs:write'] }];
    replica.local({ ...createToken('t', []), grants } as Command, job(1, { project: 'a' }), job(2, { project: 'b' }));
    expect(
      replica.propose(bearer('t'), [nested(3, 1, { project: 'a' }), nested(4, 2, { project: 'a' })]),
    ).toMatchObject([{ ok: true }, { code: 'forbidden', field: 'awaitedBy' }]);
  });

  it('is refused for a job that could start only after the waiting one', () => {
    const replica = clusterOf();
    replica.local(job(1, { resourceGroup: 'deploy' }), nested(2, 1));
    expect(
      replica.local(nested(3, 2, { resourceGroup: 'deploy' }), nested(4, 2, { dependsOn: [{ job: jobId(1) }] })),
    ).toMatchObject([
      { code: 'infeasible', field: 'resourceGroup' },
      { code: 'infeasible', field: 'dependsOn' },
    ]);
  });
});

describe('what cannot be lent', () => {
  const large = { resources: { cpu: 0.1, memory: 6 * GIB } };

  it('is explained, and ends the nested job after a while', () => {
    const replica = clusterOf(1);
    const watch = new DeadlockWatch();
    play(replica, job(1, large));
    play(replica, nested(2, 1, large));
    const why = `it needs memory, but the jobs in the way wait for nested jobs that cannot start: ${jobId(1)}`;
    expect(explainJobState(replica.state, jobId(2))).toMatchObject({ deadlock: why });
    expect(isAllBlockedByParents(replica.state)).toBe(true);
    expect(watch.review(replica.state, 0)).toEqual([]);
    expect(watch.review(replica.state, PATIENCE_MS - 1)).toEqual([]);
    replica.system(...watch.review(replica.state, PATIENCE_MS));
    expect(replica.job(2)).toMatchObject({ state: 'expired', reason: `deadlock: ${why}` });
  });

  it.each(['own', 'project'] as const)('is waited for by a child until its parent ends (access %s)', (access) => {
    const replica = clusterOf(1);
    const watch = new DeadlockWatch();
    play(replica, job(1, { ...large, access }));
    play(replica, job(2, { ...large, parent: jobId(1) }));
    expect(explainJobState(replica.state, jobId(2))).toHaveProperty('deadlock');
    expect(watch.review(replica.state, 0)).toEqual([]);
    expect(watch.review(replica.state, 1e12)).toEqual([]);
    expect(play(replica, ended(1, 1))).toEqual([2]);
  });

  it('is no deadlock while another runner could take the job', () => {
    const replica = clusterOf(1, 1);
    play(replica, job(1, large), job(2, large));
    play(replica, nested(3, 1, large));
    expect(explainJobState(replica.state, jobId(3))).not.toHaveProperty('deadlock');
  });

  it('is no deadlock while a pool could add a machine for the job', () => {
    const replica = clusterOf(1);
    play(replica, job(1, large));
    play(replica, nested(2, 1, large));
    const settings = toPoolSettings(
      checkPoolFile({ driver: { kind: 'slurm' }, machine: { cpu: 1, memory: '8GiB' }, max: 1 }),
    );
    replica.state.pools.set('a', {
      name: 'a',
      settings,
      revision: 1,
      state: 'paused',
      manager: null,
      problem: null,
      startMs: null,
    });
    expect(explainJobState(replica.state, jobId(2))).not.toHaveProperty('deadlock');
  });

  it('ends the jobs of one lender in a cycle, and none of a lender that only waits behind it', () => {
    const replica = clusterOf(4);
    const watch = new DeadlockWatch();
    play(replica, job(1, { resourceGroup: 'x' }), job(2, { resourceGroup: 'y' }), job(3));
    play(replica, nested(6, 3, { resourceGroup: 'x' }), nested(4, 1, { resourceGroup: 'y' }));
    play(replica, nested(5, 2, { resourceGroup: 'x' }));
    watch.review(replica.state, 0);
    const commands = watch.review(replica.state, PATIENCE_MS);
    expect(commands).toMatchObject([{ job: jobId(5), reason: expect.stringMatching(/needs the resource group x/) }]);
    replica.system(...commands);
    expect(watch.review(replica.state, 2 * PATIENCE_MS)).toEqual([]);
  });

  it('does not include the processors for a queued job that holds the resource group of a nested one', () => {
    const replica = clusterOf(1);
    play(replica, job(1), job(2, { resourceGroup: 'deploy' }));
    expect(play(replica, nested(3, 1, { resourceGroup: 'deploy' }))).toEqual([1]);
    replica.system(...new DeadlockWatch().review(replica.state, 0));
    expect(play(replica)).toEqual([1, 2]);
    expect(play(replica, ended(2, 1))).toEqual([1, 3]);
  });
});
