import assert from 'node:assert/strict';
import type { JobView } from '../../../src/api/views/views.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import type { WorkerProcess } from '../../support/nodes/worker-process.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { formatNumber } from '../support/figures.ts';
import { finalJobs, submitJobs } from './fleet-jobs.ts';
import { withCluster } from '../support/measured-cluster.ts';
import { type AcceptedEnd, SimulatedFleet, untilReady } from './simulated-fleet.ts';
import type { BenchRun, Table } from '../support/table.ts';

const SIMULATED_CPU = 4;
const REAL_CPU = 2;

interface Sizes {
  readonly real: number;
  readonly simulated: number;
  readonly jobs: number;
  readonly jobMs: number;
}

/**
 * Real and simulated workers run jobs on three members without runners. The leader is killed, and a third of the workers
 * disappear until they are lost, and return. It throws unless each job has one result and only the kill changed the leader.
 */
export const fleet: Table = {
  name: 'fleet',
  heading: 'A fleet of workers with failures',
  columns: ['real workers', 'simulated', 'jobs, each with one result', 'on real workers', 'lost attempts', 'time'],
  async measure(run) {
    const sizes: Sizes = {
      real: run.size('real', 20),
      simulated: run.size('simulated', 1_000),
      jobs: run.size('jobs', 50_000),
      jobMs: run.size('jobMs', 500),
    };
    assert(sizes.jobs >= 4, '--size jobs must be at least 4');
    const electionMs = run.size('electionMs', 0);
    const flags = ['--no-runner', ...(electionMs === 0 ? [] : ['--election', `${electionMs}ms`])];
    return [await withCluster(run, { size: 3, flags }, (cluster) => runFleet(run, cluster, sizes))];
  },
};

async function runFleet(run: BenchRun, cluster: TestCluster, sizes: Sizes): Promise<readonly string[]> {
  const first = await cluster.leader();
  const [member = first] = await cluster.followers();
  const { api } = member;
  const firstTerm = await termOf(member);

  const { jobMs } = sizes;
  const leave = { real: Math.round(sizes.real / 3), simulated: Math.round(sizes.simulated / 3) };
  const stay = { real: sizes.real - leave.real, simulated: sizes.simulated - leave.simulated };
  const simulate = (name: string, workers: number) =>
    SimulatedFleet.start(cluster, { name, workers, cpu: SIMULATED_CPU, jobMs });
  await startReal(cluster, 'staying', stay.real);
  const leavingReal = await startReal(cluster, 'leaving', leave.real);
  using staying = await simulate('staying', stay.simulated);
  using leaving = await simulate('leaving', leave.simulated);
  const allReady = async (): Promise<void> => {
    await untilReady(api, 'staying', stay.real + stay.simulated);
    await untilReady(api, 'leaving', leave.real + leave.simulated);
  };
  await allReady();
  const real = new Set(await realRunners(member));

  const began = performance.now();
  const ids: string[] = [];
  /** Returns when a job in the middle of this quarter has ended, while later ones still run. */
  const submitQuarter = async (quarter: number): Promise<void> => {
    const added = await submitJobs(api, Math.floor((sizes.jobs * quarter) / 4) - ids.length);
    for (const id of added) ids.push(id);
    if (quarter <= 2) await api.waitFinal(added[Math.floor(added.length / 2)] ?? '');
  };
  run.progress('fleet: all workers are ready');
  await submitQuarter(1);
  assert.equal(await termOf(member), firstTerm, 'load changed the leader before the kill');

  run.progress('fleet: the leader is killed');
  await first.killNode();
  const secondTerm = await termAfter(member, firstTerm);
  await submitQuarter(2);
  await cluster.restart(first);

  run.progress('fleet: a third of the workers disappear');
  leaving.freeze();
  for (const worker of leavingReal) worker.destroy();
  await submitQuarter(3);
  await untilReady(api, 'leaving', 0);

  run.progress('fleet: they are lost, and return');
  leaving.thaw();
  for (const worker of leavingReal) worker.launch();
  await submitQuarter(4);
  await allReady();

  const jobs = await finalJobs(api, ids.at(-1) ?? '');
  const seconds = (performance.now() - began) / 1000;
  expectOneResult(ids, jobs, [...(await staying.acceptedEnds()), ...(await leaving.acceptedEnds())]);
  for (const node of cluster.nodes) assert.equal(await termOf(node), secondTerm, 'load changed the leader');
  for (const id of await realRunners(member)) real.add(id);
  const onReal = jobs.filter(({ attempts }) => real.has(attempts.at(-1)?.runner ?? '')).length;
  const lost = jobs.reduce((sum, { attempts }) => sum + attempts.length - 1, 0);
  const counts = [sizes.real, sizes.simulated, jobs.length, onReal, lost];
  return [...counts.map((count) => formatNumber(count)), `${formatNumber(seconds)} s`];
}

/** One after another: the start of twenty processes at once would only show that they share a machine with the members. */
async function startReal(cluster: TestCluster, name: string, count: number): Promise<readonly WorkerProcess[]> {
  const workers: WorkerProcess[] = [];
  const flags = ['--cpu', String(REAL_CPU), '--isolation', 'process', '--label', `fleet=${name}`];
  while (workers.length < count) {
    const worker = await cluster.launchWorker({ flags });
    await cluster.runnerOf(worker);
    workers.push(worker);
  }
  return workers;
}

async function realRunners({ api }: NodeProcess): Promise<readonly string[]> {
  return (await api.runners()).filter(({ labels }) => 'host' in labels).map(({ id }) => id);
}

async function termOf({ api }: NodeProcess): Promise<number> {
  return (await api.cluster()).term;
}

function termAfter({ api }: NodeProcess, before: number): Promise<number> {
  return waitUntil('a new leader', async () => {
    const { leader, term } = await api.cluster();
    return leader !== null && term > before ? term : null;
  });
}

/** The last attempt of each job has succeeded, all others were lost, and no worker was told otherwise. */
function expectOneResult(ids: readonly string[], jobs: readonly JobView[], accepted: readonly AcceptedEnd[]): void {
  const byId = new Map(jobs.map((job) => [job.id, job]));
  assert.equal(jobs.length, ids.length, 'the cluster has another number of jobs than were submitted');
  for (const id of ids) {
    const job = byId.get(id);
    const states = job?.attempts.map(({ state }) => state).join(' ') ?? '';
    assert(job?.state === 'succeeded' && /^(lost )*succeeded$/.test(states), `${id}: ${JSON.stringify(job)}`);
  }
  for (const { job, attempt } of accepted) {
    const last = byId.get(job)?.attempts.at(-1)?.attempt;
    assert.equal(
      attempt,
      last,
      `${job}: the success of attempt ${attempt} was acknowledged, but ${last} is its result`,
    );
  }
}
