import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { JobView } from '../../src/api/views/views.ts';
import { assert } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { TestCluster } from '../support/nodes/cluster.ts';
import { cleanEnvironment } from '../support/nodes/node-process.ts';
import { QUORATE } from '../support/nodes/program.ts';
import { Figures } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import { quantileOf } from './support/statistics.ts';
import type { Table } from './support/table.ts';

/**
 * Three nodes advance many pipelines at once. Each is a chain of jobs that sleep, and no job waits for a processor of the
 * scheduler. The sizes are `pipelines`, `jobs` and `seconds`, the mean time of a job.
 */
export const pipelines: Table = {
  name: 'pipelines',
  heading: 'Pipelines',
  columns: [
    'pipelines',
    'changes of leader',
    'a final job to the submission of its successor: p50',
    'p99',
    'the end of its process to the start of the next: p50',
    'p99 ',
    'all of them',
    'aim',
  ],
  async measure(run) {
    const count = run.size('pipelines', run.scaled(200));
    const jobs = run.size('jobs', 20);
    const seconds = run.size('seconds', 5);
    const figures = new Figures();
    let elections = 0;
    for (let round = 1; round <= run.rounds; round += 1) {
      run.progress(`pipelines: round ${round}`);
      await withCluster(run, { size: 3, flags: ['--cpu', '64'] }, async (cluster) => {
        const client = await cluster.client(...cluster.nodes);
        const record = await storeChain(cluster, client, { jobs, seconds });
        const { term } = await client.cluster.get();
        const startedAt = performance.now();
        const ids = await Promise.all(Array.from({ length: count }, () => runToEnd(client, record)));
        figures.record('all', (performance.now() - startedAt) / 1000);
        elections += (await client.cluster.get()).term - term;
        const gaps = (await Array.fromAsync(ids, (id) => gapsOf(client, id))).flat();
        for (const until of ['submitted', 'started'] as const) {
          const times = gaps.map((gap) => gap[until]);
          for (const quantile of [0.5, 0.99]) figures.record(`${until} ${quantile}`, quantileOf(times, quantile));
        }
      });
    }
    const times = ['submitted 0.5', 'submitted 0.99', 'started 0.5', 'started 0.99'].map(
      (name) => `${figures.format(name)} ms`,
    );
    const shape = `${count} of ${jobs} jobs of ${seconds} s`;
    return [[shape, `${elections}`, ...times, `${figures.format('all')} s`, 'no change; start p50 < 100 ms']];
  },
};

/** Starts a pipeline with the command line and cancels it. @returns the digest of its record */
async function storeChain(
  cluster: TestCluster,
  client: QuorateClient,
  { jobs, seconds }: { readonly jobs: number; readonly seconds: number },
): Promise<string> {
  const folder = join(cluster.folder, 'project');
  // The times differ, so that the pipelines do not keep step.
  const sleep = `ms=$((${seconds * 500} + (RANDOM * 32768 + RANDOM) % ${seconds * 1000 + 1})); sleep $((ms / 1000)).$(printf %03d $((ms % 1000)))`;
  const chain = Array.from({ length: jobs }, (_, n) => [
    `job${n}`,
    { script: sleep, needs: n === 0 ? [] : [`job${n - 1}`] },
  ]);
  await mkdir(folder);
  await writeFile(join(folder, '.gitlab-ci.yml'), JSON.stringify(Object.fromEntries(chain)));
  const { http } = await cluster.node(0).requireFile();
  const env = { ...cleanEnvironment(), QUORATE_URL: http, QUORATE_TOKEN: await cluster.adminToken() };
  await promisify(execFile)(QUORATE, ['pipeline', 'run', '--detach', '-C', folder, '--cpu', '0.01'], { env });
  const [first] = (await client.pipelines.list()).items;
  assert(first !== undefined, 'the command has started a pipeline');
  if (first.status === 'running') await client.pipelines.cancel(first.id);
  await client.groups.wait(first.id);
  return first.record;
}

async function runToEnd(client: QuorateClient, record: string): Promise<string> {
  const { id } = await client.pipelines.create({ record });
  await client.groups.wait(id);
  const { status, problem } = await client.pipelines.get(id);
  if (status !== 'success') throw new Error(`the pipeline ${id} has the status ${status}: ${problem ?? ''}`);
  return id;
}

/** In milliseconds. All nodes have the clock of this machine. */
async function gapsOf(client: QuorateClient, group: string) {
  const views = await Array.fromAsync(client.jobs.all({ group, limit: LIMITS.listMax }));
  const chain = views.toSorted((a, b) => Date.parse(a.submittedAt) - Date.parse(b.submittedAt));
  const timeOf = (job: JobView | undefined, field: 'startedAt' | 'endedAt'): number =>
    Date.parse(job?.attempts.at(-1)?.[field] ?? '');
  return chain.slice(1).map((job, before) => {
    const end = timeOf(chain[before], 'endedAt');
    const final = Date.parse(chain[before]?.finalAt ?? '');
    return { submitted: Date.parse(job.submittedAt) - final, started: timeOf(job, 'startedAt') - end };
  });
}
