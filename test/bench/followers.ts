import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { TestCluster } from '../support/nodes/cluster.ts';
import { formatNumber } from './support/figures.ts';
import type { FollowedLog } from './support/following.ts';
import { GeneratorProcess } from './support/generator-process.ts';
import { targetOf } from './jobs.ts';
import { withCluster } from './support/measured-cluster.ts';
import type { BenchRun, Table } from './support/table.ts';
import { WatchedFigures } from './support/watched-figures.ts';

const LINES = 1_000;
const EVERY_MS = 10;
const FOLLOWERS = 1_000;
const MIB = 2 ** 20;
const READY = 'ready\n';
const WRITER = `printf '${READY}'; until [ -e "$0" ]; do sleep 0.01; done; cat "$1"`;

/** Each line is the time at which it was written, by the clock that all processes of a machine share. */
function clockOf(lines: number): readonly string[] {
  const script = `let left = ${lines};
    const timer = setInterval(() => {
      process.stdout.write(process.hrtime.bigint() + '\\n');
      if ((left -= 1) === 0) clearInterval(timer);
    }, ${EVERY_MS});`;
  return [process.execPath, '-e', script];
}

/** Three nodes: from a write of a job to a reader of its log, and many readers of one log. */
export const followers: Table = {
  name: 'followers',
  heading: 'Followers of logs',
  columns: ['what', 'p50', 'p99', 'all', 'longest event-loop delay', 'leader changes'],
  async measure(run) {
    const figures = new WatchedFigures();
    using generator = new GeneratorProcess();
    await withCluster(run, { size: 3 }, async (cluster) => {
      for (let round = 1; round <= run.rounds; round += 1) {
        run.progress(`followers: round ${round}`);
        const bench = { run, figures, generator, cluster, token: await cluster.adminToken() };
        await measureDelays(bench);
        for (const count of [1, run.scaled(FOLLOWERS)]) await measureCrowd(bench, count, round);
      }
    });
    return figures.rows((row) => [
      row.cell('p50', ' ms', 1),
      row.cell('p99', ' ms', 1),
      row.cell('all', ' s', 2),
      row.cell('delay', ' ms'),
      row.cell('terms', ''),
    ]);
  },
};

interface Bench {
  readonly run: BenchRun;
  readonly figures: WatchedFigures;
  readonly generator: GeneratorProcess;
  readonly cluster: TestCluster;
  readonly token: string;
}

async function measureDelays({ run, figures, generator, cluster, token }: Bench): Promise<void> {
  const command = clockOf(run.scaled(LINES));
  const measure = async (source: FollowedLog | readonly string[]) => {
    const { p50Ms, p99Ms } = await generator.run({ kind: 'delay', source });
    return { p50: p50Ms, p99: p99Ms };
  };
  figures.record('from a write to the reader of a pipe, without a cluster', await measure(command));
  const holder = cluster.node(1);
  const places = { 'at the machine of the job': holder, 'at another node': cluster.node(2) };
  for (const [where, node] of Object.entries(places)) {
    const { id: job } = await holder.api.submit({ command, constraints: [`host == ${holder.name}`] });
    const target = await targetOf(node, token);
    await figures.watch(cluster, `from a write of the job to a follower ${where}`, () => measure({ target, job }));
  }
}

/** The job writes when all of them follow. */
async function measureCrowd(
  { figures, generator, cluster, token }: Bench,
  count: number,
  round: number,
): Promise<void> {
  const text = randomBytes(MIB / 2).toString('hex');
  const [path, go] = ['text', 'go'].map((name) => join(cluster.folder, `${name}-${round}-${count}`)) as [
    string,
    string,
  ];
  await writeFile(path, text);
  const { id: job } = await cluster.node(0).api.submit({ command: ['sh', '-c', WRITER, go, path] });
  const targets = await Promise.all(cluster.nodes.map((node) => targetOf(node, token)));
  const crowd = { targets, job, count, go, checksum: crc32(text, crc32(READY)) };
  await figures.watch(cluster, `1 MiB to ${formatNumber(count)}, over all nodes`, async () => {
    const { seconds, p50Ms, p99Ms } = await generator.run({ kind: 'follow', crowd });
    return { p50: p50Ms, p99: p99Ms, all: seconds };
  });
}
