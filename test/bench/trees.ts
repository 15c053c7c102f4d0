import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { JobView } from '../../src/api/views/views.ts';
import type { TestCluster } from '../support/nodes/cluster.ts';
import { runQuorate } from '../support/command-line/command-line.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { withCluster } from './support/measured-cluster.ts';
import type { Table } from './support/table.ts';
import { WatchedFigures } from './support/watched-figures.ts';

const FILES = 10_000;
const FILES_OF_FOLDER = 100;
const TEXT = 'x'.repeat(4096);
const PATIENCE_MS = 600_000;

/** A job that finds many small files in its work folder, from its submission to its end, beside a copy of that folder. */
export const trees: Table = {
  name: 'trees',
  heading: 'Files of jobs',
  columns: ['a folder of many files of 4 KiB', 'measured', 'longest event-loop delay', 'leader changes'],
  async measure(run) {
    const figures = new WatchedFigures();
    const count = run.scaled(FILES);
    await withCluster(run, { size: 3 }, async (cluster) => {
      for (let round = 1; round <= run.rounds; round += 1) {
        run.progress(`trees: round ${round}, ${count} files`);
        const folder = join(cluster.folder, `tree-${round}`);
        await makeFiles(folder, count, round);
        await measureFolder(cluster, figures, folder);
      }
    });
    return figures.rows((row) => [row.cell('seconds', ' s', 2), row.cell('delay', ' ms'), row.cell('terms', '')]);
  },
};

async function measureFolder(cluster: TestCluster, figures: WatchedFigures, folder: string): Promise<void> {
  const [taker, other] = [cluster.node(1), cluster.node(2)];
  const time = (what: string, work: () => Promise<unknown>): Promise<void> =>
    figures.watch(cluster, what, async () => {
      const began = performance.now();
      await work();
      return { seconds: (performance.now() - began) / 1000 };
    });
  await time('`cp -r`', () => promisify(execFile)('cp', ['-r', folder, `${folder}-copy`]));
  let inputs: JobView['spec']['inputs'];
  await time('sent to the cluster by the command line', async () => {
    inputs = await send(folder, taker, await cluster.adminToken());
  });
  const run = async (at: NodeProcess, files: object): Promise<void> => {
    const { id } = await at.api.submit({ command: ['true'], constraints: [`host == ${at.name}`], ...files });
    const { state, reason } = await at.api.waitFinal(id, PATIENCE_MS);
    if (state !== 'succeeded') throw new Error(`the job ${state}: ${reason}`);
  };
  await time('a job without files', () => run(taker, {}));
  await time('the first job with them, where they were sent', () => run(taker, { inputs }));
  await time('the next job with them there', () => run(taker, { inputs }));
  await time('the first job at a node that lacks a part of them', () => run(other, { inputs }));
}

/** Each of other bytes. */
async function makeFiles(folder: string, count: number, seed: number): Promise<void> {
  for (let n = 0; n < count; n += 1) {
    const within = join(folder, String(Math.floor(n / FILES_OF_FOLDER)));
    if (n % FILES_OF_FOLDER === 0) await mkdir(within, { recursive: true });
    await writeFile(join(within, String(n)), `${seed} ${n} ${TEXT}`);
  }
}

/** With a job that waits for a date that does not come: its inputs are those of the others. */
async function send(folder: string, to: NodeProcess, token: string): Promise<JobView['spec']['inputs']> {
  const env = { QUORATE_URL: (await to.requireFile()).http, QUORATE_TOKEN: token };
  const args = ['submit', '--input', folder, '--not-before', '2099-01-01T00:00:00Z', '--json', '--', 'true'];
  const { code, stdout, stderr } = await runQuorate(args, { env, timeoutMs: PATIENCE_MS });
  if (code !== 0) throw new Error(`the folder was not uploaded: ${stderr}`);
  return (JSON.parse(stdout) as JobView).spec.inputs;
}
