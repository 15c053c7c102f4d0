import type { ListenOptions } from 'node:net';
import type { Libp2p, Libp2pEvents, Listener, PrivateKey, TypedEventTarget } from '@libp2p/interface';
import type { Libp2pOptions } from 'libp2p';
import type { Logger } from 'pino';
import { tcp, type TCPComponents, type TCPSocketOptions } from '@libp2p/tcp';
import { isPrivate } from '@libp2p/utils';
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
/** libp2p passes these options on to Node's server. */
const DUAL_STACK: TCPSocketOptions & ListenOptions = { ipv6Only: false };

/**
 * The options with which a host listens at an address. As with the other servers of a node, `::` includes IPv4.
 * @param announce empty to announce the bound addresses
 */
export function tcpOptions(listen: Address, announce: readonly Multiaddr[]) {
  let listener: Listener | null = null;
  const createTransport = (components: TCPComponents & { readonly events: TypedEventTarget<Libp2pEvents> }) => {
    components.events.addEventListener('transport:listening', ({ detail }) => (listener = detail));
    return tcp({ listenOpts: DUAL_STACK })(components);
  };
  const announceFilter = (verified: readonly Multiaddr[]): Multiaddr[] => {
    if (announce.length > 0) return [...announce];
    const bound = listener?.getAddrs() ?? [];
    // For `::`, libp2p lists only the IPv6 addresses of the machine.
    const ipv4 = listen.host === '::' && bound[0] !== undefined ? listIpv4Addresses(portOf(bound[0])) : [];
    // libp2p considers only private addresses verified, but a machine may have only public ones.
    const preferred = [...ipv4.filter(isPrivate), ...verified];
    const candidates = preferred.every(isLoopback) ? [...ipv4, ...bound] : preferred;
    return preferReachable(candidates).slice(0, OWN_ADDRESSES_MAX);
  };
  return {
    transports: [createTransport],
    addresses: { listen: [multiaddrOf(listen).toString()], announce: announce.map(String), announceFilter },
  } satisfies Libp2pOptions;
}

function listIpv4Addresses(port: number): Multiaddr[] {
  return interfaceAddresses()
    .filter(({ family, address }) => family === 'IPv4' && !address.startsWith(LINK_LOCAL_IPV4))
    .map(({ address }) => multiaddrOf({ host: address, port }));
}
