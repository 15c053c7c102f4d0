import { readFile } from 'node:fs/promises';
import type { TestCluster } from '../support/nodes/cluster.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { longestDelayMs } from './support/event-loop-delay.ts';
import { Figures, formatNumber } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import { cutLog, plantJobs } from './support/planted-data.ts';
import type { Table } from './support/table.ts';

const JOBS = 300_000;
const BYTES_OF_MIB = 2 ** 20;

/** A node joins a cluster of one whose log is compacted; its own log shows what arrived and when. */
export const snapshot: Table = {
  name: 'snapshot',
  heading: 'Snapshot to a joining node',
  columns: ['state', 'size', 'transfer', 'installed in', "leader's longest event-loop delay", "joiner's"],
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
  const node = await cluster.join();
  const received = await loggedBy(node, 'received a snapshot');
  const installed = await loggedBy(node, 'installed a snapshot');
  const mib = Number(received['bytes']) / BYTES_OF_MIB;
  figures.record('mib', mib);
  figures.record('rate', (mib / Number(received['ms'])) * 1000);
  figures.record('installed', Number(installed['ms']) / 1000);
  figures.record('leader', await longestDelayMs(leader.api));
  figures.record('joiner', await longestDelayMs(node.api));
}

function loggedBy(node: NodeProcess, message: string): Promise<Record<string, unknown>> {
  return waitUntil(`${node.name} to log "${message}"`, async () => {
    const line = (await readFile(node.logPath, 'utf8')).split('\n').find((text) => text.includes(`"${message}"`));
    return line === undefined ? null : (JSON.parse(line) as Record<string, unknown>);
  });
}

function rowOf(figures: Figures, count: number): readonly string[] {
  return [
    `${formatNumber(count)} finished jobs`,
    `${figures.format('mib')} MiB`,
    `${figures.format('rate', 1)} MiB/s`,
    `${figures.format('installed', 2)} s`,
    `${figures.format('leader')} ms`,
    `${figures.format('joiner')} ms`,
  ];
}
