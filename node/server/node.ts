import { join } from 'node:path';
import { multiaddr } from '@multiformats/multiaddr';
import type { Logger } from 'pino';
import { Fault } from '../../src/base/errors.ts';
import { urlsInUse } from '../../src/state/cluster/pool-members.ts';
import { LATEST_LEVEL } from '../../src/state/tables/cluster-level.ts';
import { portOf } from '../platform/libp2p/addresses.ts';
import { formatAddress } from '../platform/net/address.ts';
import type { ReportCertificate } from '../platform/net/certificate-watch.ts';
import { VERSION } from '../platform/version.ts';
import type { RunnerHost } from '../worker/attempts/runner-host.ts';
import { hasRootJobs } from '../worker/machine/machine.ts';
import { answerDispatch, answerOpen } from './answer-peers.ts';
import { createCluster, type CreatedTokens } from './cluster/founding.ts';
import { handOver } from './cluster/hand-over.ts';
import { answerNonMember } from './cluster/joining.ts';
import { leaveCluster } from './cluster/removal.ts';
import { sharedSettings } from './cluster/setting-comparison.ts';
import type { NodeConfig } from './config/config.ts';
import { type Foundation, openFoundation, openReplica, storeSettings } from './foundation.ts';
import { createHttpServer, type HttpServer } from './http/server.ts';
import type { LayerPort, PipelineLayer } from './layer-port.ts';
import { openGateway } from './open-gateway.ts';
import { announcedEngines } from './open-pools.ts';
import type { PeerNetwork } from './p2p/network.ts';
import { nodeReadiness } from './readiness.ts';
import { stopWithWrongState } from './recovery/wrong-state.ts';
import type { Replica } from './replica/replica.ts';
import { createServices, type Services } from './services.ts';
import { startRunner } from './start-runner.ts';

export interface RunningNode {
  readonly nodeId: string;
  /** The URL of the HTTP API. */
  readonly http: string;
  readonly p2p: string;
  readonly clusterId: string;
  /** Returned only by the start that created the cluster. */
  readonly created: CreatedTokens | null;
  /** Settles when the node has stopped; rejects when it had to stop by itself. */
  readonly stopped: Promise<void>;
  /** Jobs that cannot outlive this process are ended in either mode. */
  stop(mode: 'keepJobs' | 'killJobs'): Promise<void>;
}

/**
 * The one composition root: opens the data folder, connects the parts, and stops them in reverse order.
 * @param signal ends the attempts to join a cluster
 * @throws Rejection or Fault when the node cannot start, or the reason of the signal; nothing is left running then
 */
export async function startNode(
  config: NodeConfig,
  logger: Logger,
  layers: LayerPort,
  signal: AbortSignal,
): Promise<RunningNode> {
  const shutdown = new AsyncDisposableStack();
  try {
    return await compose(config, logger, layers, shutdown, signal);
  } catch (error) {
    await shutdown.disposeAsync();
    throw error;
  }
}

async function compose(
  config: NodeConfig,
  logger: Logger,
  layers: LayerPort,
  shutdown: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<RunningNode> {
  const ended = Promise.withResolvers<void>();
  const foundation = await openFoundation(config, logger, shutdown, { onFatal: ended.reject, signal });
  const replica = await openReplica(foundation, shutdown);
  const readiness = { runner: null as RunnerHost | null };
  let pipelines: PipelineLayer | null = null;
  const services = await createServices(foundation, replica, shutdown, {
    blobThread: layers.blobThread,
    readiness: () => nodeReadiness(foundation, replica, readiness.runner),
    supervisor: () => readiness.runner?.supervisor ?? null,
    pipelines() {
      if (pipelines === null) throw new Fault('noLeader', 'this node is still starting');
      return pipelines.evaluation;
    },
    runnerLevel: () => (config.runner === null ? LATEST_LEVEL : (readiness.runner?.level ?? 0)),
  });
  answerPeers(foundation, replica, services);
  const http = await serveHttp(foundation, replica, services, layers, shutdown);
  const grpc = await layers.serveGrpc(
    { ...services, logger, reportCertificate: certificateReport(foundation, 'gRPC') },
    { listen: config.grpc, tls: config.grpcTls, ...config.layers, auth: authMode(foundation, replica) },
  );
  await storeSettings(foundation);
  replica.start();
  services.membership.refresh();
  const created = await foundIfNew(foundation, replica);
  pipelines = layers.startPipelines({ ...services, replica, logger, url: http.localUrl });
  foundation.reactions.connectPipelines(shutdown.adopt(pipelines, (layer) => layer.stop()));
  const runner = await startRunner(foundation, replica, services, http.localUrl, shutdown);
  readiness.runner = runner?.host ?? null;
  const work = { self: foundation.network.self, replica, logger, ...services, folder: join(config.dataDir, 'layers') };
  shutdown.defer(await layers.startWork(work));
  const backups = layers.startBackups({ ...work, url: http.localUrl });
  foundation.reactions.connectBackups(shutdown.adopt(backups, (layer) => layer.stop()));
  services.pools.manage(http.localUrl, shutdown);
  void services.membership.announce({ http: http.url, version: VERSION, ...announcedEngines(config) });
  const p2p = formatAddress({ host: config.p2p.host, port: config.p2p.port || announcedPort(foundation.network) });
  await foundation.folder.writeNodeFile({
    nodeId: foundation.network.self,
    http: formatAddress(http.address),
    p2p,
    grpc: formatAddress(grpc),
    pids: { node: process.pid, runner: readiness.runner?.pid ?? null },
  });
  logger.info({ nodeId: foundation.network.self, http: http.url, p2p }, 'the node is up');
  const stop = async (mode: 'keepJobs' | 'killJobs'): Promise<void> => {
    await readiness.runner?.stop(mode === 'keepJobs' ? 'keep' : 'killJobs');
    await shutdown.disposeAsync();
  };
  void services.removed.then(() => leaveCluster(foundation, () => stop('killJobs'))).catch(ended.reject);
  const handOverAndStop = async (): Promise<void> => {
    await handOver(replica);
    await stop('killJobs');
  };
  void services.wrong.then((wrong) => stopWithWrongState(foundation, wrong, handOverAndStop)).catch(ended.reject);
  return {
    nodeId: foundation.network.self,
    http: http.url,
    p2p,
    clusterId: foundation.founding.clusterId,
    created,
    stopped: ended.promise,
    stop: async (mode) => {
      const [why] = await Promise.all([
        mode === 'keepJobs' && runner !== null ? runner.whyJobsEnd() : null,
        handOver(replica),
      ]);
      if (why !== null) logger.info({ why }, 'the jobs of this machine cannot outlive the node, so they are ended');
      if (why !== null || mode === 'killJobs') await runner?.endJobs();
      await stop(mode);
      ended.resolve();
    },
  };
}

function answerPeers(foundation: Foundation, replica: Replica, services: Services): void {
  const { network, config, warnings } = foundation;
  const { membership, logs, execHere } = services;
  const answering = {
    ...services,
    replica,
    warnings,
    rootJobs: hasRootJobs(config),
    settings: sharedSettings(config),
  };
  network.handle('dispatch', (from, body) => answerDispatch(answering, from, body));
  network.handleOpen((_from, body, signal) => answerOpen({ replica, reader: logs.reader }, body, signal));
  network.handleConnect((_from, body, stream) => {
    if (!services.workerAttempts.answerExec(body, stream)) execHere.answer(body, stream);
  });
  const { accessNotes } = services.core;
  const joining = {
    replica,
    network,
    members: () => membership.members(),
    accessNotes,
    keys: foundation.founding.keys,
  };
  network.onJoin((from, body) => answerNonMember(joining, from, body));
}

async function serveHttp(
  foundation: Foundation,
  replica: Replica,
  services: Services,
  layers: LayerPort,
  shutdown: AsyncDisposableStack,
): Promise<HttpServer> {
  const { config, registry, logger } = foundation;
  const { core, blobs, mirror } = services;
  const { http: address, httpTls: tls, httpUrl: url, allowedHosts, allowedOrigins } = config;
  const { gateway, routes: workerRoutes } = openGateway(foundation, replica, services, shutdown);
  const server = await createHttpServer(
    {
      core,
      blobs,
      metrics: registry,
      logger,
      reportCertificate: certificateReport(foundation, 'HTTPS'),
      layerRoutes: [...(await layers.httpRoutes({ core, blobs, mirror, logger })), ...workerRoutes],
      poolUrls: () => urlsInUse(replica.state),
    },
    { address, tls, url, allowedHosts, allowedOrigins, auth: authMode(foundation, replica), version: VERSION },
  );
  return shutdown.adopt(server, (opened) => {
    // The server waits for every connection.
    gateway.stop();
    return opened.close();
  });
}

function certificateReport({ warnings, certificateExpiry }: Foundation, listener: 'HTTPS' | 'gRPC'): ReportCertificate {
  return (problem, expiresAt) => {
    warnings.set('certificateProblem', problem && `${listener}: ${problem}`, listener);
    certificateExpiry.set({ listener: listener.toLowerCase() }, expiresAt / 1000);
  };
}

/** The cluster's state decides whether a token is needed; until it has arrived, the mode of this node does. */
function authMode({ config }: Foundation, replica: Replica): 'required' | 'loopbackOpen' {
  return replica.state.cluster?.auth ?? (config.mode === 'dev' ? 'loopbackOpen' : 'required');
}

async function foundIfNew(foundation: Foundation, replica: Replica): Promise<CreatedTokens | null> {
  const { introduced } = foundation;
  if (introduced.size > 0 || replica.state.cluster !== null) return null;
  return createCluster({ ...foundation, replica }, authMode(foundation, replica));
}

function announcedPort(network: PeerNetwork): number {
  const [address] = network.addresses();
  return address === undefined ? 0 : portOf(multiaddr(address));
}
