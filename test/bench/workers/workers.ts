import { setTimeout as sleep } from 'node:timers/promises';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { processesOf } from '../../support/processes.ts';
import { Figures, formatNumber } from '../support/figures.ts';
import { finalJobs, submitJobs } from './fleet-jobs.ts';
import { withCluster } from '../support/measured-cluster.ts';
import { processorTimeOf } from '../support/processor-time.ts';
import { residentMiB } from '../support/resident.ts';
import { SimulatedFleet, untilReady } from './simulated-fleet.ts';
import type { BenchRun, Table } from '../support/table.ts';

const SIMULATED_CPU = 16;
const CLUSTER = { size: 3, flags: ['--no-runner'] };

/** What workers cost the members and their own machines, and how fast they get jobs. */
export const workers: Table = {
  name: 'workers',
  heading: 'Workers',
  columns: ['', 'measured', 'target'],
  async measure(run) {
    const most = run.size('simulated', 1_000);
    const counts = [...new Set([most / 100, most / 10, most].map(Math.ceil))];
    const figures = new Figures();
    for (let round = 1; round <= run.rounds; round += 1) {
      run.progress(`workers: costs, round ${round}`);
      await withCluster(run, CLUSTER, async (cluster) => {
        await measureIdle(run, figures, cluster, most);
        await measureReal(run, figures, cluster);
      });
      for (const count of counts) {
        run.progress(`workers: placements on ${count}, round ${round}`);
        await withCluster(run, CLUSTER, (cluster) => measurePlacements(run, figures, cluster, count));
      }
    }
    return [
      ["a member's resident memory per idle worker that is connected to it", figures.cell('memory', ' KB'), '≤ 150 KB'],
      [
        `its processor time for ${formatNumber(most)} idle workers, of one core`,
        figures.cell('idle', ' %', 1),
        '≤ 10 % for 1,000',
      ],
      ['resident memory of a worker with its runner process', figures.cell('worker', ' MB'), '≤ 130 MB'],
      ['from the start of a worker to that of its first job', figures.cell('first', ' s', 2), '≤ 1 s'],
      ...counts.map((count) => [
        `jobs placed and ended per second on ${formatNumber(count)} workers`,
        figures.format(`rate ${count}`),
        '≥ 1,500',
      ]),
    ];
  },
};

/** The worst case: all workers are connected to the leader. */
async function measureIdle(run: BenchRun, figures: Figures, cluster: TestCluster, count: number): Promise<void> {
  const idleMs = run.size('idleMs', 30_000);
  const leader = await cluster.leader();
  const { pids } = await leader.requireFile();
  const observe = async (): Promise<{ readonly percent: number; readonly mib: number }> => {
    await sleep(idleMs);
    const before = await processorTimeOf(pids.node);
    await sleep(idleMs);
    const after = await processorTimeOf(pids.node);
    return { percent: ((after.ownMs - before.ownMs) / idleMs) * 100, mib: await residentMiB(pids.node) };
  };
  const without = await observe();
  const urls = [leader.api.http.url];
  using _fleet = await SimulatedFleet.start(cluster, { name: 'idle', workers: count, cpu: 1, jobMs: 0, urls });
  await untilReady(leader.api, 'idle', count);
  const loaded = await observe();
  figures.record('memory', ((loaded.mib - without.mib) * 2 ** 20) / 1000 / count);
  figures.record('idle', loaded.percent - without.percent);
}

async function measureReal(run: BenchRun, figures: Figures, cluster: TestCluster): Promise<void> {
  const { api } = await cluster.leader();
  await untilReady(api, 'idle', 0);
  const { id } = await api.submit({ command: ['true'] });
  const launchedAt = Date.now();
  const worker = await cluster.launchWorker();
  const { attempts } = await api.waitFinal(id);
  figures.record('first', (Date.parse(attempts[0]?.startedAt ?? '') - launchedAt) / 1000);
  await sleep(run.size('idleMs', 50_000));
  const resident = await Promise.all(processesOf(worker.folder).map(residentMiB));
  figures.record('worker', (resident.reduce((sum, mib) => sum + mib, 0) * 2 ** 20) / 1e6);
}

/** From the first assignment to the last end, by the times in the records of the jobs. */
async function measurePlacements(run: BenchRun, figures: Figures, cluster: TestCluster, count: number): Promise<void> {
  const { api } = await cluster.leader();
  using _fleet = await SimulatedFleet.start(cluster, { name: 'busy', workers: count, cpu: SIMULATED_CPU, jobMs: 0 });
  await untilReady(api, 'busy', count);
  const ids = await submitJobs(api, run.size('jobs', 20_000));
  const jobs = await finalJobs(api, ids.at(-1) ?? '');
  let from = Infinity;
  let to = -Infinity;
  for (const job of jobs) {
    if (job.state !== 'succeeded') throw new Error(`a job did not succeed: ${JSON.stringify(job)}`);
    from = Math.min(from, Date.parse(job.attempts[0]?.assignedAt ?? ''));
    to = Math.max(to, Date.parse(job.finalAt ?? ''));
  }
  figures.record(`rate ${count}`, (jobs.length * 1000) / (to - from));
}
