import type { ListenOptions } from 'node:net';
import type {
  ComponentLogger,
  Libp2p,
  Libp2pEvents,
  Listener,
  Logger as Libp2pLogger,
  PrivateKey,
  TypedEventTarget,
} from '@libp2p/interface';
import { tcp, type TCPComponents, type TCPSocketOptions } from '@libp2p/tcp';
import { isPrivate } from '@libp2p/utils';
import { yamux } from '@libp2p/yamux';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { Libp2pOptions } from 'libp2p';
import type { Logger } from 'pino';
import { type Address, formatAddress, interfaceAddresses } from '../net/address.ts';
import { listenError } from '../net/listen-error.ts';
import { isLoopbackMultiaddr, multiaddrOf, OWN_ADDRESSES_MAX, portOf, preferReachable } from './addresses.ts';
import type { ClusterKeySource } from './cluster-key.ts';
import { encryption } from './encryption.ts';
import type { Gate } from './gate.ts';
import type { NetworkLimits } from './limits.ts';
import { withFewerWrites } from './muxer-writes.ts';

export interface TransportDependencies {
  readonly logger: Logger;
  readonly privateKey: PrivateKey;
  readonly clusterKey: ClusterKeySource;
  readonly gate: Gate;
}

/**
 * Returns the options that the hosts of the main thread and of the blob thread share. Start the host with
 * `startListening`.
 */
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

/**
 * Starts a host, which binds its address.
 * @throws the result of `listenError`, after stopping the host
 */
export async function startListening(host: Libp2p, purpose: 'p2p' | 'bulk', address: Address): Promise<void> {
  try {
    await host.start();
  } catch (error) {
    // The failure to start is the one to report, so a failure to stop is ignored.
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
    // libp2p's reconnecting is off, because our links to members know more about the peer and redial themselves.
    reconnectRetries: 0,
  };
}

const LINK_LOCAL_IPV4 = '169.254.';
/** libp2p passes these options on to Node's server. */
const DUAL_STACK: TCPSocketOptions & ListenOptions = { ipv6Only: false };

/**
 * Returns the options with which a host listens at an address. As with the other servers of a node, `::` includes IPv4.
 * @param announce the addresses to announce, or none to announce the bound addresses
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
    // For `::`, libp2p lists only the IPv6 addresses of the machine, so the IPv4 addresses are added here.
    const ipv4 = listen.host === '::' && bound[0] !== undefined ? listIpv4Addresses(portOf(bound[0])) : [];
    // libp2p considers only private addresses verified, but a machine may have only public ones.
    const preferred = [...ipv4.filter(isPrivate), ...verified];
    const candidates = preferred.every(isLoopbackMultiaddr) ? [...ipv4, ...bound] : preferred;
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

/** Returns the multiplexer that carries the streams between two members over one connection. */
export function muxer(limits: NetworkLimits): ReturnType<typeof yamux> {
  const library = yamux({
    maxInboundStreams: limits.streamsPerConnection,
    maxOutboundStreams: limits.streamsPerConnection,
    // This option limits the streams that arrive before this side can accept them. Exceeding the default of 10 would
    // abort the connection.
    maxEarlyStreams: limits.streamsPerConnection,
    streamOptions: {
      // A paused stream may still receive a full window. If that exceeded the read buffer, the stream would be reset.
      maxStreamWindowSize: limits.streamWindowBytes,
      maxReadBufferLength: limits.readBufferBytes,
    },
  })();
  return () => ({
    protocol: library.protocol,
    createStreamMuxer: (connection) => library.createStreamMuxer(withFewerWrites(connection)),
  });
}

/**
 * Returns a logger for libp2p that forwards only errors, because libp2p logs every frame and its own formatter would
 * run for each. The errors are normal network events, such as a refused dial or a reset stream, and are logged at level
 * `trace`.
 */
function libp2pLogger(logger: Logger): ComponentLogger {
  return { forComponent: (component) => componentLogger(logger, component) };
}

function componentLogger(logger: Logger, component: string): Libp2pLogger {
  const silent = (): void => {};
  const error = (format: unknown, ...details: unknown[]): void => {
    if (!logger.isLevelEnabled('trace')) return;
    logger.trace({ component, format, details: details.map(String) }, 'libp2p');
  };
  return Object.assign(silent, {
    error,
    trace: silent,
    enabled: false,
    newScope: (name: string) => componentLogger(logger, `${component}:${name}`),
  });
}
