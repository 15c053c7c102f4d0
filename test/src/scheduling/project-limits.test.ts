import { describe, expect, it } from 'vitest';
import type { ProjectLimits } from '../../../src/projects/project-settings.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { explainJobState } from '../../../src/scheduling/explain.ts';
import { FairShareOrder } from '../../../src/scheduling/fair-share-order.ts';
import { followOn } from '../../../src/scheduling/follow-on.ts';
import { placeOne, schedule, scheduleRound } from '../../../src/scheduling/place.ts';
import {
  amounts,
  assign,
  ended,
  I1,
  jobId,
  R1,
  register,
  setProject,
  setQueue,
  submit,
  TestReplica,
} from '../builders.ts';

const random = () => 0;
const AT_R1 = { runner: R1, incarnation: I1 };
const conflict = expect.objectContaining({ code: 'conflict', message: expect.stringContaining('project team-a') });

/** A machine with eight processors, and a limit for the project `team-a`. */
function withLimit(limits: Partial<ProjectLimits>): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 }, register(R1, I1, amounts({ cpuMilli: 8000 })));
  replica.local(setProject('team-a', { limits }));
  return replica;
}

const inTeam = (n: number, queue: string, spec: Partial<JobSpec> = {}) =>
  submit(n, { spec: { project: n % 2 === 0 ? 'team-a' : 'team-a/web', queue, ...spec } });
const started = ({ state }: TestReplica) => schedule(state, { limit: 10, random }).map(({ job }) => job);

describe('the limits of a project', () => {
  it.each<[string, Partial<ProjectLimits>, Partial<JobSpec>]>([
    ['running jobs', { running: 2 }, {}],
    ['processors', { cpuMilli: 2500 }, { resources: { cpu: 1 } }],
    ['memory', { memoryBytes: 2 ** 31 }, { resources: { memory: '1GiB' } }],
  ])('hold for the %s of all queues and projects below it together', (_name, limits, spec) => {
    const replica = withLimit(limits);
    replica.local(...['a', 'b', 'c', 'd'].map((queue, n) => inTeam(n, queue, spec)), submit(9, { spec }));
    expect(started(replica).toSorted()).toEqual([jobId(0), jobId(1), jobId(9)]);
    replica.system(assign(0, 1), assign(1, 1));
    expect(replica.system(assign(2, 1))).toEqual([conflict]);
    expect(placeOne(replica.state, planOf({ command: ['x'], project: 'team-b', ...spec }), random)).toBe(null);
    replica.system(assign(9, 1));
    // Jobs that their own limit blocks do not keep those of others from starting at once.
    expect(placeOne(replica.state, planOf({ command: ['x'], project: 'team-b', ...spec }), random)).toEqual(AT_R1);
    replica.local(inTeam(10, 'e', spec), submit(11, { spec, placement: AT_R1 }));
    expect(replica.job(11).state).toBe('assigned');
    replica.system(ended(0, 1));
    expect(started(replica)).toEqual([jobId(2)]);
    replica.local({ kind: 'deleteProject', name: 'team-a' });
    expect(started(replica)).toHaveLength(3);
  });

  it('do not hold up a round, however many queues the project has invented', () => {
    const replica = withLimit({ cpuMilli: 500 });
    const many = Array.from({ length: 3000 }, (_, n) => inTeam(n, `queue-${n}`, { resources: { cpu: 1 } }));
    replica.local(...many, submit(3000, { spec: { project: 'team-b' } }));
    const order = new FairShareOrder(replica.state, []);
    expect(order.next()?.job.id).toBe(jobId(3000));
    expect(order.passed).toBeLessThan(300);
  });

  it('keep a job that is submitted with a runner in the queue', () => {
    const replica = withLimit({ running: 1 });
    const at = (n: number) => submit(n, { spec: { project: 'team-a/web' }, placement: AT_R1 });
    replica.local(at(1), at(2));
    expect([1, 2].map((n) => replica.job(n).state)).toEqual(['assigned', 'queued']);
  });

  it('count jobs that wait at their runner for the end of another', () => {
    const replica = withLimit({ running: 9 });
    replica.local(...Array.from({ length: 30 }, (_, n) => inTeam(n, 'default', { resources: { cpu: 1 } })));
    replica.system(...Array.from({ length: 8 }, (_, n) => assign(n, 1)));
    const next = followOn(replica.state, R1, [jobId(0)], { random, ahead: 'some' });
    expect(next).toHaveLength(2);
    expect(replica.system(ended(0, 1), ...next).every(({ ok }) => ok)).toBe(true);
    expect(replica.state.projectUse.accounts.get('team-a')?.use.running).toBe(9);
  });

  it('allow no preemption for a job that could not start', () => {
    const replica = withLimit({ running: 0 });
    replica.local(setQueue('batch', { preemption: 'requeue' }));
    const low = submit(1, { spec: { queue: 'batch', priority: 1, resources: { cpu: 8 } }, placement: AT_R1 });
    replica.local(low, inTeam(2, 'urgent', { priority: 90, resources: { cpu: 1 } }));
    expect(scheduleRound(replica.state, { limit: 10, random }).commands).toEqual([]);
    const preempt = { job: jobId(2), attempt: 1, placement: AT_R1, victims: [{ job: jobId(1), attempt: 1 }] };
    expect(replica.system({ kind: 'preempt', ...preempt })).toEqual([conflict]);
    replica.local(setProject('team-a', { limits: { running: 1 } }));
    expect(scheduleRound(replica.state, { limit: 10, random }).commands).toEqual([{ kind: 'preempt', ...preempt }]);
  });

  it('are explained with what is in use, and the project that has them', () => {
    const replica = withLimit({ cpuMilli: 2000 });
    const spec = { resources: { cpu: 1.5 } };
    replica.local(inTeam(0, 'a', spec), inTeam(1, 'b', spec));
    replica.system(assign(0, 1));
    const limit = { limit: 'cpuMilli', wanted: 1500, used: 1500, most: 2000 };
    expect(explainJobState(replica.state, jobId(1))).toMatchObject({
      fitting: 0,
      reasons: [{ kind: 'limit', of: 'project', name: 'team-a', queues: 'all', ...limit, runners: 1 }],
      turn: { queue: 'default', project: 'team-a', projectShare: 1.5 / 8 },
    });
  });
});
