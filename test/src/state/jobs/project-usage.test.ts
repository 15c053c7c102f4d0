import { expect, it } from 'vitest';
import { toUsageViews } from '../../../../src/api/views/usage-view.ts';
import { assign, ended, ending, I1, START, submit, TestReplica } from '../../builders.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const USED = ending({ usage: { cpuUserMs: 3000, cpuSystemMs: 1000, maxRssBytes: 50, memoryPeakBytes: 100 } });

/** Runs a job for ten seconds, whose end is reported twice. */
function run(replica: TestReplica, n: number, project: string): void {
  replica.local(submit(n, { spec: { project, resources: { cpu: 2, memory: 1000 } } }));
  const end = ended(n, 1, USED, I1, START + 10_001);
  replica.system(assign(n, 1), end, end);
}

function ofJobs(month: string, jobs: number) {
  return {
    month,
    requestedCpuSeconds: 20 * jobs,
    usedCpuSeconds: 4 * jobs,
    requestedMemoryByteSeconds: 10_000 * jobs,
    peakMemoryByteSeconds: 1000 * jobs,
  };
}

it('counts each attempt once, for its month, its project and those above it', () => {
  const replica = TestReplica.withRunner();
  run(replica, 1, 'team');
  expect(replica.state.projectUsage.size).toBe(0);
  replica.system({ kind: 'raiseLevel', level: 6 });
  run(replica, 2, 'team');
  run(replica, 3, 'team/web');
  run(replica, 4, 'teamwork');
  replica.pass(31 * DAY_MS);
  run(replica, 5, 'team/web');
  replica.reload();
  expect(toUsageViews(replica.state, 'team')).toEqual([ofJobs('2030-02', 1), ofJobs('2030-01', 2)]);
  replica.pass(28 * DAY_MS);
  expect(toUsageViews(replica.state, 'team/web')).toEqual([ofJobs('2030-03', 0), ofJobs('2030-02', 1)]);
  expect(replica.state.projectUsage.get('team/web')?.total.usedCpuSeconds).toBe(8);
  replica.pass(350 * DAY_MS);
  expect([...replica.state.projectUsage.keys()]).toEqual(['team/web']);
});
