import { join } from 'node:path';
import type { RunnerView } from '../../../src/api/views/views.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { type Isolation, isolationLabel } from '../../../src/jobs/isolation.ts';
import { freeAddress } from '../free-address.ts';
import { expectStatus } from './node-api.ts';
import { NodeProcess, type NodePlace } from './node-process.ts';
import { makeTempFolder, type TempFolder } from '../temp-folder.ts';
import { GiveUp, waitUntil } from '../wait-until.ts';
import { splitFlags } from './split-flags.ts';
import { WorkerProcess, type WorkerProcessOptions } from './worker-process.ts';

/** With TEST_RUNNERS=workers, each node of a test is a member without a runner, and a worker on the same machine. */
export const ON_WORKERS: boolean = process.env['TEST_RUNNERS'] === 'workers';

/**
 * For tests that need the leader to stay, or members to count as alive. With the default, a stall of 400 ms changes
 * either.
 */
export const STEADY_LEADER = ['--election', '3s'] as const;

/** For tests that restart a node whose jobs must survive, however long the start takes. */
export const LONG_LEASE = ['--runner-lease', '2m'] as const;

export interface ClusterOptions {
  readonly size: number;
  /** For every node, at the first start only. */
  readonly flags?: readonly string[];
  /** Where each runs and listens; this machine's loopback by default. */
  readonly site?: NodeSite;
  /** All serve gRPC at this port, each at a loopback address of its own: one name can stand for all. */
  readonly grpcPort?: number;
  /** The command that starts the nodes, when it is not that of the current sources. */
  readonly program?: string;
}

export interface NodeSite {
  /** @param folder of the node, not made yet */
  place(name: string, folder: string): NodePlace;
  /** At the first start; on the loopback by default. */
  listen?(name: string): readonly string[];
}

async function onLoopback(): Promise<readonly string[]> {
  return ['--http', await freeAddress(), '--p2p', await freeAddress(), '--grpc', await freeAddress()];
}

/** Real nodes on this machine, joined with the token that the first one printed. */
export class TestCluster {
  readonly nodes: NodeProcess[] = [];
  readonly workers: WorkerProcess[] = [];
  readonly folder: string;
  readonly #temp: TempFolder;
  readonly #flags: readonly string[];
  readonly #site: NodeSite | null;
  readonly #grpcPort: number | null;
  readonly #program: string | null;
  readonly #workerOf = new Map<NodeProcess, WorkerProcess>();
  #poolToken: Promise<string> | null = null;
  #added = 0;
  readonly #onExit = () => this.#destroyAll();

  static async start(options: ClusterOptions): Promise<TestCluster> {
    const cluster = new TestCluster(await makeTempFolder('cluster'), options);
    try {
      await cluster.bootstrap();
      if (options.size > 3) await cluster.wantVoters(options.size);
      while (cluster.nodes.length < options.size) await cluster.join();
      if (options.size > 1) await cluster.settled();
    } catch (error) {
      const tails = cluster.logTails();
      await cluster.close();
      throw new Error(`the cluster did not start\n${tails}`, { cause: error });
    }
    return cluster;
  }

  private constructor(temp: TempFolder, { flags = [], site, grpcPort, program }: ClusterOptions) {
    this.#temp = temp;
    this.folder = temp.path;
    this.#flags = flags;
    this.#site = site ?? null;
    this.#grpcPort = grpcPort ?? null;
    this.#program = program ?? null;
    process.once('exit', this.#onExit);
  }

  /** A node that is not started yet. */
  add(): NodeProcess {
    this.#added += 1;
    const name = `node-${this.#added}`;
    const folder = join(this.folder, name);
    const node = new NodeProcess({ name, folder, ...(this.#site && { place: this.#site.place(name, folder) }) });
    if (this.#program !== null) node.program = this.#program;
    this.nodes.push(node);
    return node;
  }

  async bootstrap(): Promise<NodeProcess> {
    const node = this.add();
    await node.start('up', ['--bootstrap', ...(await this.flagsOf(node))]);
    node.token = await node.readSecret('admin.token');
    await node.ready();
    await this.#startWorkerOf(node);
    return node;
  }

  async join(token?: string): Promise<NodeProcess> {
    const joinToken = token ?? (await this.node(0).readSecret('join.token'));
    const node = this.add();
    await node.start('up', ['--join', joinToken, ...(await this.flagsOf(node))]);
    node.token = await this.adminToken();
    await node.ready();
    await this.#startWorkerOf(node);
    return node;
  }

  /** How many the leader lets vote; three by default. */
  async wantVoters(count: number): Promise<void> {
    const settings = JSON.stringify({ voters: count });
    expectStatus(await this.node(0).api.http.send('PUT', '/v1/cluster/settings', { body: settings }), 200);
  }

  /** With nothing but its data folder, as a user would start it again. */
  async restart(node: NodeProcess): Promise<void> {
    await node.start('up', []);
    const worker = this.#workerOf.get(node);
    if (worker?.running === false) worker.launch();
  }

  /** The credential of the pool `test`. */
  poolToken(): Promise<string> {
    return (this.#poolToken ??= this.node(0).api.poolToken('test'));
  }

  /** Starts a worker that knows all nodes, and returns before it is registered. */
  async launchWorker(options: Partial<WorkerProcessOptions> = {}): Promise<WorkerProcess> {
    const token = options.token ?? (await this.poolToken());
    const urls = options.urls ?? (await this.urls());
    const name = `worker-${this.workers.length + 1}`;
    const worker = new WorkerProcess({ name, folder: join(this.folder, name), flags: [], ...options, urls, token });
    this.workers.push(worker);
    worker.launch();
    return worker;
  }

  /** Waits until the worker is ready for jobs. */
  async runnerOf(worker: WorkerProcess): Promise<RunnerView> {
    return await waitUntil(`${worker.name} to be ready`, async () => {
      if (!worker.running) throw new GiveUp(`${worker.name} has ended\n${worker.logTail()}`);
      const runners = (await this.#running()[0]?.api.runners()) ?? [];
      return runners.find(({ labels, state }) => labels['host'] === worker.name && state === 'ready') ?? null;
    });
  }

  /** The id of the runner on the machine of this node. */
  async runnerIdOf(node: NodeProcess): Promise<string> {
    const worker = this.#workerOf.get(node);
    return worker === undefined ? (await node.requireFile()).nodeId : (await this.runnerOf(worker)).id;
  }

  /** The data folder with the runner's files and images on the machine of this node. */
  runnerDataOf(node: NodeProcess): string {
    return (this.#workerOf.get(node) ?? node).dataDir;
  }

  async urls(): Promise<readonly string[]> {
    return await Promise.all(this.nodes.map(async (node) => `http://${(await node.requireFile()).http}`));
  }

  node(position: number): NodeProcess {
    const node = this.nodes[position];
    if (node === undefined) throw new Error(`no node ${position}`);
    return node;
  }

  adminToken(): Promise<string> {
    return this.node(0).readSecret('admin.token');
  }

  /** As a user's program has it: it moves on to the next of these nodes when one is away. */
  async client(...nodes: readonly NodeProcess[]): Promise<QuorateClient> {
    const files = await Promise.all(nodes.map((node) => node.requireFile()));
    return new QuorateClient({ urls: files.map(({ http }) => http), token: await this.adminToken() });
  }

  /** The node that a majority of the running ones takes for the leader. */
  async leader(): Promise<NodeProcess> {
    return await waitUntil('a running leader that a majority knows', async () => {
      const views = await Promise.allSettled(this.#running().map((node) => node.api.cluster()));
      const votes = views.flatMap((view) => (view.status === 'fulfilled' ? [view.value.leader] : []));
      const majority = Math.floor(this.nodes.length / 2) + 1;
      const agreed = votes.find((vote) => vote !== null && votes.filter((other) => other === vote).length >= majority);
      // The others still name a leader that has just been killed.
      for (const node of this.#running()) if (agreed && (await node.file())?.nodeId === agreed) return node;
      return null;
    });
  }

  async transferTo(node: NodeProcess): Promise<void> {
    const { nodeId } = await node.requireFile();
    await waitUntil(`${node.name} to lead`, async () => {
      const leader = await this.leader();
      if (leader === node) return true;
      await leader.api.http.post('/v1/cluster/transfer', { to: nodeId });
      return null;
    });
  }

  async followers(): Promise<readonly NodeProcess[]> {
    const leader = await this.leader();
    return this.#running().filter((node) => node !== leader);
  }

  /** Every node votes, and every runner is ready, as seen by every node. */
  async settled(): Promise<void> {
    await waitUntil('all nodes to be voters with a ready runner', async () => {
      for (const node of this.#running()) {
        const { members } = await node.api.cluster();
        if (members.filter((member) => member.role === 'voter').length !== this.nodes.length) return null;
        const runners = await node.api.runners();
        const expected = this.#flags.includes('--no-runner') ? 0 : this.nodes.length;
        if (runners.filter((runner) => runner.state === 'ready').length !== expected) return null;
      }
      return true;
    });
  }

  /** Each machine finds out by itself, after its node is ready, how it can isolate jobs. */
  async untilOffered(...isolations: readonly Isolation[]): Promise<void> {
    const labels = isolations.map(isolationLabel);
    await waitUntil(`all runners to offer ${isolations.join(' and ')}`, async () => {
      const runners = await this.node(0).api.runners();
      return runners.every((runner) => labels.every((label) => label in runner.labels)) || null;
    });
  }

  logTails(): string {
    return [...this.nodes, ...this.workers].map((each) => each.logTail()).join('\n');
  }

  async close(): Promise<void> {
    this.end();
    await this.removeFolder();
  }

  /** Ends all processes and leaves the data where it is. */
  end(): void {
    process.off('exit', this.#onExit);
    this.#destroyAll();
  }

  async removeFolder(): Promise<void> {
    await this.#temp.remove();
  }

  /** Each runner carries a label `host` by which a test can choose it. */
  async flagsOf(node: NodeProcess): Promise<readonly string[]> {
    const listen = this.#site?.listen?.(node.name) ?? (await onLoopback());
    const grpc = this.#grpcPort === null ? [] : ['--grpc', `127.0.0.${this.#added}:${this.#grpcPort}`];
    const flags = ON_WORKERS ? splitFlags(this.#flags).member : ['--label', `host=${node.name}`, ...this.#flags];
    return [...listen, ...grpc, ...flags];
  }

  /** Starts a worker beside the node if the tests run on workers. Both share a folder, so `killMachine` ends both. */
  async #startWorkerOf(node: NodeProcess): Promise<void> {
    if (!ON_WORKERS || this.#flags.includes('--no-runner')) return;
    const folder = join(this.folder, node.name);
    const worker = await this.launchWorker({
      name: node.name,
      folder,
      urls: (await this.urls()).toReversed(),
      flags: splitFlags(this.#flags).worker,
      ...(this.#site && { place: this.#site.place(node.name, folder) }),
    });
    this.#workerOf.set(node, worker);
    await this.runnerOf(worker);
  }

  #running(): readonly NodeProcess[] {
    return this.nodes.filter((node) => node.running);
  }

  #destroyAll(): void {
    for (const each of [...this.workers, ...this.nodes]) each.destroy();
  }
}
