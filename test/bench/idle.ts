import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { Figures } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import { processorTimeOf } from './support/processor-time.ts';
import { residentMiB } from './support/resident.ts';
import type { Table } from './support/table.ts';

const SIZES = [1, 3];
/** After the start, until what happens only once is over. */
const SETTLE_MS = 30_000;
const IDLE_MS = 30_000;
const TARGETS = ['≤ 0.7 s', '≤ 0.5 %', '≤ 120 MiB'];

/** What a node costs a machine that has nothing to do for it. */
export const idle: Table = {
  name: 'idle',
  heading: 'An idle node',
  columns: ['', ...SIZES.map((size) => (size === 1 ? 'alone' : `one of ${size}`)), 'target'],
  async measure(run) {
    const figures = new Figures();
    for (let round = 1; round <= run.rounds; round += 1) {
      for (const size of SIZES) {
        run.progress(`idle: ${size} nodes, round ${round}`);
        await withCluster(run, { size }, (cluster) => measureNode(figures, size, cluster.node(size - 1)));
      }
    }
    const row = (name: string, unit: string, digits: number) =>
      SIZES.map((size) => `${figures.format(`${name} ${size}`, digits)} ${unit}`);
    return [
      ['processor time until ready', ...row('start', 's', 2), TARGETS[0] ?? ''],
      ['processor time while idle, of one core', ...row('idle', '%', 2), TARGETS[1] ?? ''],
      ['resident memory', ...row('memory', 'MiB', 0), TARGETS[2] ?? ''],
    ];
  },
};

/** Counts the node and its runner process together. */
async function measureNode(figures: Figures, size: number, node: NodeProcess): Promise<void> {
  const { pids } = await node.requireFile();
  const processes = [pids.node, pids.runner].filter((pid) => pid !== null);
  const used = async (): Promise<number> => {
    const times = await Promise.all(processes.map(processorTimeOf));
    return times.reduce((sum, { ownMs }) => sum + ownMs, 0);
  };
  figures.record(`start ${size}`, (await used()) / 1000);
  await sleep(SETTLE_MS);
  const before = await used();
  await sleep(IDLE_MS);
  figures.record(`idle ${size}`, (((await used()) - before) / IDLE_MS) * 100);
  const resident = await Promise.all(processes.map(residentMiB));
  figures.record(
    `memory ${size}`,
    resident.reduce((sum, mib) => sum + mib, 0),
  );
}
