import { expect, it } from 'vitest';
import { makeWorkerCredential } from '../../../src/access/worker-credential.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { FinalJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { decideScaling } from '../../../src/pools/decide.ts';
import { explainJobState } from '../../../src/scheduling/explain.ts';
import { scheduleRound } from '../../../src/scheduling/place.ts';
import { buildPoolInput } from '../../../src/scheduling/pool-demand.ts';
import { decodeRecord, encodeRecord } from '../../../src/state/codec.ts';
import type { MachineChange } from '../../../src/state/commands/machines.ts';
import { amounts, ended, ending, I1, jobId, R1, submit, TestReplica } from '../builders.ts';
import { announceEngines, setPool } from '../machine-builders.ts';

const STOPPED = ending({ outcome: 'lost', exitCode: null, reason: 'stopped', causedBy: 'stoppedRunner' });
const credential = (n: number) => makeWorkerCredential(new Uint8Array(32).fill(n));

function withJobs(specs: Partial<JobSpec>[], level = 4) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level }, announceEngines(R1));
  replica.local(setPool({ max: 20 }), ...specs.map((spec, at) => submit(at + 1, { spec })));
  replica.system({ kind: 'setPoolManager', pool: 'ci', node: R1 });
  const manager = replica.state.pools.get('ci')?.manager ?? { node: R1, epoch: 0 };
  const change = (one: MachineChange) =>
    replica.system({ kind: 'changeMachines', pool: 'ci', manager, changes: [one] });
  const at = (n: number) => ({ runner: credential(n).id, incarnation: I1 });
  const jobsAt = (n: number) =>
    [1, 2, 3, 4].filter((job) => replica.state.allocations.get(at(n).runner)?.jobs.has(jobId(job)));
  function place(): void {
    const round = () => scheduleRound(replica.state, { limit: 100, random: () => 0 }).commands;
    for (let left = 5; left > 0 && round().length > 0; left -= 1) replica.system(...round());
    expect(round()).toEqual([]);
  }
  function join(n: number, some = {}): void {
    const labels = { os: 'linux', arch: 'amd64', 'isolation.process': 'yes' };
    change({ kind: 'request', name: `ci-${n}` });
    replica.system(
      { kind: 'admitMachine', machine: `ci-${n}`, hash: credential(n).hash, name: 'host' },
      { kind: 'registerWorker', ...at(n), total: amounts(), labels, ...some },
    );
    place();
  }
  function end(n: number, how: 'crash' | 'planned' | 'unstarted'): void {
    if (how === 'planned')
      replica.system(...jobsAt(n).map((job) => ended(job, replica.job(job).past.length + 1, STOPPED)));
    replica.system({ kind: how === 'crash' ? 'loseRunner' : 'leaveRunner', ...at(n) });
    for (const message of ['Terminating', 'Evicted', 'not stopped yet: denied'])
      change({ kind: 'message', name: `ci-${n}`, message });
    change({ kind: 'stop', name: `ci-${n}` });
    change({ kind: 'forget', name: `ci-${n}` });
    place();
  }
  function endMachines(count: number, how: Parameters<typeof end>[1]): void {
    for (let n = 1; n <= count; n += 1) {
      join(n);
      end(n, how);
    }
  }
  const requested = () => decideScaling(buildPoolInput(replica.state, replica.at)).pools.get('ci')?.request;
  return { replica, join, end, endMachines, place, jobsAt, requested };
}

it.each([
  ['crash', 3, 4],
  ['planned', 3, 4],
  ['planned', 1, 4],
  ['planned', 6, 7],
  ['unstarted', 3, 10],
] as const)("ends a job with the engine's words: %s, lostMax %i, %i attempts", (how, lostMax, attempts) => {
  const { replica, endMachines } = withJobs([{ retry: { lostMax } }]);
  endMachines(12, how);
  expect(replica.job(1).past).toHaveLength(attempts);
  expect(replica.job(1).past[0]?.reason).toMatch(/^[^;]+; the machine ci-1: Evicted$/);
  expect(replica.job(1)).toMatchObject({ state: 'lost', reason: expect.stringMatching(/Evicted$/) });
});

it.each(['crash', 'planned', 'unstarted'] as const)('names the machine of a job that runs only once: %s', (how) => {
  const { replica, endMachines } = withJobs([{ retry: 'never' }]);
  endMachines(1, how);
  expect(replica.job(1)).toMatchObject({ state: 'lost', reason: expect.stringContaining('the machine ci-1') });
});

it('gives a retried suspect the same plan as a member that has restarted', () => {
  const { replica, endMachines } = withJobs([{}]);
  endMachines(4, 'planned');
  replica.local({ kind: 'retry', job: jobId(1), record: replica.job(1) as FinalJob });
  const { plan } = decodeRecord('job', encodeRecord('job', replica.job(1)));
  expect(replica.job(1)).toMatchObject({ state: 'queued', plan });
});

it('keeps suspects apart that borrow in the same round', () => {
  const { replica, join, end, jobsAt, requested } = withJobs([{ resources: { cpu: 4 } }]);
  join(1);
  replica.local(...[2, 3].map((n) => submit(n, { spec: { parent: jobId(1) } })));
  join(2);
  join(3);
  for (const n of [2, 3]) end(n, 'planned');
  expect(jobsAt(1)).toEqual([1, 2]);
  expect(requested()).toBe(1);
});

it('still limits the planned ends on the machines of pools at level 5', () => {
  const { replica, endMachines } = withJobs([{}], 5);
  endMachines(5, 'planned');
  expect(replica.job(1).past).toHaveLength(LIMITS.plannedEnds);
  expect(replica.job(1).state).toBe('lost');
});

it('changes nothing below level 4', () => {
  const { replica, endMachines } = withJobs([{}], 3);
  endMachines(5, 'planned');
  expect(replica.job(1).past.map(({ reason }) => reason)).toEqual(Array(5).fill('stopped'));
  expect(replica.job(1)).not.toHaveProperty('precaution');
});

it.each(['crash', 'planned'] as const)('keeps suspects from each other and from other projects: %s', (how) => {
  const { replica, join, endMachines, jobsAt, requested, place } = withJobs([{ project: 'a' }, { project: 'a' }]);
  endMachines(2, how);
  expect(requested()).toBe(2);
  join(3);
  replica.reload((record) =>
    record.table === 'job' && record.value
      ? { ...record, value: decodeRecord('job', encodeRecord('job', record.value)) }
      : record,
  );
  replica.local(submit(3, { spec: { project: 'b' } }), submit(4, { spec: { project: 'a' } }));
  place();
  expect(jobsAt(3)).toEqual([1, 4]);
  for (const job of [2, 3])
    expect(explainJobState(replica.state, jobId(job))).toMatchObject({ workers: { precaution: 1 } });
  expect(requested()).toBe(2);
  join(4);
  join(5);
  expect([jobsAt(4), jobsAt(5)]).toEqual(expect.arrayContaining([[2], [3]]));
});

it('lets the jobs of one reclaimed machine share the next', () => {
  const { endMachines, requested } = withJobs([{ project: 'a' }, { project: 'b' }]);
  endMachines(1, 'planned');
  expect(requested()).toBe(1);
});

it.each([
  [{}, LIMITS.precautionMs],
  [{ queueTimeout: '1m' }, 30_000],
])('gives up a precaution for which no machine comes: %j', (spec, waitMs) => {
  const { replica, join, endMachines, jobsAt, place } = withJobs([spec, spec]);
  endMachines(2, 'crash');
  join(3);
  expect(jobsAt(3)).toEqual([1]);
  replica.pass(waitMs);
  place();
  expect(jobsAt(3)).toEqual([1, 2]);
});

it('gives a job that has outlasted its machine a new one', () => {
  const { replica, join, end, jobsAt, requested } = withJobs([{}]);
  join(1, { remainingMs: 60_000 });
  join(2, { remainingMs: 70_000 });
  replica.pass(60_000);
  end(1, 'planned');
  expect(replica.job(1).past[0]?.reason).toContain('the end of its lifetime');
  expect(jobsAt(2)).toEqual([]);
  expect(requested()).toBe(1);
  join(3, { remainingMs: 70_000 });
  expect(jobsAt(3)).toEqual([1]);
});

it('does not count a machine as new that has aged while the job waited', () => {
  const { replica, join, end, jobsAt, place, requested } = withJobs([{}]);
  join(1, { remainingMs: 60_000 });
  replica.pass(60_000);
  end(1, 'planned');
  replica.local(submit(2, { spec: { priority: LIMITS.priorityMax, resources: { cpu: 4 } } }));
  join(2, { remainingMs: 60_000 });
  replica.pass(30_000);
  replica.system(ended(2, 1));
  place();
  expect(jobsAt(2)).toEqual([]);
  expect(requested()).toBe(1);
});

it('quotes an attempt that ended like the last one', () => {
  const { replica, join, end } = withJobs([{}]);
  for (const [at, how] of (['planned', 'planned', 'planned', 'crash', 'planned'] as const).entries()) {
    join(at + 1);
    end(at + 1, how);
  }
  expect(replica.job(1)).toMatchObject({ reason: expect.stringContaining('Attempt 3:') });
});

it.each([
  [4, '34s', true],
  [4, '50s', false],
  [3, '50s', true],
])('at level %i, a timeout of %s fits a lifetime of 1m: %s', (level, timeout, ok) => {
  const { replica, join } = withJobs([{}], level);
  replica.local(setPool({ lifetime: '1m' }));
  const spec = { timeout, infeasible: 'refuse' } as const;
  expect(replica.local(submit(2, { spec }))).toMatchObject([{ ok }]);
  join(1, { remainingMs: 38_000 });
  expect(replica.local(submit(3, { spec }))).toMatchObject([{ ok }]);
});
