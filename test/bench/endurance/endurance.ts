import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LONG_LEASE, STEADY_LEADER, type TestCluster } from '../../support/nodes/cluster.ts';
import type { WorkerProcess } from '../../support/nodes/worker-process.ts';
import { processesOf } from '../../support/processes.ts';
import { formatNumber } from '../support/figures.ts';
import { withCluster } from '../support/measured-cluster.ts';
import { kibOf } from '../support/resident.ts';
import { median, sum } from '../support/statistics.ts';
import type { BenchRun, Table } from '../support/table.ts';
import { type Activity, mixedWork } from './mixed-work.ts';

type Sample = Readonly<Record<string, number>>;

const SAMPLES = 60;
/** The allowed growth from the third quarter of the run to the last. Steady growth from nothing would be 40 %. */
const LEVEL_GROWTH = 0.05;
const smallStore = (run: BenchRun): string[] => ['--blob-space', `${Math.ceil(32 * run.size('pace', 1))}MiB`];
/** The excluded files have a fixed size, which is large enough to hide the growth of the rest. */
const WITHOUT_FIXED_FILES = ['--exclude=reserve', '--exclude=command-line'];
const MB_PER_KIB = 1024 / 1e6;

/**
 * Mixed work on three members and a worker, with short retention and small stores. The machine may be busy with other
 * work. The sizes are `minutes`, and `pace`, which multiplies the work per minute and the stores.
 */
export const endurance: Table = {
  name: 'endurance',
  heading: 'Endurance',
  columns: ['three members and a worker together', 'first quarter', 'second', 'third', 'last', 'levels off'],
  measure: (run) =>
    withCluster(run, { size: 3, flags: [...smallStore(run), ...STEADY_LEADER, ...LONG_LEASE] }, async (cluster) => {
      const worker = await cluster.launchWorker({ flags: smallStore(run) });
      await cluster.runnerOf(worker);
      await cluster.untilOffered('sandbox');
      const stop = new AbortController();
      const working = (await mixedWork(cluster)).map((activity) => repeatUntil(run, activity, stop.signal));
      const samples = await collectSamples(run, cluster, worker).finally(() => stop.abort());
      const turns = (await Promise.all(working)).flat();
      const failed = turns.filter((turn) => turn === 'failed').length;
      return [
        ...Object.keys(samples[0] ?? {}).map((name) => rowOf(name, samples)),
        [`${failed} of ${formatNumber(turns.length)} pieces of work failed`, '', '', '', '', ''],
      ];
    }),
};

async function repeatUntil(run: BenchRun, activity: Activity, signal: AbortSignal): Promise<('done' | 'failed')[]> {
  const turns: ('done' | 'failed')[] = [];
  while (!signal.aborted) {
    const next = sleep((activity.everySeconds * 1000) / run.size('pace', 1), null, { signal }).catch(() => null);
    try {
      await activity.run(turns.length);
      turns.push('done');
    } catch (error) {
      run.progress(`endurance: ${activity.name} failed: ${String(error)}`);
      turns.push('failed');
    }
    await next;
  }
  return turns;
}

async function collectSamples(run: BenchRun, cluster: TestCluster, worker: WorkerProcess): Promise<readonly Sample[]> {
  const began = performance.now();
  const samples: Sample[] = [];
  while (samples.length < SAMPLES) {
    const minute = ((samples.length + 1) * run.size('minutes', 60)) / SAMPLES;
    await sleep(Math.max(0, began + minute * 60_000 - performance.now()));
    const machines = [...cluster.nodes, worker];
    const ended = machines.find(({ running }) => !running);
    if (ended !== undefined) throw new Error(`${ended.name} has ended`);
    const sample = await sampleOf(machines.map(({ dataDir }) => dataDir));
    samples.push(sample);
    const listed = Object.entries(sample).map(([name, value]) => `${name} ${Number(value.toFixed(1))}`);
    run.progress(`endurance, minute ${formatNumber(minute, 1)}: ${listed.join('; ')}`);
  }
  return samples;
}

/** Measures these data folders and all processes that use them. The process of a job may end meanwhile. */
async function sampleOf(folders: readonly string[]): Promise<Sample> {
  const pids = folders.flatMap(processesOf);
  const ofProcesses = async (read: (pid: number) => Promise<number>): Promise<number> =>
    sum(await Promise.all(pids.map(async (pid) => (await read(pid).catch(() => 0)) || 0)));
  const diskOf = (...parts: readonly string[]): Promise<number> =>
    megabytesOf(folders.flatMap((folder) => parts.map((part) => join(folder, part))));
  return {
    'memory without program files, MB': (await ofProcesses((pid) => kibOf(pid, 'RssAnon'))) * MB_PER_KIB,
    'open files': await ofProcesses(async (pid) => (await readdir(`/proc/${pid}/fd`)).length),
    'data on disk, MB': await diskOf('.'),
    'of that, blobs and cached inputs': await diskOf('blobs', 'inputs'),
    'log and state': await diskOf('log', 'state'),
    'folders of attempts': await diskOf('runner/attempts'),
  };
}

/** `du` fails for a file that is gone, but still counts the others. */
function megabytesOf(paths: readonly string[]): Promise<number> {
  return new Promise((resolve) => {
    execFile('du', ['-skc', ...WITHOUT_FIXED_FILES, ...paths], (_, lines) =>
      resolve(Number(/(\d+)\t.*\n$/.exec(lines)?.[1]) * MB_PER_KIB),
    );
  });
}

function rowOf(name: string, samples: readonly Sample[]): readonly string[] {
  const values = samples.map((sample) => sample[name] ?? Number.NaN);
  const quarter = (n: number): number => median(values.slice(((n - 1) * SAMPLES) / 4, (n * SAMPLES) / 4));
  const growth = quarter(4) / quarter(3) - 1;
  const verdict = growth <= LEVEL_GROWTH ? 'yes' : `no: +${formatNumber(growth * 100)} %`;
  return [name, ...[1, 2, 3, 4].map((n) => formatNumber(quarter(n))), verdict];
}
