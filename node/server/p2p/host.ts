import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import type { Connection, PrivateKey, Stream, StreamHandler } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { Logger } from 'pino';
import type { Registry } from 'prom-client';
import { asError, Fault, Rejection } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { BulkConnections } from '../../blobs/index.ts';
import { parseAsMultiaddr, withPeer } from '../../platform/libp2p/addresses.ts';
import { BytesResponder, type OpenHandler, openStream, readBytes } from '../../platform/libp2p/bytes-channel.ts';
import type { ClusterKeySource } from '../../platform/libp2p/cluster-key.ts';
import { DuplexStream, readFirstFrame, writeFirstFrame } from '../../platform/libp2p/duplex-stream.ts';
import { FrameStream } from '../../platform/libp2p/frame-stream.ts';
import { Gate } from '../../platform/libp2p/gate.ts';
import { type ClusterHost, startHost } from '../../platform/libp2p/libp2p-host.ts';
import { type NetworkLimits, withLimits } from '../../platform/libp2p/limits.ts';
import { type ClusterProtocols, clusterProtocols, type Channel } from '../../platform/libp2p/protocols.ts';
import { RpcMetrics, RpcResponder } from '../../platform/libp2p/rpc-channel.ts';
import { TrafficMeter } from '../../platform/libp2p/traffic.ts';
import type { Address } from '../../platform/net/address.ts';
import { CapacityGossip } from './capacity-gossip.ts';
import { CopyCheck, type Witness } from './copy-check.ts';
import { requestJoin, type JoinHandler, JoinResponder } from './join-protocol.ts';
import type { ConnectHandler, NetworkStats, PeerNetwork } from './network.ts';
import { LinkMetrics, PeerLink } from './peer-link.ts';
import { type PeerSession, raftBuffers, rpcBuffers } from './peer-session.ts';
import { PeerFinder } from './redial.ts';
import { SeedDialer } from './seed-dialer.ts';

export interface PeerNetworkDependencies {
  readonly logger: Logger;
  readonly privateKey: PrivateKey;
  /** The 32-byte key that all nodes of the cluster share. Nodes with another key cannot connect. */
  readonly clusterKey: ClusterKeySource;
  readonly clusterId: string;
  readonly registry?: Registry;
  /** Without a witness, this node neither checks for copies of members nor is checked. */
  readonly witness?: Witness;
}

export interface PeerNetworkOptions {
  readonly listen: Address;
  /** The addresses that peers dial, as multiaddrs or HOST:PORT. If there are none, the bound addresses are used. */
  readonly advertise: readonly string[];
  /** Addresses at which members may listen, besides those that `setMembers` names. */
  readonly seeds?: readonly string[];
  readonly limits?: Partial<NetworkLimits>;
}

/**
 * Starts the libp2p host and serves the protocols of the cluster on it.
 * @throws Rejection `invalidRequest` when an address cannot be read, `conflict` when the port is in use; see
 *   `startHost`
 */
export async function createPeerNetwork(
  dependencies: PeerNetworkDependencies,
  options: PeerNetworkOptions,
): Promise<PeerNetwork> {
  const limits = withLimits(options.limits ?? {});
  const { privateKey, clusterKey, clusterId, registry, witness } = dependencies;
  const logger = dependencies.logger.child({ part: 'p2p' });
  const protocols = clusterProtocols(clusterId);
  const gate = new Gate({ logger, registry }, limits);
  const announce = options.advertise.map(parseAsMultiaddr);
  const host = await startHost(
    { logger, privateKey, clusterKey, protocols, gate },
    { listen: options.listen, announce, limits },
  );
  const network = new Libp2pNetwork(
    { host, gate, protocols, logger, registry, witness },
    { announce, seeds: options.seeds ?? [], limits },
  );
  await network.serve();
  return network;
}

class Libp2pNetwork implements PeerNetwork {
  readonly self: NodeId;
  readonly #host: ClusterHost;
  readonly #gate: Gate;
  readonly #protocols: ClusterProtocols;
  readonly #logger: Logger;
  readonly #announce: readonly Multiaddr[];
  readonly #limits: NetworkLimits;
  readonly #meter: TrafficMeter;
  readonly #rpcMetrics: RpcMetrics;
  readonly #linkMetrics: LinkMetrics;
  readonly #finder: PeerFinder;
  readonly #bulk: BulkConnections;
  readonly #gossip: CapacityGossip;
  readonly #joins: JoinResponder;
  readonly #copies: CopyCheck | null;
  readonly #seeds: SeedDialer;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #listeners: ((peer: NodeId, state: 'up' | 'down') => void)[] = [];
  readonly #handlers = new Map<Channel, (from: NodeId, body: Uint8Array) => Promise<Uint8Array>>();
  #raftHandler: (from: NodeId, frame: Uint8Array) => void = () => {};
  #openHandler: OpenHandler | null = null;
  #connectHandler: ConnectHandler | null = null;
  #closed: Promise<void> | null = null;

  constructor(
    dependencies: {
      readonly host: ClusterHost;
      readonly gate: Gate;
      readonly protocols: ClusterProtocols;
      readonly logger: Logger;
      readonly registry: Registry | undefined;
      readonly witness: Witness | undefined;
    },
    options: {
      readonly announce: readonly Multiaddr[];
      readonly seeds: readonly string[];
      readonly limits: NetworkLimits;
    },
  ) {
    const { host, gate, protocols, logger, registry, witness } = dependencies;
    const { seeds, limits } = options;
    this.self = host.peerId.toString() as NodeId;
    this.#host = host;
    this.#gate = gate;
    this.#protocols = protocols;
    this.#logger = logger;
    this.#announce = options.announce;
    this.#limits = limits;
    this.#meter = new TrafficMeter(registry);
    this.#rpcMetrics = new RpcMetrics(registry);
    this.#linkMetrics = new LinkMetrics(registry, () => this.stats());
    this.#finder = new PeerFinder({ host, logger }, limits);
    this.#bulk = new BulkConnections({ host }, limits);
    const connections = (): Connection[] =>
      [...this.#links.values()].flatMap(({ session }) => session?.connection ?? []);
    this.#gossip = new CapacityGossip({ host, gate, topic: protocols.capacityTopic, logger, connections }, limits);
    this.#joins = new JoinResponder(this.#joinParts(), limits);
    const checking = { protocol: protocols.position, logger, onRefused: () => void this.close() };
    this.#copies = witness === undefined ? null : new CopyCheck({ ...checking, witness }, limits);
    this.#seeds = new SeedDialer({ host, links: this.#links, logger }, { seeds, limits });
  }

  async serve(): Promise<void> {
    const { raft, channels, bytes, duplex, join, position } = this.#protocols;
    const { streamsPerProtocol, openStreamsPerPeer } = this.#limits;
    const many = { maxInboundStreams: streamsPerProtocol, maxOutboundStreams: streamsPerProtocol };
    const bulk = { maxInboundStreams: openStreamsPerPeer, maxOutboundStreams: openStreamsPerPeer };
    const guard = (protocol: string, accept: StreamHandler, limit: typeof many) =>
      this.#host.handle(protocol, this.#gate.guard(protocol, accept), limit);
    this.#host.addEventListener('connection:open', ({ detail }) => this.#gate.admit(detail));
    const copies = this.#copies;
    if (copies !== null) await guard(position, (stream, from) => void copies.answer(stream, from), many);
    await guard(
      raft,
      this.#unlessCopy((stream, from) => this.#acceptRaft(stream, from)),
      many,
    );
    for (const channel of ['control', 'dispatch'] as const) {
      await guard(
        channels[channel],
        this.#unlessCopy((stream, from) => this.#acceptChannel(channel, stream, from)),
        many,
      );
    }
    await guard(bytes, (stream, connection) => this.#acceptBytes(stream, connection), bulk);
    await guard(duplex, (stream, connection) => this.#acceptDuplex(stream, connection), bulk);
    await this.#host.handle(join, (stream, connection) => this.#joins.accept(stream, connection), many);
  }

  addresses(): readonly string[] {
    const addresses = this.#announce.length > 0 ? this.#announce : this.#host.getMultiaddrs();
    return addresses.map((address) => withPeer(address, this.self).toString());
  }

  setMembers(members: ReadonlyMap<NodeId, readonly string[]>): void {
    if (this.#closed !== null) return;
    const others = new Map([...members].filter(([peer]) => peer !== this.self));
    this.#gate.setMembers(new Set(others.keys()));
    for (const [peer, link] of this.#links) {
      if (others.has(peer)) continue;
      const reason = new Error('no longer a member');
      link.stop(reason);
      this.#links.delete(peer);
      for (const connection of this.#host.getConnections(peerIdFromString(peer))) connection.abort(reason);
    }
    for (const [peer, addresses] of others) {
      const link = this.#links.get(peer) ?? this.#createLink(peer);
      link.setAddresses(addresses);
      if (this.#links.has(peer)) continue;
      this.#links.set(peer, link);
      link.start();
    }
    this.#seeds.start();
  }

  dropStrangers(): void {
    this.#gate.dropStrangers();
  }

  connected(): readonly NodeId[] {
    return [...this.#links].filter(([, link]) => link.session !== null).map(([peer]) => peer);
  }

  foreign(): readonly NodeId[] {
    return [...this.#links].filter(([, link]) => link.isForeign).map(([peer]) => peer);
  }

  refusingKey(): readonly NodeId[] {
    return [...this.#links].filter(([, link]) => link.isKeyRefused).map(([peer]) => peer);
  }

  onConnectivity(listener: (peer: NodeId, state: 'up' | 'down') => void): void {
    this.#listeners.push(listener);
  }

  sendRaft(to: NodeId, frame: Uint8Array): 'sent' | 'dropped' {
    const outcome = this.#links.get(to)?.session?.sendRaft(frame) ?? 'dropped';
    if (outcome === 'dropped') this.#meter.dropped();
    return outcome;
  }

  onRaft(handler: (from: NodeId, frame: Uint8Array) => void): void {
    this.#raftHandler = handler;
  }

  async request(
    to: NodeId,
    channel: Channel,
    body: Uint8Array,
    options: { readonly timeoutMs: number },
  ): Promise<Uint8Array> {
    return await this.#sessionWith(to).request(channel, body, options.timeoutMs);
  }

  handle(channel: Channel, handler: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>): void {
    if (!this.#handlers.has(channel)) this.#handlers.set(channel, handler);
  }

  async *open(to: NodeId, body: Uint8Array, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { connection: control } = this.#sessionWith(to);
    const lease = await this.#bulk.lease(control.remotePeer, control, signal);
    try {
      const parts = { connection: lease.connection, protocol: this.#protocols.bytes, meter: this.#meter };
      yield* readBytes(parts, body, signal, this.#limits);
    } finally {
      lease.release();
    }
  }

  handleOpen(handler: OpenHandler): void {
    this.#openHandler ??= handler;
  }

  async connect(to: NodeId, body: Uint8Array, signal: AbortSignal): Promise<Duplex> {
    const { connection: control } = this.#sessionWith(to);
    const lease = await this.#bulk.lease(control.remotePeer, control, signal);
    try {
      const stream = await openStream(lease.connection, this.#protocols.duplex, signal, this.#limits);
      const duplex = new DuplexStream({ stream, meter: this.#meter }, this.#limits);
      duplex.once('close', () => lease.release());
      writeFirstFrame(duplex, body);
      return duplex;
    } catch (error) {
      lease.release();
      throw isUnsupported(error) ? new Rejection('needsUpgrade', 'the member runs an earlier version') : error;
    }
  }

  handleConnect(handler: ConnectHandler): void {
    this.#connectHandler ??= handler;
  }

  publishCapacity(advert: Uint8Array): void {
    if (this.#closed === null) this.#gossip.publish(advert);
  }

  onCapacity(handler: (from: NodeId, advert: Uint8Array) => void): void {
    this.#gossip.onAdvert(handler);
  }

  onJoin(handler: JoinHandler): void {
    this.#joins.handle(handler);
  }

  async join(addresses: readonly string[], body: Uint8Array): Promise<Uint8Array> {
    return await requestJoin(this.#joinParts(), addresses, body, this.#limits);
  }

  stats(): NetworkStats {
    return {
      members: this.#links.size,
      connected: this.connected().length,
      bytesSent: this.#meter.bytesSent,
      bytesReceived: this.#meter.bytesReceived,
      framesDropped: this.#meter.framesDropped,
    };
  }

  close(): Promise<void> {
    this.#closed ??= this.#shutDown();
    return this.#closed;
  }

  async #shutDown(): Promise<void> {
    const reason = new Error('this node is stopping');
    this.#seeds.stop();
    this.#gossip.close();
    this.#gate.close();
    for (const link of this.#links.values()) link.stop(reason);
    this.#links.clear();
    // Connections are closed gracefully, so that pending responses arrive. The timeout limits the wait for unresponsive
    // peers.
    const signal = AbortSignal.timeout(this.#limits.closeTimeoutMs);
    const closing = this.#host.getConnections().map(async (connection) => {
      await this.#closeAcceptedStreams(connection, signal);
      await connection.close({ signal }).catch((error: unknown) => connection.abort(asError(error)));
    });
    await Promise.all(closing);
    await this.#host.stop();
  }

  /**
   * Closes the inbound streams, and waits until the peer has closed its ends too and so has read all responses. The
   * peer answers each frame with a window update. If the socket were closed already, that update would reset the
   * connection and discard the unread frames.
   */
  async #closeAcceptedStreams(connection: Connection, signal: AbortSignal): Promise<void> {
    const protocols = [this.#protocols.raft, ...Object.values(this.#protocols.channels)];
    const accepted = connection.streams.filter(
      ({ direction, protocol }) => direction === 'inbound' && protocols.includes(protocol),
    );
    await Promise.allSettled(
      accepted.flatMap((stream) => [once(stream, 'close', { signal }), stream.close({ signal })]),
    );
  }

  #createLink(peer: NodeId): PeerLink {
    return new PeerLink(
      {
        host: this.#host,
        peer: peerIdFromString(peer),
        protocols: this.#protocols,
        bulk: this.#bulk,
        finder: this.#finder,
        copies: this.#copies,
        meter: this.#meter,
        rpcMetrics: this.#rpcMetrics,
        logger: this.#logger,
        random: Math.random,
        onState: (state, connection) => this.#changed(peer, state, connection),
      },
      this.#limits,
    );
  }

  #changed(peer: NodeId, state: 'up' | 'down', connection: Connection): void {
    this.#linkMetrics.changed(state);
    if (state === 'up') this.#gate.introduce(connection);
    else this.#gate.withdraw(connection);
    this.#logger.info({ peer }, state === 'up' ? 'a member is connected' : 'a member is disconnected');
    for (const listener of this.#listeners) listener(peer, state);
  }

  /**
   * Wraps a handler so that it accepts no stream from a copy of a member. A peer uses no other protocol until its ping
   * on the control stream is answered, so a copy gets no further.
   */
  #unlessCopy(accept: StreamHandler): StreamHandler {
    const copies = this.#copies;
    if (copies === null) return accept;
    return async (stream, connection) => {
      if ((await copies.accepts(connection)) && stream.status === 'open') await accept(stream, connection);
    };
  }

  #acceptRaft(stream: Stream, connection: Connection): void {
    const from = connection.remotePeer.toString() as NodeId;
    this.#receiveFrames(stream, connection, raftBuffers(this.#limits), () => (frame) => {
      this.#raftHandler(from, frame);
      return true;
    });
  }

  #acceptChannel(channel: Channel, stream: Stream, connection: Connection): void {
    const from = connection.remotePeer.toString() as NodeId;
    const copies = channel === 'control' ? this.#copies : null;
    this.#receiveFrames(stream, connection, rpcBuffers(this.#limits), (framed) => {
      const responder = new RpcResponder(
        {
          stream: () => framed(),
          handle: (body) => this.#answer(channel, from, body),
          pongBody: copies === null ? undefined : () => copies.encodePosition(),
          onBug: (error) => this.#logger.error({ from, channel, err: error }, 'a bug in the handler of a request'),
        },
        this.#limits,
      );
      return (frame) => responder.receive(frame);
    });
    if (channel === 'control') this.#links.get(from)?.adopt(connection);
  }

  /**
   * Reads the frames of an inbound stream.
   * @param receiver creates the function that receives the frames, which returns false for a malformed one
   */
  #receiveFrames(
    stream: Stream,
    connection: Connection,
    buffers: { readonly maxFrameBytes: number; readonly maxBufferedBytes: number },
    receiver: (framed: () => FrameStream) => (frame: Uint8Array) => boolean,
  ): void {
    const from = connection.remotePeer.toString() as NodeId;
    const receive = receiver(() => framed);
    const framed: FrameStream = new FrameStream(
      {
        stream,
        meter: this.#meter,
        onFrame: (frame) => {
          if (!receive(frame)) framed.abort(new Error('a malformed frame'));
        },
        onClose: (error) => {
          if (error !== null)
            this.#logger.debug({ from, protocol: stream.protocol, reason: error.message }, 'a stream ended');
        },
      },
      buffers,
    );
  }

  async #answer(channel: Channel, from: NodeId, body: Uint8Array): Promise<Uint8Array> {
    const handler = this.#handlers.get(channel);
    if (handler === undefined) throw new Fault('peerUnreachable', 'the peer is still starting');
    return await handler(from, body);
  }

  #acceptBytes(stream: Stream, connection: Connection): void {
    const from = connection.remotePeer.toString() as NodeId;
    const handler = this.#openHandler;
    if (handler === null) return stream.abort(new Error('still starting'));
    if (this.#links.get(from)?.session?.connection !== connection) this.#bulk.mark(connection);
    new BytesResponder({ from, stream, handler, logger: this.#logger, meter: this.#meter }, this.#limits).start();
  }

  #acceptDuplex(stream: Stream, connection: Connection): void {
    const from = connection.remotePeer.toString() as NodeId;
    const handler = this.#connectHandler;
    if (handler === null) return stream.abort(new Error('still starting'));
    if (this.#links.get(from)?.session?.connection !== connection) this.#bulk.mark(connection);
    const { openRequestBytes, streamOpenTimeoutMs } = this.#limits;
    const duplex = new DuplexStream({ stream, meter: this.#meter }, this.#limits);
    duplex.on('error', (error) => this.#logger.debug({ from, reason: error.message }, 'a stream broke'));
    readFirstFrame(duplex, openRequestBytes, AbortSignal.timeout(streamOpenTimeoutMs)).then(
      (body) => handler(from, body, duplex),
      (error: unknown) => duplex.destroy(asError(error)),
    );
  }

  #joinParts() {
    return {
      host: this.#host,
      gate: this.#gate,
      protocol: this.#protocols.join,
      meter: this.#meter,
      rpcMetrics: this.#rpcMetrics,
      logger: this.#logger,
    };
  }

  #sessionWith(peer: NodeId): PeerSession {
    const session = this.#links.get(peer)?.session ?? null;
    if (session === null) throw new Fault('peerUnreachable', 'the peer is not connected');
    return session;
  }
}

function isUnsupported(error: unknown): boolean {
  return error instanceof Fault && asError(error.cause).name === 'UnsupportedProtocolError';
}
