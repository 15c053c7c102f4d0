import { type GossipSub, type GossipsubOpts, gossipsub, StrictSign } from '@libp2p/gossipsub';
import { type Identify, identify } from '@libp2p/identify';
import type { Libp2p } from '@libp2p/interface';
import { type KadDHT, kadDHT, passthroughMapper } from '@libp2p/kad-dht';
import { ping } from '@libp2p/ping';
import type { Multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import type { Address } from '../net/address.ts';
import type { Gate, ProtocolRegistrar } from './gate.ts';
import { startListening, type TransportDependencies, transportOptions, tcpOptions } from './transport.ts';
import type { NetworkLimits } from './limits.ts';
import type { ClusterProtocols } from './protocols.ts';

export type ClusterHost = Libp2p<{ identify: Identify; pubsub: GossipSub; dht: KadDHT }>;

export interface HostDependencies extends TransportDependencies {
  readonly protocols: ClusterProtocols;
}

export interface HostOptions {
  readonly listen: Address;
  /** The addresses to announce. If the list is empty, the bound addresses are announced. */
  readonly announce: readonly Multiaddr[];
  readonly limits: NetworkLimits;
}

/**
 * Starts the libp2p host of one cluster.
 * @throws Rejection `conflict` when the port is in use; other errors as `listenError`
 */
export async function startHost(dependencies: HostDependencies, options: HostOptions): Promise<ClusterHost> {
  const { limits } = options;
  const host = await createLibp2p({
    ...transportOptions(dependencies, limits),
    ...tcpOptions(options.listen, options.announce),
    services: services(dependencies, limits),
  });
  await startListening(host, 'p2p', options.listen);
  return host;
}

function services({ protocols, gate }: HostDependencies, limits: NetworkLimits) {
  return {
    identify: identify(),
    ping: guarded(gate, ping()),
    dht: guarded(
      gate,
      kadDHT({
        protocol: protocols.kad,
        clientMode: false,
        // The default mapper drops private addresses, which are often the only ones in a cluster.
        peerInfoMapper: passthroughMapper,
        allowQueryWithZeroPeers: true,
        querySelfInterval: limits.dhtQueryIntervalMs,
        initialQuerySelfInterval: limits.dhtQueryIntervalMs,
        maxInboundStreams: limits.streamsPerProtocol,
        maxOutboundStreams: limits.streamsPerProtocol,
      }),
    ),
    pubsub: guarded(gate, gossipsub(gossipOptions(protocols, limits))),
  };
}

function gossipOptions(protocols: ClusterProtocols, limits: NetworkLimits): Partial<GossipsubOpts> {
  return {
    allowedTopics: [protocols.capacityTopic],
    globalSignaturePolicy: StrictSign,
    floodPublish: true,
    allowPublishToZeroTopicPeers: true,
    ignoreDuplicatePublishError: true,
    fallbackToFloodsub: false,
    emitSelf: false,
    doPX: false,
    tagMeshPeers: false,
    // The defaults require at least four peers, so a cluster of three would try to graft forever.
    D: 6,
    Dlo: 2,
    Dhi: 12,
    Dscore: 1,
    Dout: 0,
    heartbeatInterval: limits.gossipHeartbeatMs,
    maxInboundDataLength: limits.gossipMessageBytes,
    maxOutboundBufferSize: limits.gossipBufferBytes,
    // Several members on one machine share an IP address, which the default score penalises. Members are trusted,
    // so the penalties are turned off.
    scoreParams: { IPColocationFactorWeight: 0, behaviourPenaltyWeight: 0, decayInterval: limits.gossipScoreDecayMs },
  };
}

/** Passes all libp2p components to the service, with a guarded registrar. */
function guarded<Components extends object, Service>(
  gate: Gate,
  create: (components: Components) => Service,
): (components: Components) => Service {
  return (components) => {
    const { registrar } = components as { readonly registrar: ProtocolRegistrar };
    const guardedRegistrar = gate.guardRegistrar(registrar);
    return create(
      new Proxy(components, {
        get: (target, name) => (name === 'registrar' ? guardedRegistrar : Reflect.get(target, name)),
      }),
    );
  };
}
