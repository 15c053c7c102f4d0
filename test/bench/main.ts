import { parseArgs } from 'node:util';
import { blobs } from './blobs.ts';
import { consensus } from './consensus.ts';
import { consolePages } from './browser/console.ts';
import { costs } from './costs.ts';
import { endurance } from './endurance/endurance.ts';
import { failover } from './failover.ts';
import { followers } from './followers.ts';
import { graphs } from './graphs.ts';
import { isolation } from './isolation.ts';
import { jobs } from './jobs.ts';
import { lists } from './lists.ts';
import { describeMachine } from './support/machine.ts';
import { memory } from './memory.ts';
import { million } from './million.ts';
import { pipelines } from './pipelines.ts';
import { pushes } from './pushes.ts';
import { remoteExecution } from './remote-execution.ts';
import { repair } from './repair.ts';
import { reuse } from './reuse.ts';
import { restart } from './restart.ts';
import { scheduling } from './scheduling.ts';
import { smallDisks } from './small-disks/small-disks.ts';
import { smallStores } from './small-stores/small-stores.ts';
import { snapshot } from './snapshot.ts';
import { against, growth, summary, withBucket } from './summary/tables.ts';
import { WORKLOADS } from './summary/workloads/all.ts';
import { type BenchRun, formatTable, type Table } from './support/table.ts';
import { flakyTests, testStrategies } from './test-strategies.ts';
import { fleet } from './workers/fleet.ts';
import { loading } from './workers/loading.ts';
import { workers } from './workers/workers.ts';

const LEAST_COUNT = 10;

const USAGE =
  'usage: scripts/bench [TABLE … | --against COMMIT] [--only WORKLOAD,…] [--rounds N] [--scale FACTOR] [--size NAME=N …]';

const { values: flags, positionals } = readArguments();
const only = flags.only?.split(',') ?? WORKLOADS.map(({ name }) => name);
const workloads = WORKLOADS.filter(({ name }) => only.includes(name));

/** Measures the named tables, or all, on this machine and prints them. */
const TABLES: readonly Table[] = [
  summary(workloads),
  growth(workloads),
  withBucket(workloads),
  jobs,
  costs,
  isolation,
  scheduling,
  graphs,
  consensus,
  restart,
  snapshot,
  lists,
  failover,
  fleet,
  workers,
  loading,
  memory,
  million,
  blobs,
  repair,
  followers,
  pipelines,
  reuse,
  pushes,
  consolePages,
  remoteExecution,
  testStrategies,
  flakyTests,
  endurance,
  smallStores,
  smallDisks,
];
const rounds = flags.rounds === undefined ? null : Number(flags.rounds);
const scale = Number(flags.scale);
const sizes = new Map(flags.size.map((size) => [size.split('=')[0], Number(/^\w+=(\d+)$/.exec(size)?.[1])]));
expectKnown('table', positionals, TABLES);
expectKnown('workload', only, WORKLOADS);
if (flags.against !== undefined && positionals.length > 0) refuse('--against takes no tables; choose with --only');
if (!((rounds ?? 1) >= 1 && scale > 0) || sizes.values().some(Number.isNaN)) refuse('a number is not valid');
if (flags.help) {
  console.log(
    `${USAGE}\ntables: ${namesOf(TABLES)}\nworkloads of summary, growth and --against: ${namesOf(WORKLOADS)}`,
  );
  process.exit(0);
}
const tables = flags.against === undefined ? TABLES : [await against(workloads, flags.against).catch(refuse)];
// The handlers of the exit end the clusters.
process.once('SIGINT', () => process.exit(130)).once('SIGTERM', () => process.exit(143));

const folders: { remove(): Promise<void> }[] = [];
const run: Omit<BenchRun, 'rounds'> = {
  scaled: (count) => Math.max(LEAST_COUNT, Math.round(count * scale)),
  size: (name, otherwise) => sizes.get(name) ?? otherwise,
  progress: (text) => process.stderr.write(`${text}\n`),
  removeAtTheEnd: (folder) => folders.push(folder),
};

console.log(`${await describeMachine()}${scale === 1 ? '' : `; counts × ${scale}`}\n`);
try {
  for (const table of tables) {
    if (positionals.length > 0 && !positionals.includes(table.name)) continue;
    console.log(formatTable(table, await table.measure({ ...run, rounds: rounds ?? table.rounds ?? 1 })));
  }
} finally {
  for (const folder of folders) await folder.remove();
}

function readArguments() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        against: { type: 'string' },
        help: { type: 'boolean', default: false },
        only: { type: 'string' },
        rounds: { type: 'string' },
        scale: { type: 'string', default: '1' },
        size: { type: 'string', multiple: true, default: [] },
      },
    });
  } catch (error) {
    return refuse(error);
  }
}

function namesOf(all: readonly { readonly name: string }[]): string {
  return all.map(({ name }) => name).join(', ');
}

function expectKnown(kind: string, names: readonly string[], all: readonly { readonly name: string }[]): void {
  const unknown = names.find((wanted) => !all.some(({ name }) => name === wanted));
  if (unknown !== undefined) refuse(`there is no ${kind} '${unknown}'; there are: ${namesOf(all)}`);
}

function refuse(cause: unknown): never {
  console.error(`scripts/bench: ${cause instanceof Error ? cause.message : String(cause)}\n${USAGE}`);
  process.exit(2);
}
