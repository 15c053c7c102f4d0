import { randomBytes, randomUUID } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { uploadFolder } from '../../../node/client/files.ts';
import { type JobSpec, QuorateClient } from '../../../src/client/index.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { removeFolder } from '../../support/temp-folder.ts';

export interface Activity {
  readonly name: string;
  readonly everySeconds: number;
  /** @throws if the work had a wrong result */
  run(turn: number): Promise<unknown>;
}

const PATIENCE_MS = 180_000;
const SHORT_LIVED = { retention: '1m', queueTimeout: '3m', resources: { cpu: 0.1 } };
const INPUT_SIZES = [100, 1000, 10_000, 50_000, 500_000];
const PIPELINE = {
  build: { script: 'head -c 20000 /dev/urandom > built', artifacts: { paths: ['built'], expire_in: '5 min' } },
  test: { script: 'test -s built', needs: ['build'] },
};

/** What a team does with a cluster, at a pace that takes about a fifth of one core. */
export async function mixedWork(cluster: TestCluster): Promise<readonly Activity[]> {
  const urls = await cluster.urls();
  const token = await cluster.node(0).api.teamToken('team');
  const client = new QuorateClient({ urls, token });
  const hosts = [...cluster.nodes, ...cluster.workers].map(({ name }) => name);
  const project = join(cluster.folder, 'project');
  await mkdir(project);
  await writeFile(join(project, '.gitlab-ci.yml'), JSON.stringify(PIPELINE));

  const runScript = async (script: string, spec: Partial<JobSpec>): Promise<void> => {
    const whole: JobSpec = { ...SHORT_LIVED, isolation: 'process', ...spec, command: ['sh', '-ec', script] };
    const { job } = await client.jobs.run(whole, { signal: AbortSignal.timeout(PATIENCE_MS) });
    if (job.state !== 'succeeded') throw new Error(`the job ${job.state}: ${job.reason}`);
  };
  const onHost = (turn: number): Partial<JobSpec> => ({ constraints: [`host == ${hosts[turn % hosts.length]}`] });
  const runWithFiles = async (spec: Partial<JobSpec>): Promise<void> => {
    const inputs = { rootDigest: await uploadNewFiles(client, join(cluster.folder, randomUUID())) };
    await runScript('mkdir out; cat in-* > out/all; cksum in-* > out/sums', { ...spec, inputs, outputs: ['out'] });
  };

  return [
    {
      name: 'five short jobs',
      everySeconds: 5,
      run: (turn) =>
        Promise.all(['', '', '', '', 'echo done'].map((script) => runScript(`:; ${script}`, onHost(turn)))),
    },
    { name: 'a followed log', everySeconds: 10, run: (turn) => runScript('seq 9000; sleep 2; date', onHost(turn)) },
    { name: 'inputs and outputs', everySeconds: 10, run: (turn) => runWithFiles(onHost(turn)) },
    {
      name: 'a cache',
      everySeconds: 15,
      run: (turn) =>
        runScript(`mkdir -p kept; head -c 100000 /dev/urandom > kept/${turn % 5}`, {
          ...onHost(turn),
          caches: [{ key: `kept-${turn}`, fallback: ['kept-'], path: 'kept', ttl: '2m' }],
        }),
    },
    { name: 'a sandbox', everySeconds: 15, run: (turn) => runScript('id', { ...onHost(turn), isolation: 'sandbox' }) },
    {
      name: 'a pipeline',
      everySeconds: 60,
      async run() {
        const options = { env: { QUORATE_URL: urls.join(','), QUORATE_TOKEN: token }, timeoutMs: PATIENCE_MS };
        const { code, stdout, stderr } = await runQuorate(['pipeline', 'run', '-C', project], options);
        if (code !== 0) throw new Error(stdout + stderr);
      },
    },
    {
      name: 'a worker that leaves or is killed',
      everySeconds: 90,
      async run(turn) {
        // The worker is too small for the jobs of pipelines.
        const worker = await cluster.launchWorker({ flags: ['--cpu', '0.1'] });
        try {
          await runWithFiles({ constraints: [`host == ${worker.name}`] });
          if (turn % 2 === 0) await worker.stop();
        } finally {
          worker.destroy();
          await removeFolder(worker.folder);
        }
      },
    },
  ];
}

async function uploadNewFiles(client: QuorateClient, folder: string): Promise<string> {
  await mkdir(folder);
  for (const size of INPUT_SIZES) await writeFile(join(folder, `in-${size}`), randomBytes(size));
  const digest = await uploadFolder(client, folder);
  await removeFolder(folder);
  return digest;
}
