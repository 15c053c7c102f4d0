import { parseArgs } from 'node:util';
import { bazel } from './bazel.ts';
import { blobs } from './blobs.ts';
import { consensus } from './consensus.ts';
import { consolePages } from './browser/console.ts';
import { costs } from './costs.ts';
import { distribute } from './distribute.ts';
import { failover } from './failover.ts';
import { followers } from './followers.ts';
import { graphs } from './graphs.ts';
import { idle } from './idle.ts';
import { isolation } from './isolation.ts';
import { jobs } from './jobs.ts';
import { lists } from './lists.ts';
import { describeMachine } from './support/machine.ts';
import { memory } from './memory.ts';
import { million } from './million.ts';
import { pipelines } from './pipelines.ts';
import { remoteExecution } from './remote-execution.ts';
import { restart } from './restart.ts';
import { scheduling } from './scheduling.ts';
import { snapshot } from './snapshot.ts';
import { type BenchRun, formatTable, type Table } from './support/table.ts';
import { flakyTests, testStrategies } from './test-strategies.ts';
import { trees } from './trees.ts';
import { fleet } from './workers/fleet.ts';
import { workers } from './workers/workers.ts';

/** Measures the named tables, or all, on this machine and prints them. */
const TABLES: readonly Table[] = [
  jobs,
  costs,
  isolation,
  scheduling,
  graphs,
  consensus,
  restart,
  idle,
  snapshot,
  lists,
  failover,
  fleet,
  workers,
  memory,
  million,
  blobs,
  distribute,
  trees,
  followers,
  pipelines,
  consolePages,
  bazel,
  remoteExecution,
  testStrategies,
  flakyTests,
];
const LEAST_COUNT = 10;

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    size: { type: 'string', multiple: true, default: [] },
  },
});
const rounds = Number(flags.rounds);
const scale = Number(flags.scale);
const sizes = new Map(flags.size.map((size) => [size.split('=')[0], Number(/^\w+=(\d+)$/.exec(size)?.[1])]));
const unknown = positionals.filter((name) => !TABLES.some((table) => table.name === name));
if (unknown.length > 0 || !(rounds >= 1) || !(scale > 0) || sizes.values().some(Number.isNaN)) {
  const names = TABLES.map(({ name }) => name).join(', ');
  console.error(`usage: scripts/bench [TABLE …] [--rounds N] [--scale FACTOR] [--size NAME=N …]; the tables: ${names}`);
  process.exit(2);
}

const folders: { remove(): Promise<void> }[] = [];
const run: BenchRun = {
  rounds,
  scaled: (count) => Math.max(LEAST_COUNT, Math.round(count * scale)),
  size: (name, otherwise) => sizes.get(name) ?? otherwise,
  progress: (text) => process.stderr.write(`${text}\n`),
  removeAtTheEnd: (folder) => folders.push(folder),
};

console.log(`${await describeMachine()}; medians of ${rounds} rounds${scale === 1 ? '' : `, counts × ${scale}`}\n`);
try {
  for (const table of TABLES) {
    if (positionals.length > 0 && !positionals.includes(table.name)) continue;
    console.log(formatTable(table, await table.measure(run)));
  }
} finally {
  for (const folder of folders) await folder.remove();
}
