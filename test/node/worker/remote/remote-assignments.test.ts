import { describe, expect, it } from 'vitest';
import type { AssignmentChange, AssignmentUpdate } from '../../../../node/worker/protocol/core.ts';
import { RemoteAssignments } from '../../../../node/worker/remote/remote-assignments.ts';
import { SYSTEM } from '../../../../src/access/auth.ts';
import type { LiveJob } from '../../../../src/jobs/job.ts';
import { assign, assignSuccessor, jobId, started, submit, TestReplica } from '../../../src/builders.ts';

/** The jobs 1 and 2, and job 3 as the successor of job 1. */
function liveJobs(): readonly [LiveJob, LiveJob, LiveJob] {
  const replica = TestReplica.withRunner();
  for (const n of [1, 2, 3]) replica.local(submit(n, { spec: { resources: { cpu: 2 } } }));
  replica.propose(SYSTEM, [assign(1, 1), assign(2, 1), started(1, 1), assignSuccessor(3, 1)]);
  const job = (n: number) => replica.state.jobs.get(jobId(n)) as LiveJob;
  return [job(1), job(2), job(3)];
}

function assigned(job: LiveJob, secret = ''): AssignmentChange {
  const secrets = secret === '' ? {} : { KEY: { kind: 'ready', value: secret } as const };
  return { kind: 'assigned', job, token: 'token', secrets, memoryRule: 'enforce', extras: {} };
}

function bed() {
  const assignments = new RemoteAssignments({ catchUp: async () => {} });
  const seen: string[] = [];
  assignments.listen({
    dropped: ({ job, attempt }) => seen.push(`dropped ${job} ${attempt}`),
    changed: (events) => seen.push(...events.flatMap((event) => (event.kind === 'job' ? [event.job.id] : []))),
  });
  const update = (scope: AssignmentUpdate['scope'], ...changes: AssignmentChange[]): readonly string[] => {
    assignments.update({ scope, changes, index: 1, level: 3, pauseReason: null, draining: false });
    return seen.splice(0);
  };
  return { assignments, update };
}

describe('the assignments of a worker', () => {
  it('report the attempts that ended while it had no connection', () => {
    const [one, two] = liveJobs();
    const { assignments, update } = bed();
    update('whole', assigned(one), assigned(two));
    const again = { ...two, current: { ...two.current, attempt: 2 } };
    expect(update('whole', assigned(again))).toEqual([`dropped ${one.id} 1`, `dropped ${two.id} 1`, two.id]);
    expect(assignments.list()).toEqual([again]);
  });

  it('do not assign an unchanged successor again after a new connection', () => {
    const [one, , three] = liveJobs();
    const { assignments, update } = bed();
    expect(update('changes', assigned(one), assigned(three))).toEqual([one.id, three.id]);
    expect(update('whole', assigned(one), assigned(three))).toEqual([one.id]);
    expect(assignments.successorOf(one.id)).toBe(three.id);
    update('whole', assigned(one));
    expect(assignments.successorOf(one.id)).toBeUndefined();
  });

  it('reveal the latest value of a secret, for its project and while a job has it', () => {
    const [one, two] = liveJobs();
    const { assignments, update } = bed();
    const secret = { project: one.plan.project, name: 'KEY' };
    update('changes', assigned(one, 'old'), assigned(two, 'new'));
    expect(assignments.secret(secret)).toEqual({ kind: 'ready', value: 'new' });
    expect(assignments.secret({ ...secret, project: 'other' }).kind).toBe('missing');
    update('whole');
    expect(assignments.secret(secret).kind).toBe('missing');
  });
});
