import { readdir, readFile } from 'node:fs/promises';
import { untilIdle } from '../bench/support/machine.ts';
import { processorTimeOf } from '../bench/support/processor-time.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';

/** Processor seconds by what has used them. */
type Usage = Map<string, number>;

export interface BuildTime {
  readonly seconds: number;
  readonly usage: Usage;
}

const TICKS_PER_SECOND = 100;
/** By the names that Node gives its threads. */
const THREADS: Readonly<Record<string, string>> = {
  'node-MainThread': 'main threads',
  blobs: 'blob threads',
  'node-V8Worker': 'V8’s compilers and collectors',
};

/** Times a build, and accounts for all processors of the machine meanwhile. Linux only. */
export async function measureBuild(nodes: readonly NodeProcess[], build: () => Promise<void>): Promise<BuildTime> {
  await untilIdle();
  const before = await readUsage(nodes);
  const startedAt = performance.now();
  await build();
  const seconds = (performance.now() - startedAt) / 1000;
  const usage = await readUsage(nodes);
  for (const [user, used] of usage) usage.set(user, used - (before.get(user) ?? 0));
  return { seconds, usage };
}

export function printBuild(what: string, { seconds, usage }: BuildTime, local?: BuildTime): void {
  const ratio = local === undefined ? '' : `, ${(seconds / local.seconds).toFixed(2)} ×`;
  const parts = [...usage].filter(([, used]) => used >= 0.05).map(([user, used]) => `${user} ${used.toFixed(1)}`);
  console.log(`${what}: ${seconds.toFixed(1)} s${ratio}\n  processor seconds: ${parts.join(', ')}`);
}

async function readUsage(nodes: readonly NodeProcess[]): Promise<Usage> {
  const usage: Usage = new Map();
  const add = (user: string, seconds: number): void => void usage.set(user, (usage.get(user) ?? 0) + seconds);
  for (const node of nodes) {
    const { pids } = await node.requireFile();
    if (pids.runner !== null) {
      const { ownMs, childrenMs } = await processorTimeOf(pids.runner);
      add('jobs', childrenMs / 1000);
      add('runners', ownMs / 1000);
    }
    for (const thread of await readdir(`/proc/${pids.node}/task`)) {
      // The thread may have ended.
      const read = (file: string) => readFile(`/proc/${pids.node}/task/${thread}/${file}`, 'latin1').catch(() => '0');
      const name = (await read('comm')).trim();
      add(THREADS[name] ?? 'other threads', Number.parseInt(await read('schedstat'), 10) / 1e9);
    }
  }
  const [, ...ticks] = (await readFile('/proc/stat', 'latin1')).split(/\s+/, 8);
  const [user = 0, nice = 0, system = 0, idle = 0, ioWait = 0, irq = 0, softIrq = 0] = ticks.map(Number);
  const ofNodes = usage.values().reduce((sum, used) => sum + used, 0);
  add('other processes', (user + nice + system + irq + softIrq) / TICKS_PER_SECOND - ofNodes);
  add('idle', (idle + ioWait) / TICKS_PER_SECOND);
  return usage;
}
