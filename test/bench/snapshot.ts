import { readFile } from 'node:fs/promises';
import type { TestCluster } from '../support/nodes/cluster.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { longestDelayMs } from './support/event-loop-delay.ts';
import { Figures, formatNumber } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import { cutLog, plantJobs } from './support/planted-data.ts';
import { processorTimeOf } from './support/processor-time.ts';
import type { Table } from './support/table.ts';
import { whileSubmitting } from './support/while-submitting.ts';

const JOBS = 300_000;
const BYTES_OF_MIB = 2 ** 20;
const PATIENCE_MS = 60 * 60_000;

/**
 * A node joins a cluster of one whose log is compacted, while a client submits one job after another. The node's own
 * log shows what arrived and when.
 */
export const snapshot: Table = {
  name: 'snapshot',
  heading: 'Snapshot to a joining node',
  columns: [
    'state',
    'size',
    'transfer',
    'snapshots',
    'installed in',
    "leader's processor time",
    "joiner's",
    "leader's longest event-loop delay",
    "joiner's",
    'submit p50',
    'submit p99',
  ],
  async measure(run) {
    const figures = new Figures();
    const count = run.scaled(JOBS);
    run.progress(`snapshot: ${formatNumber(count)} finished jobs`);
    await withCluster(run, { size: 1 }, async (cluster) => {
      const leader = cluster.node(0);
      await leader.stop();
      await plantJobs(leader.dataDir, count, 'history');
      await cutLog(leader.dataDir);
      await cluster.restart(leader);
      for (let round = 1; round <= run.rounds; round += 1) await measureJoin(cluster, leader, figures);
    });
    return [rowOf(figures, count)];
  },
};

async function measureJoin(cluster: TestCluster, leader: NodeProcess, figures: Figures): Promise<void> {
  await longestDelayMs(leader.api);
  const node = cluster.add();
  const leaderMsBefore = await processorMsOf(leader);
  const submitted = await whileSubmitting(leader, async () => {
    await node.launch('up', ['--join', await leader.readSecret('join.token'), ...(await cluster.flagsOf(node))]);
    await node.ready(PATIENCE_MS);
    return {};
  });
  figures.record('leaderProcessor', ((await processorMsOf(leader)) - leaderMsBefore) / 1000);
  figures.record('joinerProcessor', (await processorMsOf(node)) / 1000);
  figures.record('p50', submitted['p50'] ?? Number.NaN);
  figures.record('p99', submitted['p99'] ?? Number.NaN);
  node.token = await cluster.adminToken();
  await node.ready();
  const snapshots = await loggedBy(node, 'received a snapshot');
  const [received = {}] = snapshots;
  const [installed = {}] = await loggedBy(node, 'installed a snapshot');
  const mib = Number(received['bytes']) / BYTES_OF_MIB;
  figures.record('snapshots', snapshots.length);
  figures.record('mib', mib);
  figures.record('rate', (mib / Number(received['ms'])) * 1000);
  figures.record('installed', Number(installed['ms']) / 1000);
  figures.record('leader', await longestDelayMs(leader.api));
  figures.record('joiner', await longestDelayMs(node.api));
}

async function processorMsOf(node: NodeProcess): Promise<number> {
  return (await processorTimeOf((await node.requireFile()).pids.node)).ownMs;
}

async function loggedBy(node: NodeProcess, message: string): Promise<readonly Record<string, unknown>[]> {
  const lines = (await readFile(node.logPath, 'utf8')).split('\n').filter((text) => text.includes(`"${message}"`));
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

function rowOf(figures: Figures, count: number): readonly string[] {
  return [
    `${formatNumber(count)} finished jobs`,
    `${figures.format('mib')} MiB`,
    `${figures.format('rate', 1)} MiB/s`,
    figures.format('snapshots'),
    `${figures.format('installed', 2)} s`,
    `${figures.format('leaderProcessor', 1)} s`,
    `${figures.format('joinerProcessor', 1)} s`,
    `${figures.format('leader')} ms`,
    `${figures.format('joiner')} ms`,
    `${figures.format('p50', 1)} ms`,
    `${figures.format('p99', 1)} ms`,
  ];
}
