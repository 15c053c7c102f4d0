import { cp, rm } from 'node:fs/promises';
import type { TestCluster } from '../support/nodes/cluster.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { residentMiB } from './support/resident.ts';
import { Figures, formatNumber } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import { plantEntries, plantJobs, plantPipelines } from './support/planted-data.ts';
import type { BenchRun, Table } from './support/table.ts';

interface Case {
  readonly name: string;
  readonly count: number;
  readonly aim: string;
  what(count: string): string;
  plant(dataDir: string, count: number): Promise<void>;
}

const CASES: readonly Case[] = [
  { name: 'nothing', count: 0, aim: '', what: () => 'empty', plant: async () => undefined },
  {
    name: 'entries',
    count: 1_000_000,
    aim: '',
    what: (count) => `${count} entries in the log that are not applied yet`,
    plant: plantEntries,
  },
  {
    name: 'final',
    count: 1_000_000,
    aim: '≤ 5 s',
    what: (count) => `${count} finished jobs`,
    plant: (dataDir, count) => plantJobs(dataDir, count, 'succeeded'),
  },
  {
    name: 'waiting',
    count: 200_000,
    aim: '',
    what: (count) => `${count} waiting jobs`,
    plant: (dataDir, count) => plantJobs(dataDir, count, 'waiting'),
  },
  {
    name: 'pipelines',
    count: 150_000,
    aim: '',
    what: (count) => `${count} finished pipelines, each with two test runs and an image`,
    plant: plantPipelines,
  },
];

/** From the start of `quorate up` to `/readyz`: the log is read and applied, a leader elected, the runner registered. */
export const restart: Table = {
  name: 'restart',
  heading: 'Restart of one node',
  columns: ['contents of its folder', 'until it is ready', 'resident memory', 'aim'],
  async measure(run) {
    const rows: string[][] = [];
    for (const one of CASES) rows.push(await measureCase(run, one));
    return rows;
  },
};

async function measureCase(run: BenchRun, one: Case): Promise<string[]> {
  const figures = new Figures();
  const count = one.count === 0 ? 0 : run.scaled(one.count);
  run.progress(`restart: ${one.what(formatNumber(count))}`);
  await withCluster(run, { size: 1 }, async (cluster) => {
    const node = cluster.node(0);
    await node.stop();
    node.destroy();
    await one.plant(node.dataDir, count);
    const kept = `${node.dataDir}-planted`;
    await copyFolder(node.dataDir, kept);
    for (let round = 1; round <= run.rounds; round += 1) {
      await measureRestart(cluster, node, figures);
      await node.killMachine();
      await rm(node.dataDir, { recursive: true });
      await copyFolder(kept, node.dataDir);
    }
  });
  const cells = [`${figures.format('seconds', 2)} s`, `${figures.format('resident')} MiB`];
  return [one.what(formatNumber(count)), ...cells, one.aim];
}

async function measureRestart(cluster: TestCluster, node: NodeProcess, figures: Figures): Promise<void> {
  const began = performance.now();
  await cluster.restart(node);
  figures.record('seconds', (performance.now() - began) / 1000);
  figures.record('resident', await residentMiB((await node.requireFile()).pids.node));
}

async function copyFolder(from: string, to: string): Promise<void> {
  await cp(from, to, { recursive: true, filter: (path) => !path.endsWith('.sock') });
}
