import type { Libp2p, PrivateKey, Listener, Transport } from '@libp2p/interface';
import type { Libp2pOptions } from 'libp2p';
import type { Logger } from 'pino';
import { tcp, type TCPComponents } from '@libp2p/tcp';
import type { Multiaddr } from '@multiformats/multiaddr';
import { type Address, formatAddress } from '../net/address.ts';
import { listenError } from '../net/listen-error.ts';
import type { ClusterKeySource } from './cluster-key.ts';
import { encryption } from './encryption.ts';
import type { Gate } from './gate.ts';
import { libp2pLogger } from './libp2p-logger.ts';
import type { NetworkLimits } from './limits.ts';
import { muxer } from './muxer.ts';
import { interfaceAddresses } from '../net/interface-addresses.ts';
import { isLoopback, multiaddrOf, OWN_ADDRESSES_MAX, portOf, preferReachable } from './addresses.ts';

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

const LINK_LOCAL_IPV4 = '169.254.';

/**
 * The options with which a host listens at an address. As with the other servers of a node, `::` includes IPv4.
 * @param announce empty to announce the bound addresses
 */
export function tcpOptions(listen: Address, announce: readonly Multiaddr[]) {
  let listener: Listener | null = null;
  const createTransport = (components: TCPComponents): Transport => {
    const transport = tcp()(components);
    const createListener = transport.createListener.bind(transport);
    transport.createListener = (options) => {
      // libp2p passes the options that it does not know to `server.listen`.
      const dualStack = { ...options, ipv6Only: false };
      listener = createListener(dualStack);
      if (listen.host === '::') addIpv4Addresses(listener);
      return listener;
    };
    return transport;
  };
  const announceFilter = (verified: readonly Multiaddr[]): Multiaddr[] => {
    if (announce.length > 0) return [...announce];
    // libp2p considers only private addresses verified, but a machine may have only public ones.
    const candidates = verified.every(isLoopback) ? (listener?.getAddrs() ?? []) : verified;
    return preferReachable(candidates).slice(0, OWN_ADDRESSES_MAX);
  };
  return {
    transports: [createTransport],
    addresses: { listen: [multiaddrOf(listen).toString()], announce: announce.map(String), announceFilter },
  } satisfies Libp2pOptions;
}

/** For `::`, libp2p lists only the IPv6 addresses of the machine. */
function addIpv4Addresses(listener: Listener): void {
  const listIpv6 = listener.getAddrs.bind(listener);
  listener.getAddrs = () => {
    const ipv6 = listIpv6();
    if (ipv6[0] === undefined) return [];
    const port = portOf(ipv6[0]);
    const ipv4 = interfaceAddresses()
      .filter(({ family, address }) => family === 'IPv4' && !address.startsWith(LINK_LOCAL_IPV4))
      .map(({ address }) => multiaddrOf({ host: address, port }));
    return [...ipv4, ...ipv6];
  };
}
