import { expect, it } from 'vitest';
import type { WaitingJob } from '../../../src/jobs/job.ts';
import { Deadlocks } from '../../../src/scheduling/deadlocks.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { amounts, assign, jobId, submit, TestReplica } from '../builders.ts';

it('follows a job that waits for an equal one, which needs the processors of a waiting job', () => {
  const replica = TestReplica.withRunner();
  replica.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  replica.local(submit(1, { spec: { resources: { cpu: amounts().cpuMilli / 1000 } } }));
  replica.system(assign(1, 1));
  replica.local(submit(2), submit(3, { spec: { reuse: { system: 'test' } } }));
  replica.system({ kind: 'awaitEqualJob', job: jobId(3), index: replica.job(3).index, equal: jobId(2) });
  replica.local(submit(4, { spec: { awaitedBy: jobId(1), dependsOn: [{ job: jobId(3) }] } }));
  const deadlocks = new Deadlocks(replica.state, 'declared');
  expect(deadlocks.blockersOf(replica.job(3) as WaitingJob)).toEqual([replica.job(2)]);
});
