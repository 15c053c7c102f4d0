import { setTimeout as sleep } from 'node:timers/promises';
import type { TestCluster } from '../support/nodes/cluster.ts';
import type { NodeApi } from '../support/nodes/node-api.ts';
import { waitUntil } from '../support/wait-until.ts';
import { formatNumber } from './support/figures.ts';
import { withCluster } from './support/measured-cluster.ts';
import { quantileOf } from './support/statistics.ts';
import type { BenchRun, Table } from './support/table.ts';

const KILLS = 50;
const CLIENTS_PER_NODE = 2;
const PAUSE_MS = 5;
const PAUSE_AFTER_FAILURE_MS = 10;
const TIMEOUT_MS = 5_000;
/** Between two kills once all is well, and up to as much more: they must not keep step with heartbeats. */
const CALM_MS = 500;

/** Submissions alone: the jobs wait for a date that does not come. */
const WAITING = { command: ['true'], notBefore: '2099-01-01T00:00:00Z' };

/**
 * From `kill -9` of the leader until a submission that was begun after it is acknowledged, by whichever node. The killed
 * one is started again, and catches up, before the next kill. All kills are of one cluster: there are no rounds.
 */
export const failover: Table = {
  name: 'failover',
  heading: 'Unavailability after the leader is killed',
  columns: ['kills', 'p50', 'p90', 'p99', 'longest', 'aim'],
  async measure(run) {
    const times = await measureKills(run, run.scaled(KILLS));
    const quantiles = [0.5, 0.9, 0.99, 1].map((quantile) => `${formatNumber(quantileOf(times, quantile))} ms`);
    return [[String(times.length), ...quantiles, 'p99 ≤ 1 s']];
  },
};

async function measureKills(run: BenchRun, count: number): Promise<readonly number[]> {
  return await withCluster(run, { size: 3 }, async (cluster) => {
    await using clients = new Clients();
    for (const node of cluster.nodes) clients.use(await node.withToken(await cluster.adminToken()));
    const times: number[] = [];
    while (times.length < count) {
      await sleep(CALM_MS * (1 + Math.random()));
      times.push(await measureKill(cluster, clients));
      if (times.length % 10 === 0) run.progress(`failover: ${times.length} kills`);
    }
    return times;
  });
}

async function measureKill(cluster: TestCluster, clients: Clients): Promise<number> {
  const leader = await cluster.leader();
  const killedAt = performance.now();
  clients.watchFrom(killedAt);
  await leader.killNode();
  const servedAt = await waitUntil('a submission after the kill', () => clients.servedAt, { everyMs: 5 });
  await cluster.restart(leader);
  await caughtUp(cluster);
  return servedAt - killedAt;
}

async function caughtUp(cluster: TestCluster): Promise<void> {
  await waitUntil('all nodes to apply the committed entries', async () => {
    const views = await Promise.all(cluster.nodes.map((node) => node.api.cluster()));
    const committed = Math.max(...views.map((view) => view.commitIndex));
    const known = new Set(views.map((view) => view.leader));
    const near = views.every((view) => view.appliedIndex >= committed - 100);
    return near && known.size === 1 && !known.has(null) ? true : null;
  });
}

/** Submit all the time, each at one node. */
class Clients {
  readonly #apis: NodeApi[] = [];
  readonly #running: Promise<void>[] = [];
  #since = Infinity;
  #servedAt: number | null = null;
  #stopped = false;

  /** When the first submission that was begun since then was acknowledged. */
  get servedAt(): number | null {
    return this.#servedAt;
  }

  watchFrom(time: number): void {
    this.#since = time;
    this.#servedAt = null;
  }

  use(api: NodeApi): void {
    this.#apis.push(api);
    for (let index = 0; index < CLIENTS_PER_NODE; index += 1) this.#running.push(this.#client(api));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
    for (const api of this.#apis) api.close();
  }

  async #client(api: NodeApi): Promise<void> {
    while (!this.#stopped) {
      const begunAt = performance.now();
      const done = await submit(api);
      if (done && begunAt >= this.#since) this.#servedAt ??= performance.now();
      await sleep(done ? PAUSE_MS : PAUSE_AFTER_FAILURE_MS);
    }
  }
}

async function submit({ http }: NodeApi): Promise<boolean> {
  try {
    return (await http.post('/v1/jobs', WAITING, { timeoutMs: TIMEOUT_MS })).status === 201;
  } catch {
    return false;
  }
}
