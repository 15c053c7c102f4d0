import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { multiaddr } from '@multiformats/multiaddr';
import type { Logger } from 'pino';
import { portOf } from '../platform/libp2p/addresses.ts';
import { formatAddress } from '../platform/net/address.ts';
import { VERSION } from '../platform/version.ts';
import { answerPeers } from './answer-peers.ts';
import { addressWatch } from './cluster/address-advice.ts';
import { createCluster, type CreatedTokens } from './cluster/founding.ts';
import { handOverLeadership } from './cluster/hand-over.ts';
import { LevelWatch } from './cluster/level-watch.ts';
import { leaveCluster } from './cluster/removal.ts';
import type { NodeConfig } from './config/config.ts';
import { authMode, type Foundation, openFoundation, storeSettings } from './foundation.ts';
import { type LayerContext, loadApiLayers, loadStateLayers, type MemberLayer, openLayers } from './layer.ts';
import { serveGrpc, serveHttp } from './listen.ts';
import { MemberRunner } from './member-runner.ts';
import type { Duty } from './member/duty.ts';
import { openGateway } from './open-gateway.ts';
import { announcedEngines } from './open-pools.ts';
import type { PeerNetwork } from './p2p/network.ts';
import { stopAsCopy } from './recovery/copied-folder.ts';
import { stopWithWrongState } from './recovery/wrong-state.ts';
import { createServices, type ServiceProgram, type Services } from './services.ts';
import { withRepair } from './storage/repair-advice.ts';

/** The parts that the caller injects, because they import `node/server` and so cannot be imported by it. */
export interface NodeProgram extends ServiceProgram {
  /**
   * Returns the duty that makes backups.
   * @param url the URL at which programs of this machine reach the API
   */
  backups(context: LayerContext, url: string): Duty;
}

export interface RunningNode {
  readonly nodeId: string;
  /** The URL of the HTTP API. */
  readonly http: string;
  readonly p2p: string;
  readonly clusterId: string;
  /** The first tokens, which only the start that created the cluster returns. */
  readonly created: CreatedTokens | null;
  /** Settles when the node has stopped; rejects when it had to stop by itself. */
  readonly stopped: Promise<void>;
  /** Stops the node. Jobs that cannot outlive this process are ended in either mode. */
  stop(mode: 'keepJobs' | 'killJobs'): Promise<void>;
}

/**
 * Starts a node.
 * @param signal ends the attempts to join a cluster
 * @throws Rejection or Fault when the node cannot start, or the reason of the signal; nothing is left running then
 */
export async function startNode(
  config: NodeConfig,
  logger: Logger,
  program: NodeProgram,
  signal: AbortSignal,
): Promise<RunningNode> {
  const shutdown = new AsyncDisposableStack();
  try {
    return await assemble(config, logger, program, shutdown, signal);
  } catch (error) {
    await shutdown.disposeAsync();
    throw withRepair(error);
  }
}

/** Assembles a member. Its duties react to the log in the order of their start. Everything stops in reverse order. */
async function assemble(
  config: NodeConfig,
  logger: Logger,
  program: NodeProgram,
  shutdown: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<RunningNode> {
  // 1. Open the data folder, the network and the replica, and build the parts on them. Nothing is applied yet.
  const { layers } = program;
  const ended = Promise.withResolvers<void>();
  const fatal = (error: unknown): void => ended.reject(withRepair(error));
  const stateLayers = await loadStateLayers(layers);
  const member = await openFoundation(config, logger, shutdown, { fatal, signal, layers: stateLayers });
  const { self: nodeId, replica, duties } = member;
  const runner = new MemberRunner(member);
  const services = await createServices(member, runner, program, shutdown);
  const { gateway, routes: workerRoutes } = openGateway(member, services);
  await duties.start(coreDuties(member, services, gateway), shutdown);
  const context = layerContext(member, services, layers);
  const opened = await openLayers(context);

  // 2. Listen.
  answerPeers(member, services);
  const http = await serveHttp(member, services, { apis: await loadApiLayers(layers), opened }, workerRoutes);
  shutdown.defer(async () => {
    // The server waits for every connection to close, so end the sessions of workers first.
    gateway.stop();
    await http.close();
  });
  const grpc = await serveGrpc(member, services, opened);
  await storeSettings(member);

  // 3. Take part in consensus.
  replica.start();
  services.membership.refresh();
  const isNew = member.introduced.size === 0 && replica.state.cluster === null;
  const created = isNew ? await createCluster(member, authMode(member)) : null;

  // 4. Start the duties that are clients of the API. They stop before the server does.
  const url = http.localUrl;
  await rm(context.folder, { recursive: true, force: true });
  const clientDuties = [
    // The runner is slow to start, and pipelines must not wait for it.
    ...opened.flatMap((layer) => layer.duties?.(url) ?? []),
    runner.duty(services, { url, layers }),
    program.backups(context, url),
    services.pools.duty(url),
    addressWatch(member),
  ];
  await duties.start(clientDuties, shutdown);

  // 5. Announce the addresses to the cluster and to the programs of this machine.
  void services.membership.announce({ http: http.url, version: VERSION, ...announcedEngines(config) });
  const p2p = formatAddress({ host: config.p2p.host, port: config.p2p.port || announcedPort(member.network) });
  await member.folder.writeNodeFile({
    nodeId,
    http: formatAddress(http.address),
    p2p,
    grpc: formatAddress(grpc),
    pids: { node: process.pid, runner: runner.host?.pid ?? null },
  });
  logger.info({ nodeId, http: http.url, p2p }, 'the node is up');

  const stop = prepareStop(member, services, runner, shutdown, ended);
  return { nodeId, http: http.url, p2p, clusterId: member.founding.clusterId, created, stopped: ended.promise, stop };
}

/** Returns the duties that start before anything is applied, so that they miss no change. */
function coreDuties(member: Foundation, services: Services, gateway: Duty): readonly Duty[] {
  const { replica, logger } = member;
  const { neededBlobs, events, logs, tracer } = services;
  return [
    { roleChanged: ({ role, term, leader }) => logger.info({ role, term, leader }, 'the role of this node changed') },

    // Later duties may act on an entry at once. So these duties come first: they record the level in the data folder,
    // and send the bucket and the needed blobs to the blob thread and the list of members to the network.
    new LevelWatch(member, {
      folder: member.folder,
      blobs: services.blobs.membership,
      membership: services.membership,
    }),
    services.bucketFeed,
    {
      // The feed waits for a leader, and the start of the node must not.
      start: () => void neededBlobs.start(),
      changed: (changes) => neededBlobs.changed(changes),
      restored: () => neededBlobs.restored(),
      stop: () => neededBlobs.stop(),
    },
    services.membership,
    services.blobMembers,

    // The leader comes next, because every job waits for its placement.
    services.leader,

    // These duties answer clients that wait for a change.
    {
      changed: (changes, index) => events.changed(changes, index, replica.state.cluster?.clock ?? 0),
      restored: () => events.restored(replica.applier.applied),
      stop: () => events.stop(),
    },
    services.audit,
    services.watch,
    services.hosted,

    // These duties keep logs, figures and records.
    logs.pushed,
    logs.mirror,
    services.jobMetrics,
    ...(tracer === null ? [] : [tracer]),
    services.capacity,
    services.accessNotes,
    services.load,

    // These duties watch the cluster and the space on timers, in no particular order.
    services.firstContact,
    services.clocks,
    services.search,
    services.removal,
    services.quorumWatch,
    services.contact,
    services.limits,
    services.bucketWatch,
    services.nameExpiry,

    // Attempts start last, here and at the runner, after the blob thread has received the list of their blobs.
    gateway,
  ];
}

function layerContext(member: Foundation, services: Services, layers: readonly MemberLayer[]): LayerContext {
  const { core, blobs, mirror, tokens, sealer } = services;
  const folder = join(member.config.dataDir, 'layers');
  return { ...member, layers, core, blobs: blobs.store, results: blobs.results, mirror, tokens, sealer, folder };
}

/**
 * Makes the node stop by itself if it is removed, its state is wrong, or its data folder is a copy. Returns the
 * function that stops it on request.
 */
function prepareStop(
  member: Foundation,
  { removed, wrong }: Services,
  runner: MemberRunner,
  shutdown: AsyncDisposableStack,
  ended: PromiseWithResolvers<void>,
): RunningNode['stop'] {
  const { replica, witness, logger } = member;
  const stop: RunningNode['stop'] = async (mode) => {
    await runner.host?.stop(mode === 'keepJobs' ? 'keep' : 'killJobs');
    await shutdown.disposeAsync();
  };
  const handOverAndStop = async (): Promise<void> => {
    await handOverLeadership(replica);
    await stop('killJobs');
  };
  void removed.then(() => leaveCluster(member, () => stop('killJobs'))).catch(ended.reject);
  void wrong.then((state) => stopWithWrongState(member, state, handOverAndStop)).catch(ended.reject);
  void witness.refusal.then((refusal) => stopAsCopy(member, refusal, () => stop('killJobs'))).catch(ended.reject);
  return async (mode) => {
    const [why] = await Promise.all([mode === 'keepJobs' ? runner.whyJobsEnd() : null, handOverLeadership(replica)]);
    if (why !== null) logger.info({ why }, 'the jobs of this machine cannot outlive the node, so they are ended');
    if (why !== null || mode === 'killJobs') await runner.endJobs();
    await stop(mode);
    ended.resolve();
  };
}

function announcedPort(network: PeerNetwork): number {
  const [address] = network.addresses();
  return address === undefined ? 0 : portOf(multiaddr(address));
}
