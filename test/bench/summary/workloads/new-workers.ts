import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestCluster } from '../../../support/nodes/cluster.ts';
import type { NodePlace } from '../../../support/nodes/node-process.ts';
import { processorTimeOf } from '../../support/processor-time.ts';
import { quantileOf, sum } from '../../support/statistics.ts';
import { repeat, secondsOf } from '../../support/timing.ts';
import type { Setting, Workload } from '../workload.ts';
import { BOUND, runBound, startHolders } from './files-bound.ts';
import { hasWorkers, runJob, settle, upload } from './files.ts';

const WORKERS = 20;
const FOLDERS = 50;
/** 4 MB. As in installed packages, most files are small and most bytes are in large ones. */
export const SIZES_IN_FOLDER: readonly number[] = [2_000_000, 800_000, 400_000, ...Array<number>(100).fill(8000)];
const WAITING = { command: ['true'], notBefore: '2099-01-01T00:00:00Z' };
const SUBMIT_EVERY_MS = 100;
const WARM_UP = { count: 500, clients: 4 };
/**
 * Real members do not share processors with their workers. Without priority, the start of 40 processes on two cores
 * causes elections even in the uninvolved cluster. Linux schedules sessions first, and only root may raise one.
 */
const RAISE_SESSION = 'echo -15 > /proc/self/autogroup; exec "$0" "$@"';
export const FOREGROUND: NodePlace = { prefix: ['setsid', 'sh', '-c', RAISE_SESSION], env: {}, socketPath: null };
const BACKGROUND: NodePlace = { prefix: ['nice', '-n', '19'], env: {}, socketPath: null };

interface Watched {
  readonly seconds: number;
  /** The 99th percentile of the latency of submissions, in milliseconds. */
  readonly p99: number;
  readonly elections: number;
  /** The processor time of all members. */
  readonly usedSeconds: number;
}

/**
 * Workers start at once, and each runs a job with the same inputs, while a client submits jobs at a follower. A second
 * cluster gets only such submissions, so it has exactly the same load from other programs.
 */
export const newWorkers: Workload = {
  name: 'new-workers',
  warmUp: false,
  maxRounds: 1,
  figures: [
    { key: 'rate', title: '20 new workers that load 200 MB each', unit: '/min', targets: [[BOUND, '']] },
    { key: 'p99', title: 'submissions meanwhile, p99', unit: 'ms', targets: [[null, '']] },
    { key: 'relative', title: 'relative to an uninvolved cluster beside it', unit: '×', targets: [[null, '≤ 3 ×']] },
    { key: 'elections', title: 'changes of leader meanwhile', unit: '', targets: [[null, '0']] },
    { key: 'supply', title: 'new workers that one core of each member supplies', unit: '/min', targets: [[null, '']] },
  ],
  async quorate(setting) {
    const { program } = setting;
    if (!(await hasWorkers(program))) return 'this version has no workers';
    const cluster = await startMembers(setting);
    const uninvolved = await startMembers(setting);
    const spec = { command: ['test', '-s', '0/0'], inputs: await upload(cluster, cluster.node(1), makeTree(setting)) };
    return async () => {
      await settle();
      const stopOwn = await watch(cluster);
      const stopOther = await watch(uninvolved);
      await loadAtOnce(async () =>
        runJob(cluster, (await cluster.launchWorker({ program, place: BACKGROUND })).name, spec),
      );
      const [own, other] = await Promise.all([stopOwn(), stopOther()]);
      for (const worker of cluster.workers) worker.destroy();
      const forWorkers = own.usedSeconds - other.usedSeconds;
      return {
        ...own,
        rate: perMinute(own.seconds),
        relative: own.p99 / other.p99,
        uninvolvedElections: other.elections,
        supply: perMinute(forWorkers / cluster.nodes.length),
      };
    };
  },
  peers: {
    async [BOUND](setting) {
      const holders = await startHolders(setting);
      await runBound('store', makeTree(setting), holders);
      return async () => {
        await settle();
        const load = (n: number) =>
          runBound('load', join(setting.folder, String(n)), holders.slice(n % holders.length));
        return { rate: perMinute(await secondsOf(() => loadAtOnce(load))) };
      };
    },
  },
};

function perMinute(secondsForAll: number): number {
  return (WORKERS / secondsForAll) * 60;
}

async function startMembers(setting: Setting): Promise<TestCluster> {
  const cluster = await setting.startCluster(3, ['--no-runner'], { place: () => FOREGROUND });
  const [follower = cluster.node(1)] = await cluster.followers();
  await repeat(WARM_UP, () => follower.api.submit(WAITING));
  return cluster;
}

function makeTree({ folder, scaled }: Setting): string {
  const tree = join(folder, 'tree');
  for (let n = 0; n < scaled(FOLDERS); n += 1) {
    mkdirSync(join(tree, String(n)), { recursive: true });
    for (const [file, size] of SIZES_IN_FOLDER.entries()) writeFileSync(join(tree, `${n}/${file}`), randomBytes(size));
  }
  return tree;
}

function loadAtOnce(load: (number: number) => Promise<unknown>): Promise<unknown> {
  return repeat({ count: WORKERS, clients: WORKERS }, load);
}

/**
 * Submits jobs until the returned function is called. They do not wait for each other, so a long pause counts for all
 * that it delays. A failure counts as an infinite time.
 */
async function watch(cluster: TestCluster): Promise<() => Promise<Watched>> {
  const [{ api } = cluster.node(1)] = await cluster.followers();
  const { term } = await api.cluster();
  const usedBefore = await usedSecondsOf(cluster);
  const times: Promise<number>[] = [];
  const submit = (): Promise<number> => secondsOf(() => api.submit(WAITING)).catch(() => Infinity);
  const timer = setInterval(() => times.push(submit()), SUBMIT_EVERY_MS).unref();
  const began = performance.now();
  return async () => {
    clearInterval(timer);
    return {
      seconds: (performance.now() - began) / 1000,
      p99: quantileOf(await Promise.all(times), 0.99) * 1000,
      elections: (await api.cluster()).term - term,
      usedSeconds: (await usedSecondsOf(cluster)) - usedBefore,
    };
  };
}

export async function usedSecondsOf({ nodes }: TestCluster): Promise<number> {
  const times = await Promise.all(nodes.map(async (node) => processorTimeOf((await node.requireFile()).pids.node)));
  return sum(times.map(({ ownMs }) => ownMs)) / 1000;
}
