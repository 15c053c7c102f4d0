import type { Libp2p, PrivateKey } from '@libp2p/interface';
import type { Libp2pOptions } from 'libp2p';
import type { Logger } from 'pino';
import { type Address, formatAddress } from '../net/address.ts';
import { listenError } from '../net/listen-error.ts';
import type { ClusterKeySource } from './cluster-key.ts';
import { encryption } from './encryption.ts';
import type { Gate } from './gate.ts';
import { libp2pLogger } from './libp2p-logger.ts';
import type { NetworkLimits } from './limits.ts';
import { muxer } from './muxer.ts';

export interface TransportDependencies {
  readonly logger: Logger;
  readonly privateKey: PrivateKey;
  readonly clusterKey: ClusterKeySource;
  readonly gate: Gate;
}

/** The options that the hosts of the main thread and of the blob thread share. Start the host with `startListening`. */
export function transportOptions(
  { logger, privateKey, clusterKey, gate }: TransportDependencies,
  limits: NetworkLimits,
) {
  return {
    privateKey,
    logger: libp2pLogger(logger),
    nodeInfo: { name: 'quorate', version: '1', userAgent: 'quorate' },
    ...encryption(clusterKey),
    streamMuxers: [muxer(limits)],
    connectionGater: gate.connectionGater(),
    connectionManager: connectionOptions(limits),
    // Each session sends its own pings, which also detect a frozen process.
    connectionMonitor: { enabled: false },
    start: false,
  } satisfies Libp2pOptions;
}

/** @throws as `listenError`, after stopping the host */
export async function startListening(host: Libp2p, purpose: 'p2p' | 'bulk', address: Address): Promise<void> {
  try {
    await host.start();
  } catch (error) {
    await Promise.resolve(host.stop()).catch(() => {});
    throw listenError(purpose, formatAddress(address), error);
  }
}

/** Maps the limits to libp2p's connection options. */
function connectionOptions(limits: NetworkLimits) {
  return {
    maxConnections: limits.maxConnections,
    inboundConnectionThreshold: limits.inboundConnectionsPerSecond,
    maxIncomingPendingConnections: limits.maxPendingInboundConnections,
    maxParallelDials: limits.maxParallelDials,
    maxDialQueueLength: limits.maxDialQueue,
    maxPeerAddrsToDial: limits.maxAddressesPerDial,
    dialTimeout: limits.dialTimeoutMs,
    addressDialTimeout: limits.addressDialTimeoutMs,
    inboundUpgradeTimeout: limits.upgradeTimeoutMs,
    inboundStreamProtocolNegotiationTimeout: limits.streamOpenTimeoutMs,
    outboundStreamProtocolNegotiationTimeout: limits.streamOpenTimeoutMs,
    connectionCloseTimeout: limits.closeTimeoutMs,
    addressSorter: () => 0 as const,
    // Member links redial, since they know more about the peer than libp2p.
    reconnectRetries: 0,
  };
}
