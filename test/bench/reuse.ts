import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { PipelineReport } from '../../layers/gitlab/pipelines/results/pipeline-report.ts';
import { runQuorate } from '../support/command-line/command-line.ts';
import { copyPrograms } from '../support/host-system.ts';
import { writeImageLayout } from '../support/images/image-layout.ts';
import { STEADY_LEADER, type TestCluster } from '../support/nodes/cluster.ts';
import { processesOf } from '../support/processes.ts';
import { waitUntil } from '../support/wait-until.ts';
import { Figures } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import { processorTimeOf } from './support/processor-time.ts';
import type { BenchRun, Table } from './support/table.ts';

const run = promisify(execFile);

const PIPELINE_JOBS = 50;
const STAGES = 5;
const PIPELINE_RUNS = 5;
const POOL = 'images';
const PATIENCE_MS = 900_000;

/**
 * Three members reuse results. The pipeline needs skopeo, and runs in an image on a local pool, which has no machine
 * while it is measured. The sizes are the `jobs` of a batch, and the `files` of the repository.
 */
export const reuse: Table = {
  name: 'reuse',
  heading: 'Reuse',
  columns: ['work', 'measured', 'target'],
  async measure(bench) {
    const files = bench.size('files', bench.scaled(50_000));
    const figures = new Figures();
    bench.progress('reuse: hits');
    await withCluster(bench, { size: 3, flags: STEADY_LEADER }, (cluster) => measureHits(bench, cluster, figures));
    bench.progress('reuse: a pipeline');
    const flags = [...STEADY_LEADER, '--no-runner', '--engine', 'local'];
    await withCluster(bench, { size: 3, flags }, (cluster) => measurePipeline(cluster, files, figures));
    return [
      ['processor time of a `true` job in a sandbox', `${figures.format('sandbox', 1)} ms`, ''],
      ['processor time of a hit', `${figures.format('hit', 1)} ms`, '≤ a third of that'],
      [
        `an unchanged pipeline of ${PIPELINE_JOBS} jobs and ${files} files`,
        `${figures.format('pipeline', 1)} s`,
        '≤ 5 s',
      ],
      ['machines that its pool has started', figures.formatMax('machines'), '0'],
    ];
  },
};

async function measureHits(bench: BenchRun, cluster: TestCluster, figures: Figures): Promise<void> {
  await cluster.untilOffered('sandbox');
  const client = await cluster.client(...cluster.nodes);
  const count = bench.size('jobs', bench.scaled(300));
  const usedMs = async (): Promise<number> => {
    const times = await Promise.all(cluster.nodes.flatMap(({ dataDir }) => processesOf(dataDir)).map(processorTimeOf));
    return times.reduce((sum, { ownMs, childrenMs }) => sum + ownMs + childrenMs, 0);
  };
  const common = { command: ['true'], isolation: 'sandbox', resources: { cpu: 0.25 } } as const;
  for (const [name, spec] of Object.entries({ sandbox: common, hit: { ...common, reuse: {} } })) {
    // The first batch warms the processes up, and leaves the result.
    for (const isMeasured of [false, true]) {
      const { id: group } = await client.groups.create({});
      const before = await usedMs();
      await cluster.node(0).api.submitBatch(Array.from({ length: count }, () => ({ ...spec, group })));
      await client.groups.close(group);
      const { counts } = await client.groups.wait(group);
      if (counts.succeeded !== count) throw new Error('not all jobs have succeeded');
      if (isMeasured) figures.record(name, ((await usedMs()) - before) / count);
    }
  }
}

async function measurePipeline(cluster: TestCluster, files: number, figures: Figures): Promise<void> {
  const client = await cluster.client(...cluster.nodes);
  const env = { QUORATE_URL: (await cluster.urls()).join(), QUORATE_TOKEN: await cluster.adminToken() };
  const folder = await createRepository(cluster.folder, await pushImage(cluster), files);
  const machine = { cpu: 2, memory: '2GiB', isolation: ['sandbox', 'image'] } as const;
  await client.pools.set(POOL, { driver: { kind: 'local' }, max: 1, idleTime: '5s', machine });
  const runPipeline = async (): Promise<PipelineReport> => {
    const args = ['pipeline', 'run', '-C', folder, '--json'];
    const { code, stdout, stderr } = await runQuorate(args, { env, timeoutMs: PATIENCE_MS });
    if (code !== 0) throw new Error(`the pipeline has failed: ${stderr}${stdout}`);
    return (JSON.parse(stdout) as { pipeline: PipelineReport }).pipeline;
  };
  const countMachines = async (): Promise<number> =>
    Object.values((await client.pools.get(POOL)).machines).reduce((sum, count) => sum + count, 0);
  await runPipeline();
  await waitUntil('an empty pool', async () => (await countMachines()) === 0 || null, { timeoutMs: PATIENCE_MS });
  for (let round = 1; round <= PIPELINE_RUNS; round += 1) {
    const began = performance.now();
    const { jobs } = await runPipeline();
    figures.record('pipeline', (performance.now() - began) / 1000);
    figures.record('machines', await countMachines());
    if (jobs.some((job) => job.reuse?.state !== 'hit')) throw new Error('a job was not reused');
  }
}

/** Returns the name of a small image in the cluster's registry, with its digest. */
async function pushImage(cluster: TestCluster): Promise<string> {
  const root = join(cluster.folder, 'image');
  copyPrograms(['/bin/sh', '/bin/cat'], root);
  writeImageLayout(`${root}.oci`, [root]);
  const { http } = await cluster.node(0).requireFile();
  const flags = [
    '--dest-tls-verify=false',
    `--dest-creds=x:${await cluster.adminToken()}`,
    `--digestfile=${root}.digest`,
  ];
  await run('skopeo', ['copy', ...flags, `oci:${root}.oci`, `docker://${http}/default/tools`]);
  return `$CI_REGISTRY/default/tools@${await readFile(`${root}.digest`, 'utf8')}`;
}

/** Each job reads an equal part of the files. */
async function createRepository(parent: string, image: string, files: number): Promise<string> {
  const folder = join(parent, 'repository');
  const parts = Array.from({ length: PIPELINE_JOBS }, (_, at) => `part${at}`);
  for (const part of parts) await mkdir(join(folder, part), { recursive: true });
  for (let file = 0; file < files; file += 1)
    await writeFile(join(folder, `part${file % PIPELINE_JOBS}`, `file${file}`), `${file}\n`);
  const stages = Array.from({ length: STAGES }, (_, at) => `stage${at}`);
  const jobs = parts.map((part, at) => [
    part,
    { stage: stages[at % STAGES], variables: { QUORATE_INPUTS: part }, script: `cat ${part}/* >/dev/null` },
  ]);
  await writeFile(join(folder, '.gitlab-ci.yml'), JSON.stringify({ image, stages, ...Object.fromEntries(jobs) }));
  const identity = ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.org', '-c', 'gc.auto=0'];
  for (const args of [
    ['init', '--initial-branch=main'],
    ['add', '--all'],
    ['commit', '--quiet', '--message', 'Add the parts'],
  ])
    await run('git', [...identity, ...args], { cwd: folder });
  return folder;
}
